import Core
import Testing

@testable import Replication

/// A required flush delays acknowledgements but nothing else.
@Suite struct FlushTests {
    private static func completion(_ waiter: UInt64, _ error: ErrorCode = .noError) -> ProduceCompletion {
        ProduceCompletion(waiter: ProduceWaiterID(rawValue: waiter), error: error)
    }

    @Test("the high watermark waits for the leader's own flush, even if all followers have the records")
    func highWatermark() {
        var fixture = ReplicaFixture.leader(isr: [1, 2])
        fixture.replica.flushOwed(upTo: 3)
        fixture.produce(1, to: 3)
        fixture.fetch(from: 2, at: 3)
        #expect(fixture.take() == expected())
        fixture.replica.flushed(upTo: 3, now: fixture.now, effects: &fixture.effects)
        #expect(fixture.take() == expected(highWatermark: 3, produces: [(1, .noError)]))
    }

    @Test("a flush that started earlier covers only earlier records")
    func partialFlush() {
        var fixture = ReplicaFixture.leader(isr: [1, 2])
        fixture.replica.flushOwed(upTo: 3)
        fixture.produce(1, to: 3)
        fixture.replica.flushOwed(upTo: 5)
        fixture.produce(2, to: 5)
        fixture.fetch(from: 2, at: 5)
        fixture.replica.flushed(upTo: 3, now: fixture.now, effects: &fixture.effects)
        #expect(fixture.take() == expected(highWatermark: 3, produces: [(1, .noError)]))
        #expect(fixture.replica.isFlushOwed(upTo: 5) && !fixture.replica.isFlushOwed(upTo: 3))
        fixture.replica.flushed(upTo: 5, now: fixture.now, effects: &fixture.effects)
        #expect(fixture.take() == expected(highWatermark: 5, produces: [(2, .noError)]))
        #expect(fixture.replica.dueFlush == nil)
    }

    @Test("an append with acks=1 waits only for the flush, up to its timeout or the loss of leadership")
    func acksOne() {
        var fixture = ReplicaFixture.leader(isr: [1, 2])
        fixture.append(to: 1)
        fixture.fetch(from: 2, at: 1)
        fixture.awaitFlush(1, 1)
        #expect(fixture.take().completedProduces == [Self.completion(1)])
        fixture.replica.flushOwed(upTo: 3)
        fixture.append(to: 3)
        fixture.awaitFlush(2, 3)
        fixture.awaitFlush(3, 3, milliseconds: 10)
        fixture.tick(milliseconds: 20)
        #expect(fixture.take().completedProduces == [Self.completion(3, .requestTimedOut)])
        fixture.replica.flushed(upTo: 3, now: fixture.now, effects: &fixture.effects)
        #expect(fixture.take().completedProduces == [Self.completion(2)])
        fixture.replica.flushOwed(upTo: 4)
        fixture.append(to: 4)
        fixture.awaitFlush(4, 4)
        _ = fixture.assign(leader: 2, isr: [1, 2])
        #expect(fixture.take().completedProduces == [Self.completion(4, .notLeaderOrFollower)])
    }

    @Test("a leader that no follower has confirmed lately acknowledges only what one of them has copied")
    func lease() {
        var fixture = ReplicaFixture.leader(isr: [1, 2, 3])
        fixture.append(to: 1)
        fixture.awaitFlush(1, 1)
        #expect(fixture.take().completedProduces == [])
        fixture.fetch(from: 2, at: 1)
        #expect(fixture.take().completedProduces == [Self.completion(1)])
        fixture.tick(milliseconds: 99)
        fixture.append(to: 2)
        fixture.awaitFlush(2, 2)
        #expect(fixture.take().completedProduces == [Self.completion(2)])
        // The follower sent this fetch before the leader stood still.
        fixture.tick(milliseconds: 3000)
        fixture.fetch(from: 2, at: 2)
        fixture.append(to: 3)
        fixture.awaitFlush(3, 3)
        #expect(fixture.take().completedProduces == [])
        _ = fixture.assign(leader: 2, isr: [2, 3])
        #expect(fixture.take().completedProduces == [Self.completion(3, .notLeaderOrFollower)])
    }

    @Test("acks=0 waits for no follower")
    func acksZero() {
        var fixture = ReplicaFixture.leader(isr: [1, 2, 3])
        fixture.append(to: 1)
        fixture.replica.awaitFlush(
            ProduceWaiterID(rawValue: 1), requiredOffset: 1, deadline: nil, now: fixture.now, effects: &fixture.effects)
        #expect(fixture.take().completedProduces == [Self.completion(1)])
    }

    @Test("a follower that becomes leader must still flush its unflushed records, except truncated ones")
    func afterAnElection() {
        var fixture = ReplicaFixture()
        _ = fixture.assign(leader: 2, isr: [1, 2])
        fixture.replica.flushOwed(upTo: 6)
        fixture.replica.replicated(endOffset: 6, leaderHighWatermark: 0, effects: &fixture.effects)
        fixture.replica.truncated(to: LogBounds(startOffset: 0, endOffset: 4), effects: &fixture.effects)
        #expect(fixture.replica.dueFlush == DueFlush(durableEnd: 0, endOffset: 4))
        _ = fixture.assign(leader: 1, isr: [1, 2])
        _ = fixture.take()
        fixture.fetch(from: 2, at: 4, epoch: 2)
        #expect(fixture.take() == expected())
        fixture.replica.flushed(upTo: 4, now: fixture.now, effects: &fixture.effects)
        #expect(fixture.take().highWatermark == 4)
    }
}

extension ReplicaFixture {
    fileprivate mutating func awaitFlush(_ waiter: UInt64, _ offset: Offset, milliseconds: Int64 = 30_000) {
        self.replica.awaitFlush(
            ProduceWaiterID(rawValue: waiter), requiredOffset: offset,
            deadline: Instant(nanoseconds: 0) + .milliseconds(milliseconds), now: self.now, effects: &self.effects)
    }
}
