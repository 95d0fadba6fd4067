import Core
import Testing

@testable import Replication

/// The transitions listed in `PartitionReplica`, and the high watermark with a constant ISR.
@Suite struct PartitionReplicaTests {
    @Test("Becoming leader starts the epoch at the log end")
    func becomingLeaderStartsTheEpochAtTheLogEnd() {
        var fixture = ReplicaFixture(logEnd: 7, highWatermark: 5)
        #expect(fixture.assign(leader: 1, isr: [1, 2, 3]) == .newEpoch)
        #expect(fixture.take() == expected(epochStart: (1, 7)))
        #expect(fixture.replica.leaderRole?.epochStartOffset == 7)
        #expect(fixture.replica.highWatermark == 5)
    }

    @Test("A leader alone in its ISR commits at once")
    func aLeaderAloneInItsISRCommitsAtOnce() {
        var fixture = ReplicaFixture(minISR: 1, logEnd: 7, highWatermark: 5)
        #expect(fixture.assign(leader: 1, isr: [1]) == .newEpoch)
        #expect(fixture.take() == expected(epochStart: (1, 7), highWatermark: 7))
        fixture.append(to: 9)
        #expect(fixture.take() == expected(highWatermark: 9))
    }

    @Test("Every transition changes the role and dismisses the waiters")
    func everyTransitionChangesTheRoleAndDismissesTheWaiters() {
        var fixture = ReplicaFixture()
        #expect(fixture.assign(leader: 2, isr: [1, 2, 3]) == .newEpoch)
        #expect(fixture.replica.role == .follower(FollowerRole(leader: 2)))
        #expect(fixture.assign(leader: 1, isr: [1, 2, 3]) == .newEpoch)
        #expect(fixture.replica.isLeader)
        fixture.append(to: 3)
        _ = fixture.take()
        fixture.produce(1, to: 5)
        _ = fixture.replica.awaitFetch(FetchWaiterID(rawValue: 9), isolation: .highWatermark, offset: 0)
        #expect(fixture.assign(leader: 3, isr: [2, 3]) == .newEpoch)
        #expect(fixture.take() == expected(produces: [(1, .notLeaderOrFollower)], fetches: [9]))
        #expect(fixture.replica.role == .follower(FollowerRole(leader: 3)))
        fixture.replica.stopped(refusal: .kafkaStorageError, effects: &fixture.effects)
        #expect(fixture.replica.refusal(currentLeaderEpoch: nil, leaderOnly: false) == .kafkaStorageError)
        #expect(fixture.assign(leader: 1, isr: [1], sameEpoch: true) == .newEpoch)
        #expect(fixture.replica.isLeader)
    }

    @Test("A follower without a leader keeps its log")
    func aFollowerWithoutALeaderKeepsItsLog() {
        var fixture = ReplicaFixture(logEnd: 4, highWatermark: 4)
        #expect(fixture.assign(leader: .none, isr: [2]) == .newEpoch)
        #expect(fixture.replica.role == .follower(FollowerRole(leader: .none)))
        #expect(fixture.replica.log == LogBounds(startOffset: 0, endOffset: 4))
        #expect(fixture.take() == expected())
    }

    @Test("An older assignment changes nothing")
    func anOlderAssignmentChangesNothing() {
        var fixture = ReplicaFixture.leader()
        _ = fixture.assign(leader: 1, isr: [1, 2], sameEpoch: true)
        fixture.partitionEpoch += -2
        let before = fixture.replica
        #expect(fixture.assign(leader: 2, isr: [2], sameEpoch: true) == .stale)
        #expect(fixture.replica == before)
    }

    @Test("The high watermark is the lowest log end of the ISR")
    func theHighWatermarkIsTheLowestLogEndOfTheISR() {
        var fixture = ReplicaFixture.leader()
        fixture.append(to: 10)
        #expect(fixture.take() == expected())
        #expect(fixture.fetch(from: 2, at: 0) == .read(upTo: 10))
        fixture.fetch(from: 2, at: 10)
        #expect(fixture.take() == expected())
        fixture.fetch(from: 3, at: 6)
        #expect(fixture.take() == expected(highWatermark: 6))
        fixture.fetch(from: 3, at: 10)
        #expect(fixture.take() == expected(highWatermark: 10))
    }

    @Test("The high watermark never falls on a leader")
    func theHighWatermarkNeverFallsOnALeader() {
        var fixture = ReplicaFixture.leader()
        fixture.append(to: 10)
        fixture.fetch(from: 2, at: 10)
        fixture.fetch(from: 3, at: 10)
        _ = fixture.take()
        fixture.fetch(from: 3, at: 4)
        #expect(fixture.replica.highWatermark == 10)
        #expect(fixture.take() == expected())
    }

    @Test("Below the minimum ISR nothing is committed")
    func belowTheMinimumISRNothingIsCommitted() {
        var fixture = ReplicaFixture.leader(isr: [1])
        fixture.append(to: 4)
        #expect(fixture.take() == expected())
        fixture.replica.policyChanged(
            ReplicaPolicy(minInSyncReplicas: 1), now: fixture.now, effects: &fixture.effects)
        #expect(fixture.take() == expected(highWatermark: 4))
    }

    @Test("The minimum ISR is at most the number of replicas")
    func theMinimumISRIsAtMostTheNumberOfReplicas() {
        var fixture = ReplicaFixture.leader(isr: [1, 2, 3], minISR: 5)
        #expect(fixture.replica.produceAdmission(requiredAcks: -1) == .noError)
        fixture.append(to: 1)
        fixture.fetch(from: 2, at: 1)
        fixture.fetch(from: 3, at: 1)
        #expect(fixture.replica.highWatermark == 1)
    }

    @Test("A follower takes the leader's high watermark as far as its log reaches")
    func aFollowerTakesTheLeadersHighWatermarkAsFarAsItsLogReaches() {
        var fixture = ReplicaFixture()
        _ = fixture.assign(leader: 2, isr: [1, 2])
        fixture.replica.replicated(endOffset: 5, leaderHighWatermark: 9, effects: &fixture.effects)
        #expect(fixture.take() == expected(highWatermark: 5))
        fixture.replica.replicated(endOffset: 8, leaderHighWatermark: 4, effects: &fixture.effects)
        #expect(fixture.take() == expected())
        fixture.replica.truncated(to: LogBounds(startOffset: 0, endOffset: 3), effects: &fixture.effects)
        #expect(fixture.take() == expected(highWatermark: 3))
    }

    @Test("A log start beyond the high watermark carries it along")
    func aLogStartBeyondTheHighWatermarkCarriesItAlong() {
        var fixture = ReplicaFixture()
        _ = fixture.assign(leader: 2, isr: [1, 2])
        fixture.replica.replicated(endOffset: 8, leaderHighWatermark: 2, effects: &fixture.effects)
        _ = fixture.take()
        fixture.replica.logStartAdvanced(to: 6, effects: &fixture.effects)
        #expect(fixture.take() == expected(highWatermark: 6))
        #expect(fixture.replica.log == LogBounds(startOffset: 6, endOffset: 8))
    }

    @Test("The low watermark rises with the last live follower")
    func theLowWatermarkRisesWithTheLastLiveFollower() {
        var fixture = ReplicaFixture.leader()
        fixture.append(to: 10)
        fixture.fetch(from: 2, at: 10)
        fixture.fetch(from: 3, at: 10)
        fixture.replica.logStartAdvanced(to: 5, effects: &fixture.effects)
        _ = fixture.take()
        fixture.fetch(from: 2, at: 10, logStart: 5)
        #expect(fixture.take() == expected())
        fixture.fetch(from: 3, at: 10, logStart: 5)
        #expect(fixture.take() == expected(lowWatermark: 5))
    }

    @Test("A fenced follower does not hold back the low watermark")
    func aFencedFollowerDoesNotHoldBackTheLowWatermark() {
        var fixture = ReplicaFixture.leader()
        fixture.append(to: 10)
        fixture.fetch(from: 2, at: 10)
        fixture.fetch(from: 3, at: 10)
        fixture.replica.logStartAdvanced(to: 5, effects: &fixture.effects)
        fixture.fetch(from: 2, at: 10, logStart: 5)
        _ = fixture.take()
        fixture.replica.brokerChanged(
            BrokerStatus(id: 3, epoch: 300, isFenced: true), now: fixture.now, effects: &fixture.effects)
        #expect(fixture.take() == expected(lowWatermark: 5))
    }
}
