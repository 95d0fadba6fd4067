package import Core

extension PartitionReplica {
    /// Checks whether a produce request with these acknowledgements can be appended. Must be called under the lock
    /// before the append.
    ///
    /// - Parameter requiredAcks: 0, 1, or -1 for all.
    /// - Returns: `noError`; INVALID_REQUIRED_ACKS; NOT_LEADER_OR_FOLLOWER or KAFKA_STORAGE_ERROR; or
    ///   NOT_ENOUGH_REPLICAS if the committed ISR is smaller than `min.insync.replicas` or too many requests are
    ///   pending.
    package func produceAdmission(requiredAcks: Int16) -> ErrorCode {
        guard requiredAcks >= -1 && requiredAcks <= 1 else { return .invalidRequiredAcks }
        switch self.role {
        case .offline(let offline):
            return offline.refusal
        case .follower:
            return .notLeaderOrFollower
        case .leader(let leader):
            guard requiredAcks == -1 else {
                let waiting = self.flushWaiters.count + self.writeWaiters.count
                // A lone leader below the minimum cannot notice that an eligible replica has replaced it.
                let mayBeReplaced = requiredAcks == 1 && leader.isr.count == 1 && leader.isUnderMinISR(self.policy)
                return waiting < ProduceWaiters.capacity && !mayBeReplaced ? .noError : .notEnoughReplicas
            }
            return leader.isUnderMinISR(self.policy) || self.produceWaiters.count >= ProduceWaiters.capacity
                ? .notEnoughReplicas : .noError
        }
    }

    /// Delays the response to an append with `acks=all` until the high watermark reaches `requiredOffset`.
    ///
    /// There is exactly one `ProduceCompletion`, possibly immediately: `noError` if all in-sync replicas have the
    /// records; NOT_ENOUGH_REPLICAS_AFTER_APPEND if they do but the ISR is now smaller than `min.insync.replicas`;
    /// REQUEST_TIMED_OUT at `deadline`; NOT_LEADER_OR_FOLLOWER if this replica is no longer leader or if the records
    /// were appended in another leader epoch.
    ///
    /// - Parameter appendEpoch: the leader epoch in which the records were appended.
    package mutating func awaitReplication(
        _ waiter: ProduceWaiterID, requiredOffset: Offset, appendEpoch: LeaderEpoch, deadline: Instant,
        effects: inout ReplicaEffects
    ) {
        guard let leader = self.leaderRole, appendEpoch == self.leaderEpoch else {
            effects.completedProduces.append(ProduceCompletion(waiter: waiter, error: .notLeaderOrFollower))
            return
        }
        precondition(requiredOffset <= self.log.endOffset, "the required offset is above the log end offset")
        if requiredOffset > self.highWatermark {
            let awaitsOnlyWrite = leader.replicas.isEmpty && !self.isFlushOwed(upTo: requiredOffset)
            self.produceWaiters.add(
                waiter, requiredOffset: requiredOffset, deadline: awaitsOnlyWrite ? .distantFuture : deadline)
            return
        }
        let error: ErrorCode = leader.isUnderMinISR(self.policy) ? .notEnoughReplicasAfterAppend : .noError
        effects.completedProduces.append(ProduceCompletion(waiter: waiter, error: error))
    }

    /// Sends waiting producers to another replica, if one is in sync. Their records may still be committed.
    package mutating func dismissProducers(effects: inout ReplicaEffects) {
        guard self.leaderRole?.isr.count ?? 0 > 1 else { return }
        self.produceWaiters.failAll(error: .notLeaderOrFollower, into: &effects.completedProduces)
    }
}
