import Core
import RecordTools
import Testing
import Wire

@Suite("Output of apus consume")
struct RecordFormatTests {
    private static func output(_ properties: String..., key: [UInt8]?, value: [UInt8]?, escapes: Bool = false) throws
        -> [UInt8]
    {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        let header = RecordHeader(key: ByteSlice(Array("trace".utf8)), value: ByteSlice([0xff]))
        builder.append(
            timestamp: 5, key: key.map { ByteSlice($0) }, value: value.map { ByteSlice($0) }, headers: [header])
        let scratch = CompressionScratch()
        let batch = try #require(try builder.finish(scratch: scratch))
        var records = try RecordIterator(try RecordBatchView(at: batch), scratch: scratch)
        let record = try #require(try records.next())
        var output: [UInt8] = []
        var format = try RecordFormat(properties: properties)
        format.escapes = escapes
        format.append(record, partition: 3, type: .createTime, to: &output)
        return output
    }

    @Test("Values are written unchanged, also if they are not text")
    func bytes() throws {
        #expect(try Self.output(key: nil, value: [0xc3, 0x28, 0x00, 0xff]) == [0xc3, 0x28, 0x00, 0xff, 0x0a])
    }

    @Test("For a terminal, all parts are escaped, but not their separators")
    func escapes() throws {
        let output = try Self.output(
            "print.key=true", "print.headers=true", key: [0x1b], value: [0xc2, 0x9b], escapes: true)
        #expect(output == Array("trace:\u{FFFD}\t\\u001b\t\\u009b\n".utf8))
    }

    @Test("Fields have the order of Kafka's console consumer")
    func fields() throws {
        let output = try Self.output(
            "print.key=true", "print.partition=true", "print.offset=true", "print.timestamp=true",
            "print.headers=true", "key.separator=|", key: [], value: nil)
        #expect(output == Array("CreateTime:5|Partition:3|Offset:0|trace:".utf8) + [0xff] + Array("||null\n".utf8))
    }
}
