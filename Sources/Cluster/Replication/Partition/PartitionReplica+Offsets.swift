package import Core

/// The range of offsets that a ListOffsets request can see.
package struct ListOffsetsLimit: Equatable, Sendable {
    /// The result for LATEST, and the end (exclusive) of the search for a timestamp.
    package var lastFetchableOffset: Offset
    package var leaderEpoch: LeaderEpoch
    /// Whether the high watermark is below the start offset of the leader's epoch. LATEST, and a timestamp without a
    /// match below `lastFetchableOffset`, then return OFFSET_NOT_AVAILABLE (LEADER_NOT_AVAILABLE before version 5).
    /// EARLIEST is not affected (KIP-207).
    package var isAwaitingHighWatermark: Bool
}

/// The result of an offset request.
package enum OffsetsDecision<Answer: Equatable & Sendable>: Equatable, Sendable {
    case answer(Answer)
    case refuse(ErrorCode)
}

extension PartitionReplica {
    /// Determines the offsets that a ListOffsets request can see.
    ///
    /// - Parameters:
    ///   - isolation: `.logEnd` for a follower or a debugging client (replica id >= 0 or -2), otherwise according to
    ///     the isolation level.
    ///   - leaderOnly: false only for a debugging client.
    package func listOffsets(
        currentLeaderEpoch: LeaderEpoch?, isolation: FetchIsolation, leaderOnly: Bool, lastStableOffset: Offset
    ) -> OffsetsDecision<ListOffsetsLimit> {
        let refusal = self.refusal(currentLeaderEpoch: currentLeaderEpoch, leaderOnly: leaderOnly)
        guard refusal == .noError else { return .refuse(refusal) }
        let isAwaiting: Bool
        switch self.role {
        case .leader(let leader):
            isAwaiting = isolation != .logEnd && leader.epochStartOffset > self.highWatermark
        case .follower, .offline:
            isAwaiting = false
        }
        return .answer(
            ListOffsetsLimit(
                lastFetchableOffset: self.visibleEnd(isolation, lastStableOffset: lastStableOffset),
                leaderEpoch: self.leaderEpoch, isAwaitingHighWatermark: isAwaiting))
    }

    /// Handles one partition of OffsetForLeaderEpoch.
    ///
    /// - Parameter epochEnd: the end offset of the requested epoch in the log. `nil` if the epoch is newer than all
    ///   epochs of the log or if the log has none; the response then contains -1 and -1.
    package func offsetForLeaderEpoch(
        currentLeaderEpoch: LeaderEpoch?, leaderOnly: Bool, epochEnd: EpochEndOffset?
    ) -> OffsetsDecision<EpochEndOffset> {
        let refusal = self.refusal(currentLeaderEpoch: currentLeaderEpoch, leaderOnly: leaderOnly)
        guard refusal == .noError else { return .refuse(refusal) }
        return .answer(epochEnd ?? .undefined)
    }

    /// Checks whether records from the leader of `leaderEpoch` can be appended at `offset`. Must be called under the
    /// lock before the append.
    ///
    /// - Returns: `noError`; FENCED_LEADER_EPOCH if the epoch is old; UNKNOWN_LEADER_EPOCH if it is not known yet;
    ///   NOT_LEADER_OR_FOLLOWER if this replica is leader; OFFSET_OUT_OF_RANGE if `offset` is not the log end offset.
    package func replicationAdmission(leaderEpoch: LeaderEpoch, at offset: Offset) -> ErrorCode {
        let refusal = self.refusal(currentLeaderEpoch: leaderEpoch, leaderOnly: false)
        guard refusal == .noError else { return refusal }
        if self.isLeader { return .notLeaderOrFollower }
        return offset == self.log.endOffset ? .noError : .offsetOutOfRange
    }

    /// Whether the log of a follower may diverge from the leader's although the leader has accepted its fetch.
    ///
    /// A leader forgets the epochs before its log start offset, and takes each of them to end there. Such a follower must
    /// restart its log, or its producer state could have batches that the leader never had. Its high watermark proves
    /// nothing, because the election may have been unclean.
    ///
    /// - Parameter latestEpoch: the latest epoch in the leader-epoch cache of the log.
    package func mayDivergeUnnoticed(leaderStartOffset: Offset, latestEpoch: LeaderEpoch?) -> Bool {
        guard let latestEpoch, max(latestEpoch, self.replicatedEpoch) < self.leaderEpoch else { return false }
        return self.log.endOffset == leaderStartOffset && self.log.startOffset < leaderStartOffset
    }
}
