import ApusCore
import KafkaPrimitives
import KafkaRecords
import RecordTools
import Testing

@Suite("Output of apus consume")
struct RecordFormatTests {
    private static func output(_ properties: String..., key: [UInt8]?, value: [UInt8]?) throws -> [UInt8] {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        let header = RecordHeader(key: ByteSlice(Array("trace".utf8)), value: ByteSlice([0xff]))
        builder.append(
            timestamp: 5, key: key.map { ByteSlice($0) }, value: value.map { ByteSlice($0) }, headers: [header])
        let scratch = CompressionScratch()
        let batch = try #require(try builder.finish(scratch: scratch))
        var records = try RecordIterator(try RecordBatchView(at: batch), scratch: scratch)
        let record = try #require(try records.next())
        var output: [UInt8] = []
        try RecordFormat(properties: properties).append(record, partition: 3, type: .createTime, to: &output)
        return output
    }

    @Test("Values are written unchanged, also if they are not text")
    func bytes() throws {
        #expect(try Self.output(key: nil, value: [0xc3, 0x28, 0x00, 0xff]) == [0xc3, 0x28, 0x00, 0xff, 0x0a])
    }

    @Test("Fields have the order of Kafka's console consumer")
    func fields() throws {
        let output = try Self.output(
            "print.key=true", "print.partition=true", "print.offset=true", "print.timestamp=true",
            "print.headers=true", "key.separator=|", key: [], value: nil)
        #expect(output == Array("CreateTime:5|Partition:3|Offset:0|trace:".utf8) + [0xff] + Array("||null\n".utf8))
    }
}
