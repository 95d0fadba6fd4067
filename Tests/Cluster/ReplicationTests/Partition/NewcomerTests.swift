import Core
import Replication
import Testing

/// The minimum of a partition that gains one replica.
struct NewcomerTests {
    @Test(
        "A newcomer counts for min.insync.replicas from the moment that it is in sync, also before the metadata says so"
    )
    func minimum() throws {
        var fixture = ReplicaFixture.leader(isr: [1, 2], minISR: 3)
        #expect(fixture.replica.produceAdmission(requiredAcks: -1) == .notEnoughReplicas)
        var assignment = fixture.assignment(leader: 1, isr: [1, 2])
        assignment.newcomer = 3
        _ = fixture.replica.partitionChanged(
            assignment, brokers: ReplicaFixture.brokers, log: fixture.replica.log, now: fixture.now,
            effects: &fixture.effects)
        #expect(fixture.replica.produceAdmission(requiredAcks: -1) == .noError)
        fixture.fetch(from: 3, at: 0)
        try Self.commit([1, 2, 3], &fixture)
        fixture.append(to: 5)
        fixture.now = fixture.now + .seconds(60)
        fixture.fetch(from: 2, at: 5)
        fixture.replica.tick(now: fixture.now, effects: &fixture.effects)
        try Self.commit([1, 2], &fixture)
        #expect(fixture.replica.produceAdmission(requiredAcks: -1) == .notEnoughReplicas)
    }

    private static func commit(_ isr: [NodeID], _ fixture: inout ReplicaFixture) throws {
        let effects = fixture.take()
        let sent = try #require(effects.proposal)
        #expect(sent.isr.map(\.id) == isr)
        fixture.replica.alterPartitionCompleted(
            sent.id,
            .committed(
                leaderEpoch: sent.leaderEpoch, partitionEpoch: sent.partitionEpoch + 1, isr: isr,
                recoveryState: .recovered),
            now: fixture.now, effects: &fixture.effects)
    }
}
