package import Core

extension PartitionReplica {
    /// Proposes to remove lagging followers from the ISR, and completes produce requests that timed out. Call it at
    /// least twice within `lagTimeMax`, and at the deadline of each produce request.
    package mutating func tick(now: Instant, effects: inout ReplicaEffects) {
        self.produceWaiters.expire(now: now, into: &effects.completedProduces)
        self.flushWaiters.expire(now: now, into: &effects.completedProduces)
        guard self.hasLaggingMember(now: now), var leader = self.takeLeader() else { return }
        let remaining = leader.isr.filter { id in
            id == self.localID || !self.isOutOfSync(id, leader: leader, now: now)
        }
        self.propose(remaining, added: nil, leader: &leader, now: now, effects: &effects)
        self.put(leader)
    }

    /// Handles the controller's response to a proposal, or its failure.
    ///
    /// The response is ignored if newer metadata has replaced the proposal. If the error code guarantees that the
    /// change was not made (INELIGIBLE_REPLICA, OPERATION_NOT_ATTEMPTED), the leader returns to the committed ISR. If
    /// it means that the leader's metadata is outdated, the proposal remains pending until newer metadata arrives, and
    /// the high watermark continues to respect it. After other errors the proposal is sent again after the backoff.
    package mutating func alterPartitionCompleted(
        _ id: ISRProposalID, _ outcome: ISRProposalOutcome, now: Instant, effects: inout ReplicaEffects
    ) {
        guard var leader = self.takeLeader() else { return }
        defer { self.put(leader) }
        guard let pending = leader.pending, pending.proposal.id == id else { return }
        switch outcome {
        case .committed(let leaderEpoch, let partitionEpoch, let isr, let recoveryState):
            guard leaderEpoch == self.leaderEpoch, partitionEpoch >= self.partitionEpoch else { return }
            self.partitionEpoch = partitionEpoch
            leader.isr = isr.sorted()
            leader.recoveryState = recoveryState
            self.settle(&leader, now: now, effects: &effects)
        case .refused(.ineligibleReplica), .refused(.operationNotAttempted):
            self.settle(&leader, now: now, effects: &effects)
        case .refused(.unknownTopicOrPartition), .refused(.unknownTopicID), .refused(.fencedLeaderEpoch),
            .refused(.invalidUpdateVersion), .refused(.invalidRequest), .refused(.newLeaderElected):
            return
        case .refused:
            var retried = pending
            retried.proposal.id = self.takeProposalID()
            retried.proposal.notBefore = now + self.policy.proposalBackoff
            leader.pending = retried
            effects.proposal = retried.proposal
        }
    }

    /// Proposes to add a follower to the ISR if it is eligible, has all committed records, and has reached the start of
    /// this leader's epoch.
    ///
    /// From then on the high watermark waits for the follower, because the controller may commit the change at any
    /// time.
    mutating func maybeExpandISR(
        _ leader: inout LeaderRole, with index: Int, now: Instant, effects: inout ReplicaEffects
    ) {
        guard leader.pending == nil, !leader.replicas[index].isInSync, leader.replicas[index].isISREligible else {
            return
        }
        let isTooSmall = leader.isr.count < 2 || leader.isUnderMinISR(self.policy)
        guard !leader.replicas[index].status.isDemoted || isTooSmall else { return }
        let endOffset = leader.replicas[index].logEndOffset
        guard endOffset >= self.highWatermark, endOffset >= leader.epochStartOffset else { return }
        // As leader, the follower would serve deleted records again. And a log that ends at the log start offset may diverge
        // unnoticed: the follower reports that start only after it has checked `mayDivergeUnnoticed`.
        guard max(leader.replicas[index].logStartOffset, 0) >= self.log.startOffset else { return }
        let id = leader.replicas[index].id
        self.propose((leader.isr + [id]).sorted(), added: id, leader: &leader, now: now, effects: &effects)
    }

    private func hasLaggingMember(now: Instant) -> Bool {
        guard let leader = self.leaderRole, leader.pending == nil else { return false }
        for id in leader.isr where id != self.localID && self.isOutOfSync(id, leader: leader, now: now) {
            return true
        }
        return false
    }

    private func isOutOfSync(_ id: NodeID, leader: LeaderRole, now: Instant) -> Bool {
        guard let index = leader.index(of: id) else { return true }
        return !leader.replicas[index].isCaughtUp(
            leaderEndOffset: self.log.endOffset, now: now, lagTimeMax: self.policy.lagTimeMax)
    }

    private mutating func propose(
        _ isr: [NodeID], added: NodeID?, leader: inout LeaderRole, now: Instant, effects: inout ReplicaEffects
    ) {
        precondition(leader.pending == nil, "another ISR change is pending")
        precondition(isr.contains(self.localID), "the ISR does not contain the leader")
        let members = isr.map { id in
            let brokerEpoch =
                id == self.localID
                ? self.localBrokerEpoch : leader.index(of: id).flatMap { leader.replicas[$0].brokerEpoch }
            return ISRProposal.Member(id: id, brokerEpoch: brokerEpoch ?? .unknown)
        }
        let proposal = ISRProposal(
            id: self.takeProposalID(), leaderEpoch: self.leaderEpoch, partitionEpoch: self.partitionEpoch,
            isr: members, recoveryState: leader.recoveryState, notBefore: now)
        leader.pending = PendingISRChange(proposal: proposal, added: added)
        leader.refreshFlags()
        effects.proposal = proposal
    }

    private mutating func settle(_ leader: inout LeaderRole, now: Instant, effects: inout ReplicaEffects) {
        leader.pending = nil
        leader.refreshFlags()
        leader.notifySessions(effects: &effects)
        self.advanceHighWatermark(leader, now: now, effects: &effects)
    }

    private mutating func takeProposalID() -> ISRProposalID {
        self.nextProposalID += 1
        return ISRProposalID(rawValue: self.nextProposalID)
    }
}
