import Core
import Log
import Testing

@Suite("Names of partition directories")
struct PartitionFolderTests {
    @Test("a name contains topic, partition and state")
    func parse() throws {
        let plain = try #require(PartitionFolder(name: "a-b.c-12"))
        #expect(plain.partition == TopicPartition(topic: "a-b.c", partition: 12))
        #expect(plain.state == .current)
        let id = String(repeating: "0123456789abcdef", count: 2)
        let deleted = try #require(PartitionFolder(name: "a-b.c-12.\(id)-delete"))
        #expect(deleted.partition == TopicPartition(topic: "a-b.c", partition: 12))
        #expect(deleted.state == .deleted)
        #expect(PartitionFolder(name: "t-0.\(id)-future")?.state == .future)
        #expect(PartitionFolder(name: "t-0.\(id)-stray")?.state == .stray)
    }

    @Test(
        "other names are ignored",
        arguments: [
            "", "topic", "topic-", "-1", "topic-x", "t--x", "t-01", "t-+1", "my copy-1", "lost+found", "t-0.old-delete",
            "t-0.1-stray", "t-0.-future", "t-0-delete", "t-2147483648",
        ])
    func refused(name: String) {
        #expect(PartitionFolder(name: name) == nil)
    }

    @Test("the name of a renamed directory can be parsed, also for the longest topic name")
    func renamed() throws {
        let topic = String(repeating: "t", count: 249)
        let folder = PartitionFolder(TopicPartition(topic: topic, partition: 7))
        let deleted = folder.renamed(to: .deleted, id: KafkaUUID(high: 1, low: 0xabc))
        #expect(deleted.name.utf8.count == 255)
        let read = try #require(PartitionFolder(name: deleted.name))
        #expect(read.state == .deleted)
        #expect(read.partition.partition == 7)
        #expect(topic.hasPrefix(read.partition.topic))
    }
}
