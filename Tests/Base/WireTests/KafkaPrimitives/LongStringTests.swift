import Testing
import Wire

@Suite("Strings that are too long")
struct LongStringTests {
    @Test("a string that becomes too long when it is repaired is rejected", arguments: [false, true])
    func grown(compact: Bool) throws {
        for (count, fits) in [(10_922, true), (10_923, false), (32_767, false)] {
            var writer = ByteWriter()
            writer.writeStringLength(count, compact: compact)
            writer.writeRaw(ByteSlice([UInt8](repeating: 0xff, count: count)))
            var reader = ByteReader(writer.finish())
            if fits {
                #expect(try reader.readString(compact: compact).utf8.count == count * 3)
            } else {
                #expect(throws: DecodeError(.invalidLength)) { try reader.readString(compact: compact) }
            }
        }
    }

    @Test(
        "a string that is too long for its length field is omitted, and the writer reports an error",
        arguments: [false, true])
    func unwritable(compact: Bool) throws {
        var writer = ByteWriter()
        writer.writeString(String(repeating: "a", count: 32_767), compact: compact)
        #expect(writer.failure == nil)
        writer.removeAll()
        writer.writeString(String(repeating: "a", count: 32_768), compact: compact)
        #expect(writer.failure == .valueTooLong)
        var reader = ByteReader(writer.finish())
        #expect(try reader.readString(compact: compact) == "")
    }

    @Test("messages are truncated between two characters")
    func text() throws {
        var writer = ByteWriter()
        writer.writeText("a" + String(repeating: "漢", count: 20_000), compact: false)
        #expect(writer.failure == nil)
        var reader = ByteReader(writer.finish())
        #expect(try reader.readString(compact: false) == "a" + String(repeating: "漢", count: 10_922))
    }
}
