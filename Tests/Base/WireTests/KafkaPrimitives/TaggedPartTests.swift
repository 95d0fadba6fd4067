import Testing
import Wire

struct TaggedPartTests {
    /// The next release of a type that had only `count`.
    private struct Grown: Equatable, ReportPart {
        var count: Int
        var note: String?

        init(_ count: Int, _ note: String?) {
            self.count = count
            self.note = note
        }

        init(from reader: inout PartReader) throws(DecodeError) {
            self.count = try Int(from: &reader)
            self.note = try reader.tagged("Grown.0", or: nil as String?)
        }

        func encode(into writer: inout PartWriter) {
            self.count.encode(into: &writer)
            writer.put(self.note as String?, tagged: "Grown.0")
        }
    }

    @Test("The elements of an array gain a field, and both releases read each other") func growth() throws {
        let grown = [Grown(1, nil), Grown(2, "b")]
        #expect(try [Grown](payload: grown.payload) == grown)
        #expect(try [Int](payload: grown.payload) == [1, 2])
        #expect(try [Grown](payload: [1, 2].payload) == [Grown(1, nil), Grown(2, nil)])
        #expect(throws: DecodeError.self) { try [Grown](payload: grown.payload[0..<grown.payload.count - 1]) }
    }
}
