import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

struct GroupRecordTests {
    private static let producer = TransactionalProducer(id: 7, epoch: 1)

    private static func offsetKey() -> OffsetCommitKey {
        var key = OffsetCommitKey()
        key.group = "g"
        key.topic = "t"
        key.partition = 3
        return key
    }

    @Test("A commit is stored like in Kafka 4.3, with the topic id in tagged field 0")
    func offsetBytes() throws {
        var value = OffsetCommitValue()
        value.offset = 5
        value.leaderEpoch = 2
        value.metadata = "m"
        value.commitTimestamp = 9
        value.topicId = TopicID(KafkaUUID(high: 1, low: 2))
        let stored = try GroupRecord.offset(Self.offsetKey(), value, nil).encoded()
        #expect(stored.key.array == [0, 1, 0, 1, 0x67, 0, 1, 0x74, 0, 0, 0, 3])
        let body: [UInt8] =
            [0, 4] + [0, 0, 0, 0, 0, 0, 0, 5] + [0, 0, 0, 2] + [2, 0x6d] + [0, 0, 0, 0, 0, 0, 0, 9]
            + [1, 0, 16] + [0, 0, 0, 0, 0, 0, 0, 1] + [0, 0, 0, 0, 0, 0, 0, 2]
        #expect(stored.value?.array == body)
    }
}
