import Foundation
import Generator
import Messages
import Testing
import Wire

@Suite("Records that a Kafka node wrote")
struct WrittenRecordsTests {
    private static func lines(of file: String) throws -> [[Substring]] {
        let folder = try #require(Bundle.module.resourceURL).appending(path: "StoredGolden")
        let text = try String(contentsOf: folder.appending(path: file), encoding: .utf8)
        return text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map { $0.split(separator: "\t") }
    }

    @Test("records of the metadata log are decoded, and encoded to the same bytes")
    func metadataLog() throws {
        let lines = try Self.lines(of: "metadata-log.records")
        #expect(lines.count > 40)
        for line in lines {
            let bytes = try #require(ByteSlice(hex: line[0]))
            let record = try MetadataRecord(decoding: bytes)
            var writer = ByteWriter()
            // The third byte of the frame is the version.
            record.encode(into: &writer, version: Int16(bytes.array[2]))
            #expect(writer.finish().array == bytes.array, "\(record)")
        }
    }

    @Test(
        "keys and values of internal topics are decoded, and encoded to the same bytes",
        arguments: ["group", "transaction"])
    func coordinatorLogs(topic: String) throws {
        let layouts = try SchemaLayouts.layouts(
            of: "KafkaStoredMessages")
        let types = Dictionary(uniqueKeysWithValues: StoredMessages.types.map { ("\($0)", $0) })
        // Record types are numbered separately for each topic.
        let keys = layouts.values.map(\.message).filter { message in
            let isGroup = !["TransactionLogKey", "ShareSnapshotKey", "ShareUpdateKey"].contains(message.name)
            guard message.kind == .coordinatorKey else { return false }
            return topic == "group" ? isGroup : message.name == "TransactionLogKey"
        }
        let lines = try Self.lines(of: "\(topic)-log.records")
        #expect(lines.count >= 5)
        for line in lines {
            let key = try #require(ByteSlice(hex: line[0]))
            var reader = ByteReader(key)
            let number = try reader.readInt16()
            let message = try #require(keys.first { $0.key == number })
            let keyType = try #require(types[message.name])
            #expect(try Self.rewritten(keyType, reader.rest, version: 0).array == reader.rest.array)
            if line[1] == "-" { continue }
            var valueReader = ByteReader(try #require(ByteSlice(hex: line[1])))
            let version = try valueReader.readInt16()
            let valueType = try #require(types[message.name.dropLast(3) + "Value"])
            let value = valueReader.rest
            #expect(try Self.rewritten(valueType, value, version: version).array == value.array, "\(valueType)")
        }
    }

    private static func rewritten<Message: KafkaMessage>(
        _ type: Message.Type, _ bytes: ByteSlice, version: Int16
    ) throws -> ByteSlice {
        try Message(decoding: bytes, version: version).encoded(version: version)
    }
}
