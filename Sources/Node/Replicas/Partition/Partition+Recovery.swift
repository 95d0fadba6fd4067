package import Core
package import Log
package import Metadata
import Replication

extension Partition {
    /// The end of the log; nil if the log has failed or the replica is not in `leaderEpoch`. Reads no files.
    ///
    /// In an epoch without a leader the end does not change, because fetches of earlier epochs are refused.
    package func replicaLog(in leaderEpoch: LeaderEpoch) -> ReplicaLog? {
        self.withState { state in
            guard state.replica.leaderEpoch == leaderEpoch, !state.log.isFailed else { return nil }
            return ReplicaLog(
                epochs: state.log.rankingEpochs.entries.map { ReplicaLog.EpochStart($0.epoch, at: $0.startOffset) },
                endOffset: state.log.logEndOffset, highWatermark: state.replica.highWatermark, isNew: self.isNew)
        }
    }
}

extension SetAsideTails {
    /// What the replica has set aside because of the election that began `leaderEpoch`. Blocks on the disk.
    package func lostTail(ofElection leaderEpoch: LeaderEpoch) throws(LogError) -> LostTail? {
        try self.summary(ofElection: leaderEpoch, producersMax: LostTail.producersMax).map {
            LostTail(
                firstOffset: $0.firstOffset, endOffset: $0.endOffset, lastEpoch: $0.lastEpoch,
                highWatermark: $0.highWatermark, times: $0.times, producers: Array($0.producers))
        }
    }
}

extension Partition.State {
    /// Whether the quorum was recovered or restored after the last record of the log.
    private var hasLeapt: Bool {
        let lastEpoch = self.log.epochs.latest ?? .unknown
        return Int(self.replica.leaderEpoch.rawValue) - Int(lastEpoch.rawValue) > MetadataLeap.epochs / 2
    }

    /// The mark for a whole log from before a recovery, which a follower replaces; nil for other logs.
    ///
    /// - Parameter divergence: the first offset that the leader lacks; nil if the logs cannot be compared.
    func tailMarkAfterLeap(divergence: Offset?) -> TailMark? {
        guard self.hasLeapt, var mark = self.tailMark(truncatingTo: self.log.localStartOffset, election: .unknown)
        else { return nil }
        mark.divergence = divergence
        if divergence == nil { mark.highWatermark = Offset(-1) }
        return mark
    }

    /// Whether compaction may have removed records from `offset` on. A replica that has copied such a gap ends the epoch
    /// before it too early (`LeaderEpochCache.noteBatch`), so a follower can truncate committed records without a loss.
    func mayHaveGap(from offset: Offset) -> Bool {
        let gapsEnd: Offset = max(self.log.compactedEnd, self.log.compactedGapsEnd, self.log.copiedGapsEnd)
        return offset < gapsEnd || self.log.configuration.cleanupPolicy.contains(.compact)
    }

    /// Whether neither an unclean election, a recovery nor a compaction explains why the leader lacks the tail.
    func isUnexplained(_ tail: TailMark, from offset: Offset, election: LeaderEpoch, isLeaderShort: Bool) -> Bool {
        election <= tail.lastEpoch && !self.hasLeapt && (isLeaderShort || !self.mayHaveGap(from: offset))
    }

    /// The mark for the records that a truncation to `offset` removes; nil if it deletes them.
    ///
    /// - Parameters:
    ///   - election: see `LostTail.isKept`.
    ///   - isLeaderShort: the leader's log has ended below this high watermark. Compaction never lowers a log's end.
    func tailMark(truncatingTo offset: Offset, election: LeaderEpoch, isLeaderShort: Bool = false) -> TailMark? {
        guard max(offset, self.log.localStartOffset) < self.log.logEndOffset else { return nil }
        let lastEpoch = self.log.epochs.latest ?? .unknown
        let highWatermark = self.replica.highWatermark
        let isCompacted = self.log.configuration.cleanupPolicy.contains(.compact)
        let isKept = LostTail.isKept(
            from: offset, highWatermark: highWatermark, lastEpoch: lastEpoch, election: election,
            isCompacted: isCompacted && !isLeaderShort)
        // The recovery of a quorum may have more partitions than the metadata keeps reports. An epoch that has not begun is
        // damage, or a sign of older metadata.
        guard isKept || self.hasLeapt || lastEpoch > self.replica.leaderEpoch else { return nil }
        var mark = TailMark(lastEpoch: lastEpoch, leaderEpoch: self.replica.leaderEpoch, highWatermark: highWatermark)
        // The first lost records may be compacted away.
        if isCompacted { mark.divergence = max(offset, 0) }
        return mark
    }
}
