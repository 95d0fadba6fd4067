import Core
import Testing

@testable import Replication

/// ISR shrinking and expansion.
@Suite struct InSyncReplicasTests {
    @Test("A follower that reaches the high watermark is proposed")
    func aFollowerThatReachesTheHighWatermarkIsProposed() {
        var fixture = ReplicaFixture.leaderWithOutsider()
        fixture.fetch(from: 3, at: 9)
        #expect(fixture.take() == expected())
        fixture.fetch(from: 3, at: 10)
        #expect(
            fixture.take()
                == expected(proposal: proposal(1, partitionEpoch: 1, isr: [(1, 100), (2, 200), (3, 300)])))
    }

    @Test("A follower must reach the epoch start to be proposed")
    func aFollowerMustReachTheEpochStartToBeProposed() {
        var fixture = ReplicaFixture(logEnd: 10, highWatermark: 4)
        _ = fixture.assign(leader: 1, isr: [1, 2])
        _ = fixture.take()
        fixture.fetch(from: 3, at: 9)
        #expect(fixture.take() == expected())
        fixture.fetch(from: 3, at: 10)
        #expect(
            fixture.take() == expected(proposal: proposal(1, partitionEpoch: 1, isr: [(1, 100), (2, -1), (3, 300)])))
    }

    @Test("The high watermark waits for a proposed replica but it does not count for acks")
    func theHighWatermarkWaitsForAProposedReplicaButItDoesNotCountForAcks() {
        var fixture = ReplicaFixture.leader(isr: [1, 2], minISR: 3)
        fixture.fetch(from: 3, at: 0)
        #expect(fixture.take().proposal != nil)
        #expect(fixture.replica.produceAdmission(requiredAcks: -1) == .notEnoughReplicas)
        fixture.replica.policyChanged(
            ReplicaPolicy(minInSyncReplicas: 2), now: fixture.now, effects: &fixture.effects)
        fixture.produce(1, to: 5)
        fixture.now = fixture.now + .seconds(60)
        fixture.fetch(from: 2, at: 5)
        #expect(fixture.take() == expected())
        fixture.fetch(from: 3, at: 5)
        #expect(fixture.take() == expected(highWatermark: 5, produces: [(1, .noError)]))
    }

    @Test("A caught up replica holds the high watermark before it is proposed")
    func aCaughtUpReplicaHoldsTheHighWatermarkBeforeItIsProposed() {
        var fixture = ReplicaFixture.leaderWithOutsider()
        fixture.fetch(from: 3, at: 10)
        let sent = fixture.take()
        fixture.replica.alterPartitionCompleted(
            ISRProposalID(rawValue: 1), .refused(.ineligibleReplica), now: fixture.now, effects: &fixture.effects)
        #expect(sent.proposal?.id == ISRProposalID(rawValue: 1))
        fixture.append(to: 12)
        fixture.fetch(from: 2, at: 12)
        #expect(fixture.take() == expected())
        fixture.now = fixture.now + .milliseconds(30_001)
        fixture.fetch(from: 2, at: 11)
        fixture.fetch(from: 2, at: 12)
        #expect(fixture.take() == expected(highWatermark: 12))
    }

    @Test("A follower that has left the ISR holds the high watermark only after it has caught up again")
    func returningFollower() {
        var fixture = ReplicaFixture.leader()
        fixture.fetch(from: 3, at: 0)
        _ = fixture.assign(leader: 1, isr: [1, 2], sameEpoch: true)
        fixture.append(to: 10)
        fixture.fetch(from: 2, at: 10)
        fixture.fetch(from: 3, at: 0)
        fixture.append(to: 20)
        fixture.fetch(from: 2, at: 20)
        #expect(fixture.replica.highWatermark == 20)
        fixture.fetch(from: 3, at: 10)
        fixture.append(to: 30)
        fixture.fetch(from: 2, at: 30)
        #expect(fixture.replica.highWatermark == 20)
    }

    @Test("A follower that was caught up outside the ISR does not hold the high watermark after a restart")
    func restartedFollower() {
        var fixture = ReplicaFixture.leaderWithOutsider()
        let (leaving, restarted) = (
            BrokerStatus(id: 3, epoch: 300, isShuttingDown: true), BrokerStatus(id: 3, epoch: 301)
        )
        fixture.replica.brokerChanged(leaving, now: fixture.now, effects: &fixture.effects)
        fixture.fetch(from: 3, at: 10)
        fixture.append(to: 20)
        fixture.fetch(from: 2, at: 20)
        fixture.replica.brokerChanged(restarted, now: fixture.now, effects: &fixture.effects)
        fixture.fetch(from: 3, at: 10, brokerEpoch: 301)
        fixture.append(to: 30)
        fixture.fetch(from: 2, at: 30)
        #expect(fixture.replica.highWatermark == 30)
    }

    @Test(
        "An ineligible broker is not proposed",
        arguments: [
            BrokerStatus(id: 3, epoch: 300, isFenced: true), BrokerStatus(id: 3, epoch: 300, isShuttingDown: true),
            BrokerStatus(id: 3, epoch: nil),
        ])
    func anIneligibleBrokerIsNotProposed(status: BrokerStatus) {
        var fixture = ReplicaFixture.leaderWithOutsider()
        fixture.replica.brokerChanged(status, now: fixture.now, effects: &fixture.effects)
        fixture.fetch(from: 3, at: 10)
        #expect(fixture.take() == expected())
    }

    @Test("A newer registration than the metadata knows is not proposed and an older one is refused")
    func aNewerRegistrationThanTheMetadataKnowsIsNotProposedAndAnOlderOneIsRefused() {
        var fixture = ReplicaFixture.leaderWithOutsider()
        #expect(fixture.fetch(from: 3, at: 10, brokerEpoch: 301) == .read(upTo: 10))
        #expect(fixture.take() == expected())
        #expect(fixture.fetch(from: 3, at: 10, brokerEpoch: 299) == .refuse(.notLeaderOrFollower))
        #expect(fixture.fetch(from: 3, at: 10, brokerEpoch: .unknown) == .read(upTo: 10))
        #expect(fixture.take().proposal != nil)
    }

    @Test("Only one change is under way")
    func onlyOneChangeIsUnderWay() {
        var fixture = ReplicaFixture.leader(isr: [1])
        fixture.fetch(from: 2, at: 0)
        #expect(fixture.take().proposal?.isr.map(\.id) == [1, 2])
        fixture.fetch(from: 3, at: 0)
        fixture.tick(milliseconds: 60_000)
        #expect(fixture.take() == expected())
        self.commit(&fixture, 1, partitionEpoch: 2, isr: [1, 2])
        fixture.fetch(from: 3, at: 0)
        #expect(fixture.take().proposal?.isr.map(\.id) == [1, 2, 3])
    }

    @Test("A follower that lags too long is proposed to leave and excluded only when committed")
    func aFollowerThatLagsTooLongIsProposedToLeaveAndExcludedOnlyWhenCommitted() {
        var fixture = ReplicaFixture.leader()
        fixture.append(to: 10)
        fixture.tick(milliseconds: 20_000)
        fixture.fetch(from: 2, at: 10)
        #expect(fixture.take() == expected())
        fixture.tick(milliseconds: 10_001)
        #expect(
            fixture.take()
                == expected(proposal: proposal(1, partitionEpoch: 1, isr: [(1, 100), (2, 200)], notBefore: 30_001)))
        fixture.append(to: 11)
        fixture.fetch(from: 2, at: 11)
        #expect(fixture.take() == expected())
        self.commit(&fixture, 1, partitionEpoch: 2, isr: [1, 2])
        #expect(fixture.take() == expected(highWatermark: 11))
        #expect(fixture.replica.leaderRole?.isr == [1, 2])
        #expect(fixture.replica.partitionEpoch == 2)
    }

    @Test("A follower at the log end stays in sync however long it is quiet")
    func aFollowerAtTheLogEndStaysInSyncHoweverLongItIsQuiet() {
        var fixture = ReplicaFixture.leader()
        fixture.append(to: 10)
        fixture.fetch(from: 2, at: 10)
        fixture.fetch(from: 3, at: 10)
        _ = fixture.take()
        fixture.tick(milliseconds: 100_000)
        #expect(fixture.take() == expected())
    }

    @Test("Passing the end of the previous fetch counts as caught up then")
    func passingTheEndOfThePreviousFetchCountsAsCaughtUpThen() {
        var fixture = ReplicaFixture.leader()
        fixture.fetch(from: 3, at: 0)
        for step in 1...8 {
            fixture.append(to: Offset(Int64(step) * 10))
            fixture.now = fixture.now + .seconds(10)
            fixture.fetch(from: 2, at: Offset(Int64(step) * 10))
            fixture.fetch(from: 3, at: Offset(Int64(step - 1) * 10))
        }
        _ = fixture.take()
        fixture.tick(milliseconds: 1)
        #expect(fixture.take() == expected())
        fixture.tick(milliseconds: 20_000)
        #expect(fixture.take().proposal?.isr.map(\.id) == [1, 2])
    }

    @Test("The metadata may overtake the answer")
    func theMetadataMayOvertakeTheAnswer() {
        var fixture = ReplicaFixture.leaderWithOutsider()
        fixture.fetch(from: 3, at: 10)
        _ = fixture.take()
        #expect(fixture.assign(leader: 1, isr: [1, 2, 3], sameEpoch: true) == .sameEpoch)
        #expect(fixture.replica.leaderRole?.hasPendingISRChange == false)
        self.commit(&fixture, 1, partitionEpoch: 9, isr: [1])
        #expect(fixture.replica.leaderRole?.isr == [1, 2, 3])
        #expect(fixture.replica.partitionEpoch == 2)
    }

    @Test("The same partition epoch from the metadata leaves a proposal under way")
    func theSamePartitionEpochFromTheMetadataLeavesAProposalUnderWay() {
        var fixture = ReplicaFixture.leaderWithOutsider()
        fixture.fetch(from: 3, at: 10)
        _ = fixture.take()
        fixture.partitionEpoch += -1
        #expect(fixture.assign(leader: 1, isr: [1, 2], sameEpoch: true) == .sameEpoch)
        #expect(fixture.replica.leaderRole?.hasPendingISRChange == true)
    }

    @Test(
        "A code that tells of an old view waits for the metadata",
        arguments: [
            ErrorCode.unknownTopicOrPartition, .unknownTopicID, .fencedLeaderEpoch, .invalidUpdateVersion,
            .invalidRequest,
            .newLeaderElected,
        ])
    func aCodeThatTellsOfAnOldViewWaitsForTheMetadata(code: ErrorCode) {
        var fixture = ReplicaFixture.leaderWithOutsider()
        fixture.fetch(from: 3, at: 10)
        _ = fixture.take()
        fixture.replica.alterPartitionCompleted(
            ISRProposalID(rawValue: 1), .refused(code), now: fixture.now, effects: &fixture.effects)
        #expect(fixture.replica.leaderRole?.hasPendingISRChange == true)
        fixture.now = fixture.now + .seconds(60)
        fixture.append(to: 11)
        fixture.fetch(from: 2, at: 11)
        #expect(fixture.take() == expected())
    }

    @Test(
        "A code that says the change was not made returns to the committed ISR",
        arguments: [ErrorCode.ineligibleReplica, .operationNotAttempted])
    func aCodeThatSaysTheChangeWasNotMadeReturnsToTheCommittedISR(code: ErrorCode) {
        var fixture = ReplicaFixture.leaderWithOutsider()
        fixture.fetch(from: 3, at: 10)
        _ = fixture.take()
        fixture.replica.alterPartitionCompleted(
            ISRProposalID(rawValue: 1), .refused(code), now: fixture.now, effects: &fixture.effects)
        #expect(fixture.replica.leaderRole?.hasPendingISRChange == false)
        #expect(fixture.replica.leaderRole?.isr == [1, 2])
    }

    @Test("Any other code is proposed again after the backoff")
    func anyOtherCodeIsProposedAgainAfterTheBackoff() {
        var fixture = ReplicaFixture.leaderWithOutsider()
        fixture.fetch(from: 3, at: 10)
        _ = fixture.take()
        fixture.replica.alterPartitionCompleted(
            ISRProposalID(rawValue: 1), .refused(.networkException), now: fixture.now, effects: &fixture.effects)
        let isr: [(NodeID, BrokerEpoch)] = [(1, 100), (2, 200), (3, 300)]
        #expect(fixture.take() == expected(proposal: proposal(2, partitionEpoch: 1, isr: isr, notBefore: 50)))
        // The response to the cancelled attempt is not used for the new one.
        self.commit(&fixture, 1, partitionEpoch: 2, isr: [1, 2, 3])
        #expect(fixture.replica.leaderRole?.hasPendingISRChange == true)
        self.commit(&fixture, 2, partitionEpoch: 2, isr: [1, 2, 3])
        #expect(fixture.replica.leaderRole?.isr == [1, 2, 3])
    }

    @Test("A replica that leaves the assignment is forgotten")
    func aReplicaThatLeavesTheAssignmentIsForgotten() {
        var fixture = ReplicaFixture.leader()
        fixture.append(to: 3)
        fixture.fetch(from: 2, at: 3)
        fixture.partitionEpoch += 1
        _ = fixture.take()
        let outcome = fixture.replica.partitionChanged(
            PartitionAssignment(
                leader: 1, leaderEpoch: 1, partitionEpoch: fixture.partitionEpoch, replicas: [1, 2], isr: [1, 2]),
            brokers: ReplicaFixture.brokers, log: fixture.replica.log, now: fixture.now, effects: &fixture.effects)
        #expect(outcome == .sameEpoch)
        #expect(fixture.take() == expected(highWatermark: 3))
        #expect(fixture.fetch(from: 3, at: 3) == .refuse(.unknownLeaderEpoch))
        #expect(fixture.fetch(from: 3, at: 3, epoch: nil) == .refuse(.notLeaderOrFollower))
    }

    private func commit(
        _ fixture: inout ReplicaFixture, _ id: UInt64, partitionEpoch: PartitionEpoch, isr: [NodeID]
    ) {
        fixture.replica.alterPartitionCompleted(
            ISRProposalID(rawValue: id),
            .committed(leaderEpoch: 1, partitionEpoch: partitionEpoch, isr: isr, recoveryState: .recovered),
            now: fixture.now, effects: &fixture.effects)
    }
}
