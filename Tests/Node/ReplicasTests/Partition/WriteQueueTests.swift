import Testing

@testable import Replicas

@Suite struct WriteQueueTests {
    private var queue = WriteQueue<String, Int>()

    private mutating func next() throws -> (turn: WriteQueue<String, Int>.Turn, needsWorker: Bool) {
        let next = self.queue.next()
        return try #require(next)
    }

    @Test("What is added during a write waits for the next write of the same log")
    mutating func oneWorkerForALog() throws {
        self.queue.add("a", byteCount: 10, waiter: 1)
        self.queue.add("a", byteCount: 20, waiter: nil)
        let first = try self.next().turn
        #expect(first.byteCount == 30 && first.waiters == [1])
        self.queue.add("a", byteCount: 5, waiter: 2)
        #expect(self.queue.needsWorker() == false)
        #expect(self.queue.next()?.turn.log == nil)
        self.queue.finished(first)
        #expect(self.queue.byteCount == 5)
        #expect(try self.next().turn.waiters == [2])
    }

    @Test("Small and large writes alternate, and only a large write asks for another worker")
    mutating func smallWritesPassLargeWrites() throws {
        for log in ["A", "B"] { self.queue.add(log, byteCount: 1 << 20, waiter: nil) }
        for log in ["a", "b"] { self.queue.add(log, byteCount: 100, waiter: nil) }
        #expect([self.queue.needsWorker(), self.queue.needsWorker()] == [true, false])
        self.queue.workerBegan()
        for (log, needsWorker) in [("A", true), ("a", false), ("B", true), ("b", false)] {
            let next = try self.next()
            #expect(next.turn.log == log && next.needsWorker == needsWorker)
            if next.needsWorker { self.queue.workerBegan() }
        }
    }
}
