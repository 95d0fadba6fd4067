import Core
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
        self.queue.finished(first, now: Instant(nanoseconds: 0))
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

    @Test("A round takes the small appends that have arrived, up to its limit, and one worker runs all rounds")
    mutating func rounds() {
        for log in 0..<20 { self.queue.add("\(log)", byteCount: 64 << 10, lane: .journal, waiter: nil) }
        #expect(
            [self.queue.needsRoundWorker(), self.queue.needsRoundWorker(), self.queue.needsWorker()] == [
                true, false, false,
            ])
        let first = self.queue.nextRound()
        #expect(first.map(\.log) == (0..<16).map { "\($0)" })
        self.queue.add("0", byteCount: 1, lane: .journal, waiter: nil)
        for turn in first { self.queue.finished(turn, now: Instant(nanoseconds: 0)) }
        #expect(self.queue.needsRoundWorker() == false)
        #expect(self.queue.nextRound().map(\.log) == ["16", "17", "18", "19", "0"])
        #expect(self.queue.nextRound().isEmpty)
        self.queue.add("1", byteCount: 1, lane: .journal, waiter: nil)
        #expect(self.queue.needsRoundWorker() == true)
    }

    @Test("Beside a light writer, a large write waits for room, and a small flush passes it")
    mutating func pacing() throws {
        let now = Instant(nanoseconds: 0)
        self.queue.journalCommitted(in: .milliseconds(1), hasLightWriter: true, now: now)
        for log in ["A", "B"] { self.queue.add(log, byteCount: 1 << 20, lane: .own, waiter: nil) }
        let first = try self.next()
        #expect(first.turn.log == "A" && first.turn.callBytesMax == 640 << 10 && !first.needsWorker)
        #expect(self.queue.next()?.turn.log == nil)
        self.queue.add("rolled", byteCount: 100, lane: .own, waiter: nil)
        #expect(try self.next().turn.log == "rolled")
        self.queue.finished(first.turn, now: now)
        #expect(try self.next().turn.log == "B")
    }

    @Test("A log that comes to need its own flush leaves the round, which does not wait for it")
    mutating func leavesRound() throws {
        for log in ["heavy", "light"] { self.queue.add(log, byteCount: 1, lane: .journal, waiter: nil) }
        self.queue.add("heavy", byteCount: 1 << 20, lane: .own, waiter: nil)
        #expect(self.queue.needsRoundWorker() == true)
        #expect(self.queue.nextRound().map(\.log) == ["light"])
        #expect(try self.next().turn.log == "heavy")
    }
}
