package import Core

extension PartitionReplica {
    /// Handles a follower's fetch on the leader. The fetch offset is the follower's log end offset.
    ///
    /// A fetch does not update the follower's state if it fails or if the logs diverge. This includes fetches with
    /// another leader epoch, from brokers that are not replicas, with an older broker epoch than in the metadata, and
    /// beyond the leader's log end offset. The current log end offset is stored with the fetch, so that later appends
    /// cannot keep a follower out of the ISR.
    ///
    /// - Parameter lastEpochEnd: the end of `fetch.lastFetchedEpoch` in the leader's log, if the follower sent that
    ///   epoch; `nil` if the leader-epoch cache does not contain it.
    package mutating func followerFetched(
        _ fetch: FollowerFetch, lastEpochEnd: EpochEndOffset?, now: Instant, effects: inout ReplicaEffects
    ) -> FetchDecision {
        let refusal = self.refusal(currentLeaderEpoch: fetch.currentLeaderEpoch, leaderOnly: true)
        guard refusal == .noError, var leader = self.takeLeader() else { return .refuse(refusal) }
        defer { self.put(leader) }
        guard let index = leader.index(of: fetch.replicaID) else {
            // This broker may not have received the metadata that adds the replica. If the fetch contains a leader
            // epoch, the follower's metadata is not older than that of this leader, and it will retry.
            return .refuse(fetch.currentLeaderEpoch == nil ? .notLeaderOrFollower : .unknownLeaderEpoch)
        }
        // No checksum covers the epoch of a batch. One that has not begun is damage, which the follower must cut off.
        if let current = fetch.currentLeaderEpoch, fetch.lastFetchedEpoch ?? current > current {
            return .diverging(EpochEndOffset(leaderEpoch: current, endOffset: self.log.endOffset))
        }
        switch self.decide(
            fetchOffset: fetch.fetchOffset, lastFetchedEpoch: fetch.lastFetchedEpoch, lastEpochEnd: lastEpochEnd,
            upTo: self.log.endOffset)
        {
        case .refuse(let error): return .refuse(error)
        case .diverging(let end): return .diverging(end)
        case .read: break
        }
        if fetch.brokerEpoch != .unknown, let registered = leader.replicas[index].status.epoch,
            registered > fetch.brokerEpoch
        {
            return .refuse(.notLeaderOrFollower)
        }
        let previousEndOffset = leader.replicas[index].logEndOffset
        let hasNewStart = leader.replicas[index].logStartOffset != fetch.logStartOffset
        let lowBefore = hasNewStart ? self.lowWatermark(leader) : self.log.startOffset
        leader.replicas[index].fetched(fetch, leaderEndOffset: self.log.endOffset, now: now)
        if hasNewStart {
            let low = self.lowWatermark(leader)
            // The first fetch reports log start offset 0, which is not a change.
            if low > max(lowBefore, 0) { effects.lowWatermark = low }
        }
        self.maybeExpandISR(&leader, with: index, now: now, effects: &effects)
        if previousEndOffset != fetch.fetchOffset {
            self.advanceHighWatermark(leader, now: now, effects: &effects)
        }
        return .read(upTo: self.log.endOffset)
    }

    /// Registers the fetch session of a follower that has nothing more to read. `ReplicaEffects.changedSessions` contains it
    /// at the next change that the follower must know or that may affect the ISR.
    ///
    /// If another session of the follower is registered, it is notified. A request of an old session may be answered after
    /// the first one of a new session.
    ///
    /// - Parameters:
    ///   - leaderEpoch: the epoch in which the partition was read.
    ///   - told: the last high watermark and log start offset that the follower received.
    /// - Returns: false if the follower must read the partition again now.
    package mutating func awaitChange(
        _ session: FetchSessionSlot, of replicaID: NodeID, leaderEpoch: LeaderEpoch, told: LogBounds,
        effects: inout ReplicaEffects
    ) -> Bool {
        guard leaderEpoch == self.leaderEpoch, told == self.log, self.highWatermark == self.log.endOffset,
            var leader = self.takeLeader()
        else { return false }
        defer { self.put(leader) }
        guard leader.pending == nil, let index = leader.index(of: replicaID), leader.replicas[index].isInSync,
            leader.replicas[index].logEndOffset == self.log.endOffset
        else { return false }
        if let other = leader.replicas[index].session, other != session { effects.changedSessions.append(other) }
        leader.replicas[index].session = session
        return true
    }

    /// Handles a consumer's fetch on the leader, or on a follower if the version allows it.
    ///
    /// If the fetch offset is between the end of the visible records and the log end offset, the response contains no
    /// records and no error. Beyond the log end offset the error is OFFSET_OUT_OF_RANGE.
    ///
    /// - Parameters:
    ///   - lastEpochEnd: see `followerFetched`.
    ///   - lastStableOffset: the last stable offset of the log. It is only used if the isolation level requires it.
    package func consumerFetched(
        _ fetch: ConsumerFetch, lastEpochEnd: EpochEndOffset?, lastStableOffset: Offset
    ) -> FetchDecision {
        let refusal = self.refusal(currentLeaderEpoch: fetch.currentLeaderEpoch, leaderOnly: !fetch.mayReadFollower)
        guard refusal == .noError else { return .refuse(refusal) }
        return self.decide(
            fetchOffset: fetch.fetchOffset, lastFetchedEpoch: fetch.lastFetchedEpoch, lastEpochEnd: lastEpochEnd,
            upTo: self.visibleEnd(fetch.isolation, lastStableOffset: lastStableOffset))
    }

    /// The end offset (exclusive) of the records that a reader with `isolation` can see.
    package func visibleEnd(_ isolation: FetchIsolation, lastStableOffset: Offset) -> Offset {
        switch isolation {
        case .logEnd: self.log.endOffset
        case .highWatermark: self.highWatermark
        case .lastStable: min(lastStableOffset, self.highWatermark)
        }
    }

    /// The error for a request with this leader epoch, or `noError`.
    ///
    /// An older epoch leads to FENCED_LEADER_EPOCH and a newer one to UNKNOWN_LEADER_EPOCH. If the epoch is current but
    /// the request must be handled by the leader, a follower returns NOT_LEADER_OR_FOLLOWER (KIP-320).
    package func refusal(currentLeaderEpoch: LeaderEpoch?, leaderOnly: Bool) -> ErrorCode {
        switch self.role {
        case .offline(let offline):
            return offline.refusal
        case .follower, .leader:
            break
        }
        if let currentLeaderEpoch {
            if currentLeaderEpoch < self.leaderEpoch { return .fencedLeaderEpoch }
            if currentLeaderEpoch > self.leaderEpoch { return .unknownLeaderEpoch }
        }
        return leaderOnly && !self.isLeader ? .notLeaderOrFollower : .noError
    }

    private func decide(
        fetchOffset: Offset, lastFetchedEpoch: LeaderEpoch?, lastEpochEnd: EpochEndOffset?, upTo end: Offset
    ) -> FetchDecision {
        if let lastFetchedEpoch {
            guard let lastEpochEnd, lastEpochEnd.endOffset >= 0, lastEpochEnd.leaderEpoch >= 0 else {
                return .refuse(.offsetOutOfRange)
            }
            if fetchOffset < self.log.startOffset { return .refuse(.offsetOutOfRange) }
            if lastEpochEnd.leaderEpoch < lastFetchedEpoch || lastEpochEnd.endOffset < fetchOffset {
                return .diverging(lastEpochEnd)
            }
        }
        if fetchOffset < self.log.startOffset || fetchOffset > self.log.endOffset {
            return .refuse(.offsetOutOfRange)
        }
        return .read(upTo: end)
    }
}
