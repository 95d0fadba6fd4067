package import Core

extension PartitionReplica {
    /// The lowest log start offset of the leader and its live followers, or `nil` if this replica is not leader.
    package var lowWatermark: Offset? {
        switch self.role {
        case .leader(let leader): self.lowWatermark(leader)
        case .follower, .offline: nil
        }
    }

    /// Whether this replica leads, and every replica that a clean election could choose is known to end where it does.
    ///
    /// The high watermark does not show that: a follower may have more records of an earlier leader until it has fetched.
    package var isEndAgreed: Bool {
        guard let leader = self.leaderRole, !leader.isUnderMinISR(self.policy) else { return false }
        return leader.replicas.allSatisfy { !$0.isInMaximalISR || $0.logEndOffset == self.log.endOffset }
    }

    func lowWatermark(_ leader: LeaderRole) -> Offset {
        var lowest = self.log.startOffset
        for index in leader.replicas.indices where leader.replicas[index].status.isAlive {
            lowest = min(lowest, leader.replicas[index].logStartOffset)
        }
        return lowest
    }

    func noteLowWatermark(before: Offset?, effects: inout ReplicaEffects) {
        if let before, let after = self.lowWatermark, after > max(before, 0) {
            effects.lowWatermark = after
        }
    }

    /// Advances the leader's high watermark to the lowest log end offset of the relevant replicas.
    ///
    /// These are the members of the maximal ISR and all replicas that are caught up and may be added to the ISR soon.
    /// Without the latter, they could never reach the high watermark of a busy partition. The high watermark does not
    /// advance while the ISR is smaller than `min.insync.replicas` (KIP-966), nor beyond records that this replica must
    /// still write or flush.
    mutating func advanceHighWatermark(_ leader: LeaderRole, now: Instant, effects: inout ReplicaEffects) {
        self.acknowledgeAlone(leader, now: now, effects: &effects)
        if leader.isUnderMinISR(self.policy) { return }
        var candidate = self.storedEnd
        for index in leader.replicas.indices where leader.replicas[index].logEndOffset < candidate {
            if leader.replicas[index].isInMaximalISR
                || leader.replicas[index].isISREligible && !leader.replicas[index].status.isDemoted
                    && leader.replicas[index].isCaughtUp(
                        leaderEndOffset: self.log.endOffset, now: now, lagTimeMax: self.policy.lagTimeMax)
            {
                candidate = leader.replicas[index].logEndOffset
            }
        }
        guard candidate > self.highWatermark else { return }
        self.moveHighWatermark(to: candidate, effects: &effects)
        self.produceWaiters.complete(upTo: candidate, error: .noError, into: &effects.completedProduces)
    }

    /// Advances the high watermark and wakes up the fetches that wait for it.
    mutating func moveHighWatermark(to offset: Offset, effects: inout ReplicaEffects) {
        precondition(
            offset > self.highWatermark && offset <= self.log.endOffset, "the high watermark decreased or left the log")
        self.highWatermark = offset
        effects.highWatermark = offset
        self.fetchWaiters.advance(.highWatermark, to: offset, into: &effects.wokenFetches)
        // The last stable offset may also have advanced. Only the log knows, because it tracks open transactions.
        if self.fetchWaiters.isAwaited(.lastStable, below: offset) { effects.mustCheckLastStableOffset = true }
    }

    /// Wakes up the fetches that wait for a last stable offset up to `offset`.
    package mutating func lastStableOffsetChecked(_ offset: Offset, effects: inout ReplicaEffects) {
        self.fetchWaiters.advance(.lastStable, to: offset, into: &effects.wokenFetches)
    }
}
