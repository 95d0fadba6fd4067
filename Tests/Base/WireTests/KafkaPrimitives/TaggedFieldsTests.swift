import Core
import Testing
import Wire

@Suite("Tagged fields")
struct TaggedFieldsTests {
    /// The decoded tags with the bytes of their fields; nil if decoding fails.
    private static func read(_ bytes: [UInt8]) -> [UInt32: [UInt8]]? {
        var reader = ByteReader(ByteSlice(bytes))
        do {
            var found: [UInt32: [UInt8]] = [:]
            var fields = try reader.readTaggedFields()
            while let tag = try reader.nextTaggedField(&fields) {
                let start = reader.position
                try reader.skipTaggedField(fields)
                found[tag] = Array(bytes[start..<reader.position])
            }
            try reader.expectEnd()
            return found
        } catch {
            return nil
        }
    }

    @Test("are decoded with their sizes, in ascending order of tag")
    func reading() {
        #expect(Self.read([0]) == [:])
        #expect(Self.read([2, 1, 2, 7, 8, 5, 0]) == [1: [7, 8], 5: []])
    }

    @Test(
        "are rejected if they are not ascending, duplicate, truncated or too many",
        arguments: [
            [2, 5, 0, 1, 0], [2, 1, 0, 1, 0], [1, 1, 3, 7], [2, 1, 0], [], [0xff, 0xff, 0x7f],
        ] as [[UInt8]])
    func refusals(bytes: [UInt8]) {
        #expect(Self.read(bytes) == nil)
    }

    @Test("a field with remaining bytes is rejected")
    func size() {
        var reader = ByteReader(ByteSlice([1, 0, 4, 0, 0, 0, 1]))
        #expect(throws: DecodeError(.invalidTaggedField)) {
            var fields = try reader.readTaggedFields()
            _ = try reader.nextTaggedField(&fields)
            _ = try reader.readInt16()
            _ = try reader.nextTaggedField(&fields)
        }
    }

    @Test("have the size before their content, regardless of its length", arguments: [0, 1, 127, 128, 20_000])
    func writing(size: Int) {
        let content = (0..<size).map { UInt8(truncatingIfNeeded: $0) }
        var writer = ByteWriter(capacity: 4)
        writer.writeUnsignedVarint(1)
        let start = writer.beginTaggedField(300)
        writer.writeRaw(ByteSlice(content))
        writer.endTaggedField(from: start)
        #expect(Self.read(writer.finish().array) == [300: content])
    }

    @Test("keep their content wherever the writer has to grow")
    func growing() {
        for capacity in 1...40 {
            for size in 0...12 {
                let content = (0..<size).map { UInt8(truncatingIfNeeded: 100 + capacity + $0) }
                var writer = ByteWriter(capacity: capacity)
                writer.writeUnsignedVarint(2)
                for tag: UInt32 in [1, 2] {
                    let start = writer.beginTaggedField(tag)
                    writer.writeRaw(ByteSlice(content))
                    writer.endTaggedField(from: start)
                }
                #expect(Self.read(writer.finish().array) == [1: content, 2: content], "capacity \(capacity)")
            }
        }
    }
}
