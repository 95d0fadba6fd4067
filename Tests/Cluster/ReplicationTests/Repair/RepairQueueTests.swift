import Core
import Replication
import Testing

struct RepairQueueTests {
    private let now = Instant(nanoseconds: 0)

    private func id(_ index: Int32) -> TopicIDPartition {
        TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: PartitionIndex(index))
    }

    @Test("Suspects take turns, one step at a time, and a repeated report adds nothing")
    func turns() {
        var queue = RepairQueue()
        queue.suspect(0..<20, of: self.id(0), now: self.now)
        queue.suspect(5..<6, of: self.id(1), now: self.now)
        var offsets: [Offset] = []
        while let (partition, offset) = queue.next(now: self.now) {
            offsets.append(offset)
            queue.suspect(offset..<20, of: partition, now: self.now)
            #expect(queue.next(now: self.now) == nil)
            queue.advanced(to: offset + 10, now: self.now)
        }
        #expect(offsets == [0, 5, 10])
    }

    @Test("A failed repair is repeated after growing pauses, and counts until it succeeds")
    func failures() {
        var queue = RepairQueue()
        var now = self.now
        queue.suspect(0..<10, of: self.id(0), now: now)
        for milliseconds: Int64 in [250, 500, 1000] {
            #expect(queue.next(now: now)?.offset == 0)
            #expect(queue.failed(now: now) == (.milliseconds(milliseconds), milliseconds == 250))
            #expect(queue.next(now: now) == nil && queue.unrepaired == [self.id(0)])
            now = now + .milliseconds(milliseconds)
        }
        _ = queue.next(now: now)
        queue.advanced(to: 0, now: now)
        #expect(queue.unrepaired.isEmpty && queue.next(now: now)?.offset == 0)
    }

    @Test("Damage without a good copy does not keep new damage out of a full queue")
    func full() {
        var queue = RepairQueue()
        for index: Int32 in 0..<100 {
            queue.suspect(0..<1, of: self.id(index), now: self.now)
            #expect(queue.next(now: self.now)?.partition == self.id(index))
            _ = queue.failed(now: self.now)
        }
        #expect(queue.unrepaired.count == 64)
    }
}
