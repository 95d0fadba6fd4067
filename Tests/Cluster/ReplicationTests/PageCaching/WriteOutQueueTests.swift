import Replication
import Testing

@Suite("The queue of write-outs")
struct WriteOutQueueTests {
    private var queue = WriteOutQueue<Int>(diskCount: 2)

    @Test("A disk writes two pieces at a time in their order, and holds up no other disk")
    mutating func turns() {
        let areStarted = (1...5).map { self.queue.add($0, on: $0 / 5) }
        #expect(areStarted == [true, true, false, false, true])
        let next = [1, 0, 0, 0].map { self.queue.ended(on: $0) }
        #expect(next == [nil, 3, 4, nil])
        let areStartedLater = (6...7).map { self.queue.add($0, on: 0) }
        #expect(areStartedLater == [true, false])
    }

    @Test("Many busy logs have smaller shares of the page cache")
    mutating func shares() {
        for log in 1...20 { _ = self.queue.add(log, on: 0) }
        #expect(self.queue.cachedByteCountMax == 16 << 20)
        for _ in 1...20 { _ = self.queue.ended(on: 0) }
        #expect(self.queue.cachedByteCountMax == 32 << 20)
    }
}
