import Coordination
package import Core
import Log
package import Replication

extension Partition {
    /// Applies the state of the partition in the metadata.
    ///
    /// When this returns `newEpoch` for a leader, the start offset of the epoch is in the leader-epoch cache.
    /// No records of that epoch are appended before. Waits for a truncation that is in progress. A leader that must
    /// read the object store first is held back (`StoreAgreement`).
    package func apply(
        _ assignment: PartitionAssignment, brokers: [BrokerStatus], now: Instant
    ) -> AssignmentOutcome {
        self.changeBetweenTruncations { (state, effects) -> AssignmentOutcome in
            let held = state.agreement.assigned(assignment, brokers: brokers, to: state.replica, now: now)
            guard let held else { return state.take(assignment, brokers: brokers, now: now, effects: &effects) }
            var leaderless = assignment
            leaderless.leader = .none
            _ = state.take(leaderless, brokers: brokers, now: now, effects: &effects)
            state.replica.stopped(effects: &effects)
            return held
        }
    }

    /// Whether this replica is the leader, or is held back as the leader.
    var isLeader: Bool { self.withState { $0.replica.isLeader || $0.agreement.hold != nil } }

    /// Begins a poll of the followers; nil unless this replica has been leader without interruption from `epoch` on.
    package func leadershipPoll(since epoch: LeaderEpoch) -> LeadershipPoll? {
        self.withState { LeadershipPoll(of: $0.replica, leadingSince: epoch) }
    }

    func brokerChanged(_ status: BrokerStatus, now: Instant) {
        self.change { state, effects in
            state.agreement.brokerChanged(status)
            state.replica.brokerChanged(status, now: now, effects: &effects)
        }
    }

    /// Answers the producers that wait for other replicas with NOT_LEADER_OR_FOLLOWER.
    package func dismissProducers() {
        self.change { state, effects in state.replica.dismissProducers(effects: &effects) }
    }

    /// Waits for a truncation that is in progress if the topic is switched between local and tiered.
    package func policyChanged(_ policy: TopicPolicy, now: Instant) {
        guard policy.log.storage != self.storage else {
            return self.change { state, effects in state.take(policy, now: now, effects: &effects) }
        }
        self.changeBetweenTruncations { state, effects in
            state.take(policy, now: now, effects: &effects)
            state.storageChanged(now: now, effects: &effects)
        }
    }

    func proposalAnswered(
        _ id: ISRProposalID, _ outcome: ISRProposalOutcome, now: Instant
    ) {
        self.change { state, effects in state.replica.alterPartitionCompleted(id, outcome, now: now, effects: &effects)
        }
    }

    package func tick(now: Instant) {
        self.change { state, effects in
            state.announced.isPostponed = false
            state.replica.tick(now: now, effects: &effects)
        }
    }

    package func stop(refusal: ErrorCode) {
        self.change { state, effects in
            state.agreement.stopped()
            state.replica.stopped(refusal: refusal, effects: &effects)
        }
    }
}

extension Partition.State {
    fileprivate mutating func take(_ policy: TopicPolicy, now: Instant, effects: inout ReplicaEffects) {
        self.policy = policy
        self.log.configuration = policy.log
        self.replica.policyChanged(policy.replica, now: now, effects: &effects)
    }

    /// Gives the replica the role in the assignment.
    mutating func take(
        _ assignment: PartitionAssignment, brokers: [BrokerStatus], now: Instant, effects: inout ReplicaEffects
    ) -> AssignmentOutcome {
        let outcome = self.replica.partitionChanged(
            assignment, brokers: brokers, log: self.bounds, now: now, effects: &effects)
        if assignment.isr.contains(self.replica.localID) { self.isJoining = false }
        // Only a leader receives all transaction markers in time.
        if !self.replica.isLeader { self.guards.removeAll() }
        if let start = effects.epochStart {
            effects.epochStart = nil
            self.lingerStart = nil
            do throws(LogError) {
                try self.log.assignEpochAtEnd(start.leaderEpoch)
            } catch {
                _ = self.fail(error, effects: &effects)
            }
        }
        return outcome
    }
}
