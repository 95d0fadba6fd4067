import Coordination
import Core
import Messages
import Metadata
import Testing

@testable import Broker

@Suite("Additions of partitions to transactions")
struct AdditionBatchTests {
    private static func item(_ id: String, _ partition: PartitionIndex, epoch: ProducerEpoch = 0) -> AdditionBatch.Item
    {
        let addition = PartitionAddition(
            transactionalID: id, producer: TransactionalProducer(id: 1, epoch: epoch),
            partitions: [TopicPartition(topic: "t", partition: partition)], clientVersion: 2)
        return AdditionBatch.Item(addition: addition) { _ in }
    }

    @Test("partitions of one producer are added to its transaction together")
    func combination() {
        let items = [
            Self.item("a", 2), Self.item("b", 0), Self.item("a", 1), Self.item("a", 3, epoch: 1), Self.item("a", 0),
        ]
        let combined = LocalAdditions.combined(items)
        #expect(combined.map(\.addition.transactionalID) == ["a", "b", "a"])
        #expect(combined.map { $0.addition.partitions.map(\.partition) } == [[2, 1, 0], [0], [3]])
        #expect(combined.map(\.items.count) == [3, 1, 1])
    }

    @Test("ids that differ only in their Unicode normalization are not combined")
    func normalization() {
        var waiting = [Self.item("caf\u{e9}", 0), Self.item("cafe\u{301}", 1, epoch: 1)]
        #expect(LocalAdditions.combined(waiting).count == 2)
        let items = AdditionBatch.next(from: &waiting)
        #expect(waiting.isEmpty)
        #expect(AdditionBatch.request(for: items).transactions.map(\.producerEpoch) == [0, 1])
    }
}
