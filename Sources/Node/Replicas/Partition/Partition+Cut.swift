import Core
package import Log
package import Metadata
import Replication

/// A replica of a topic that a failback or a reversal turns into a mirror.
extension Partition {
    /// The state of the log; nil if it has failed.
    package var turningLog: TurningLog? {
        self.withState { state -> TurningLog? in
            guard !state.log.isFailed else { return nil }
            let mayGrow = state.policy.writers == .coordinators && state.replica.isLeader && !state.replica.isEndAgreed
            return TurningLog(
                id: self.id, broker: self.localID, isLeader: state.replica.isLeader,
                leaderEpoch: state.replica.leaderEpoch, isStopped: state.policy.writers != .clients && !mayGrow,
                startOffset: state.log.logStartOffset, highWatermark: state.replica.highWatermark,
                endOffset: state.log.logEndOffset, openProducers: state.log.producerStates.undecidedProducers,
                cutFloor: state.cutFloor)
        }
    }

    /// Moves the records that `cut` removes to files beside the log, unless the replica has taken the epoch of the cut. The
    /// replica then has no role until its next assignment.
    ///
    /// Blocks on the disk. The removal and these files survive a power loss when this returns.
    ///
    /// - Returns: the mark of the files; nil if the log has no such records.
    /// - Throws: the replica must get no assignment. Its log is either unchanged, or has failed with its log directory.
    package func perform(_ cut: LogCut) throws(LogError) -> TailMark? {
        try self.withTruncationLock { (effects) throws(LogError) -> TailMark? in
            let work = self.withState { state in state.prepareCut(cut, effects: &effects) }
            guard let work else { return nil }
            let outcome = work.perform()
            let failure = self.withState { state in state.completeCut(cut, outcome, effects: &effects) }
            if let failure { throw failure }
            return work.tail
        }
    }
}

extension Partition.State {
    fileprivate var cutFloor: Offset {
        guard self.policy.log.storage == .local, !self.log.hasRemoteRecords else { return self.log.logEndOffset }
        // A compaction that is in progress may still change any closed segment.
        let isCompacted = self.policy.log.cleanupPolicy.contains(.compact)
        let intactStart = isCompacted ? self.log.endPosition.segmentBaseOffset : self.log.compactedEnd
        return max(self.log.logStartOffset, intactStart)
    }

    fileprivate mutating func prepareCut(_ cut: LogCut, effects: inout ReplicaEffects) -> LogTruncation? {
        guard self.replica.leaderEpoch < cut.leaderEpoch else { return nil }
        // A shorter log stops too, because a fetch of the old epoch could still extend it.
        self.replica.stopped(effects: &effects)
        // Metadata from before a recovery of the quorum may have a cut that the log has continued after.
        let epoch = self.log.epochs.epoch(of: max(cut.offset, self.log.logStartOffset)) ?? LeaderEpoch.unknown
        guard cut.offset >= 0, cut.offset < self.log.logEndOffset, epoch < cut.leaderEpoch else { return nil }
        var mark = TailMark(
            lastEpoch: self.log.epochs.latest ?? .unknown, leaderEpoch: cut.leaderEpoch,
            highWatermark: self.replica.highWatermark)
        mark.divergence = cut.offset
        return self.log.prepareTruncation(.end(cut.offset), keeping: mark)
    }

    fileprivate mutating func completeCut(
        _ cut: LogCut, _ outcome: LogTruncation.Outcome, effects: inout ReplicaEffects
    ) -> LogError? {
        let truncations = self.log.truncations
        do throws(LogError) {
            try self.log.completeTruncation(outcome)
        } catch {
            // After half a truncation, only a recovery makes the producer state match the records again.
            if self.log.truncations != truncations || (self.log.isFailed && error.code == .storage) {
                self.log.fail()
                _ = self.fail(LogError(.storage, error.message, cause: error.cause), effects: &effects)
            }
            return error
        }
        self.replica.truncated(to: self.bounds, effects: &effects)
        precondition(self.log.logEndOffset <= cut.offset, "the log has records beyond its cut")
        precondition(self.replica.highWatermark <= cut.offset, "the high watermark is beyond the cut")
        return nil
    }
}
