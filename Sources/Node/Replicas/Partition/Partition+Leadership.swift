package import ApusCore
import LogStorage
package import Replication
import Transactions

extension Partition {
    /// Applies the state of the partition in the metadata.
    ///
    /// When this returns `newEpoch` for a leader, the start offset of the epoch is in the leader-epoch cache.
    /// No records of that epoch are appended before. Waits for a truncation that is in progress.
    package func apply(
        _ assignment: PartitionAssignment, brokers: [BrokerStatus], now: Instant
    ) -> AssignmentOutcome {
        self.changeBetweenTruncations { state, effects in
            let outcome = state.replica.partitionChanged(
                assignment, brokers: brokers, log: state.bounds, now: now, effects: &effects)
            // Only a leader receives all transaction markers in time.
            if !state.replica.isLeader { state.guards.removeAll() }
            if let start = effects.epochStart {
                effects.epochStart = nil
                do throws(LogError) {
                    try state.log.assignEpochAtEnd(start.leaderEpoch)
                } catch {
                    _ = state.fail(error, effects: &effects)
                }
            }
            return outcome
        }
    }

    var isLeader: Bool { self.withState { $0.replica.isLeader } }

    func brokerChanged(_ status: BrokerStatus, now: Instant) {
        self.change { state, effects in state.replica.brokerChanged(status, now: now, effects: &effects) }
    }

    func policyChanged(_ policy: TopicPolicy, now: Instant) {
        self.change { state, effects in
            state.policy = policy
            state.log.configuration = policy.log
            state.replica.policyChanged(policy.replica, now: now, effects: &effects)
        }
    }

    func proposalAnswered(
        _ id: ISRProposalID, _ outcome: ISRProposalOutcome, now: Instant
    ) {
        self.change { state, effects in state.replica.alterPartitionCompleted(id, outcome, now: now, effects: &effects)
        }
    }

    package func tick(now: Instant) {
        self.change { state, effects in state.replica.tick(now: now, effects: &effects) }
    }

    package func stop(refusal: ErrorCode) {
        self.change { state, effects in state.replica.stopped(refusal: refusal, effects: &effects) }
    }
}
