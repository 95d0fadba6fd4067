package import Core
import Log
package import Replication
import System
import Wire

/// The state of a follower after an append or a truncation.
package struct FollowerProgress: Sendable {
    package var error: ErrorCode = .noError
    package var log: LogBounds
    var latestEpoch: LeaderEpoch?
    var highWatermark: Offset
    /// A segment was rolled and must be flushed soon.
    var mustFlush = false
    /// As in `PendingWrites`.
    var mustWriteOut = false
    var cachedByteCount = 0
    /// The next fetch must wait for `afterWrite`, because it acknowledges the records.
    var isWriteOwed = false
    /// `flush.messages` requires a flush before the next fetch acknowledges the records.
    var isFlushOwed = false
    /// Nothing was appended, because the log must restart at this offset first.
    var restartOffset: Offset?
    /// The size of the batches that a truncation has removed.
    package var removedByteCount: Int64 = 0
    /// The mark of the files in which a truncation has kept them.
    var tail: TailMark?
    /// The offset from which the leader lacks committed records; nil unless `isUnexplained` holds.
    var unreportedLoss: Offset?
    /// Why a truncation has failed.
    var failure: LogError?
}

/// The leader's response for one partition.
struct FetchedRecords: Sendable {
    var leaderEpoch: LeaderEpoch
    /// The fetch offset of the request.
    var fetchOffset: Offset
    var records: ByteSlice
    var highWatermark: Offset
    var logStartOffset: Offset
}

extension Partition {
    /// The current state of this replica, for a fetcher that starts.
    var progress: FollowerProgress { self.withState { $0.progress } }

    /// The leader epoch of the last assignment.
    var leaderEpoch: LeaderEpoch { self.withState { $0.replica.leaderEpoch } }

    /// Appends fetched records and takes over the leader's high watermark and log start offset.
    ///
    /// The next fetch acknowledges the records. It must wait for the write and the flush that the result says are owed.
    func append(_ data: FetchedRecords, time: Timestamp) -> FollowerProgress {
        self.change { state, effects in
            // During a truncation, the fetch offset is about to become invalid.
            let refusal: ErrorCode =
                state.log.isBeingTruncated
                ? .offsetOutOfRange
                : state.replica.replicationAdmission(leaderEpoch: data.leaderEpoch, at: data.fetchOffset)
            var mustFlush = false
            var cached = (mustWriteOut: false, count: 0)
            var error = refusal
            if refusal == .noError {
                do throws(LogError) {
                    if let offset = try state.restartOffset(before: data) {
                        var progress = state.progress
                        progress.restartOffset = offset
                        return progress
                    }
                    if !data.records.isEmpty {
                        state.prepareAppend(to: self, time: time)
                        mustFlush = try state.log.appendAsFollower(
                            data.records, leaderEpoch: data.leaderEpoch, now: time
                        ).rolled
                        // Only a follower that catches up gets committed records.
                        if data.fetchOffset < data.highWatermark { state.log.noteUndatedBatches() }
                        state.noteUnwritten()
                        _ = state.noteDueFlush()
                        cached = state.noteCachedBytes()
                    }
                    state.replica.replicated(
                        endOffset: state.log.logEndOffset, leaderHighWatermark: data.highWatermark, effects: &effects)
                    if data.logStartOffset > state.log.logStartOffset,
                        try state.log.advanceLogStart(to: min(data.logStartOffset, state.replica.highWatermark))
                    {
                        state.replica.logStartAdvanced(to: state.log.logStartOffset, effects: &effects)
                    }
                } catch let failure {
                    error = state.fail(failure, effects: &effects)
                }
            }
            var progress = state.progress
            progress.error = error
            progress.mustFlush = mustFlush
            (progress.mustWriteOut, progress.cachedByteCount) = cached
            return progress
        }
    }

    /// Truncates the log as specified by `truncation`, unless its end is not `endOffset` any more.
    ///
    /// Blocks on the disk, without the partition's lock. The removal survives a power loss when this returns without an error.
    ///
    /// - Parameters:
    ///   - election: see `LostTail.isKept`; nil if the leader has the removed records.
    ///   - time: the current time, which a restart keeps for `AppendReply.mayBeRepeated`.
    package func truncate(
        _ truncation: FollowerTruncation, endOffset: Offset, leaderEpoch: LeaderEpoch, election: LeaderEpoch? = nil,
        time: Timestamp? = nil
    ) -> FollowerProgress {
        // Without a diverging epoch, only the leader's log end offset makes a follower truncate committed records.
        let leaderLogEnd: Offset? =
            switch truncation {
            case .none: nil
            case .truncate(let offset), .restart(let offset): offset
            }
        return self.truncate(
            endOffset: endOffset, leaderEpoch: leaderEpoch, election: election, leaderLogEnd: leaderLogEnd, time: time
        ) { _ in truncation }
    }

    /// Whether a divergence removes committed records that the leader may have either compacted or lost.
    func needsLeaderLogEnd(divergingAt leaderEnd: EpochEndOffset, leaderEpoch: LeaderEpoch) -> Bool {
        self.withState { state -> Bool in
            guard let latest = state.log.epochs.latest, latest < leaderEpoch else { return false }
            return leaderEnd.endOffset < state.replica.highWatermark && state.mayHaveGap(from: 0)
        }
    }

    /// Truncates the log to the point where it diverges from the leader's, based on the leader's response.
    ///
    /// Does nothing if the log end offset is not `endOffset` any more, because another fetcher has changed the log since
    /// the decision. The next fetch detects the divergence again.
    ///
    /// - Parameter leaderLogEnd: where the leader's log ended when `leaderEpoch` began; nil if that is unknown.
    func truncate(
        divergingAt leaderEnd: EpochEndOffset, endOffset: Offset, leaderEpoch: LeaderEpoch, election: LeaderEpoch,
        leaderLogEnd: Offset?, time: Timestamp
    ) -> FollowerProgress {
        self.truncate(
            endOffset: endOffset, leaderEpoch: leaderEpoch, election: election, leaderLogEnd: leaderLogEnd, time: time
        ) { state in
            let local = state.epochEnd(of: leaderEnd.leaderEpoch)
            return FollowerFetchState.truncation(
                leaderEnd: leaderEnd, localEnd: local.flatMap { $0.endOffset >= 0 ? $0 : nil }, log: state.bounds)
        }
    }

    private func truncate(
        endOffset: Offset, leaderEpoch: LeaderEpoch, election: LeaderEpoch?, leaderLogEnd: Offset?, time: Timestamp?,
        _ decide: @Sendable (State) -> FollowerTruncation
    ) -> FollowerProgress {
        self.withTruncationLock { effects -> FollowerProgress in
            let (work, before) = self.withState { state -> (LogTruncation?, FollowerProgress) in
                let truncation: FollowerTruncation = decide(state)
                let (prepared, progress) = state.prepareTruncation(
                    truncation, endOffset: endOffset, leaderEpoch: leaderEpoch, election: election,
                    leaderLogEnd: leaderLogEnd)
                // Skipping is normal for a new replica. Its leader warns if it skips producers.
                if prepared != nil, !state.isJoining, case .restart(let start) = truncation, start > 0 {
                    state.producersForgottenAt = time
                }
                return (prepared, progress)
            }
            guard let outcome = work?.perform() else { return before }
            var after = self.withState { state in state.completeTruncation(outcome, effects: &effects) }
            after.tail = work?.tail
            after.unreportedLoss = before.unreportedLoss
            return after
        }
    }
}

extension Partition.State {
    var progress: FollowerProgress {
        FollowerProgress(
            log: self.bounds, latestEpoch: self.log.epochs.latest, highWatermark: self.replica.highWatermark,
            isWriteOwed: !self.log.isStored, isFlushOwed: self.replica.dueFlush != nil)
    }

    /// Where the log must restart before it takes a response: at its end if it may diverge unnoticed, or at the first
    /// batch if the log is empty and starts within that.
    fileprivate func restartOffset(before data: FetchedRecords) throws(LogError) -> Offset? {
        let start = data.logStartOffset
        if self.replica.mayDivergeUnnoticed(leaderStartOffset: start, latestEpoch: self.log.epochs.latest) {
            return start
        }
        return data.records.isEmpty ? nil : try self.log.baseOfBatchAroundStart(data.records)
    }

    /// Returns no work if the truncation is refused or not needed.
    fileprivate func prepareTruncation(
        _ truncation: FollowerTruncation, endOffset: Offset, leaderEpoch: LeaderEpoch, election: LeaderEpoch?,
        leaderLogEnd: Offset?
    ) -> (LogTruncation?, FollowerProgress) {
        var progress = self.progress
        guard self.log.logEndOffset == endOffset else { return (nil, progress) }
        progress.error = self.replica.refusal(currentLeaderEpoch: leaderEpoch, leaderOnly: false)
        if progress.error == .noError, self.replica.isLeader { progress.error = .notLeaderOrFollower }
        guard progress.error == .noError else { return (nil, progress) }
        let isShort: Bool = leaderLogEnd.map { $0 < self.replica.highWatermark } ?? false
        func tail(_ offset: Offset) -> TailMark? {
            guard let election,
                let mark = self.tailMark(truncatingTo: offset, election: election, isLeaderShort: isShort)
            else { return nil }
            if self.isUnexplained(mark, from: offset, election: election, isLeaderShort: isShort) {
                progress.unreportedLoss = offset
            }
            return mark
        }
        let work: LogTruncation?
        switch truncation {
        case .none: work = nil
        case .truncate(let offset):
            let target: LogTruncation.Target = self.mayHaveGap(from: 0) ? .lastBatch(before: offset) : .end(offset)
            work = self.log.prepareTruncation(target, keeping: tail(offset))
        case .restart(let offset):
            let mark = tail(offset) ?? self.tailMarkAfterLeap(divergence: nil)
            work = self.log.prepareTruncation(.restart(offset), keeping: mark)
        }
        return (work, progress)
    }

    fileprivate mutating func completeTruncation(
        _ outcome: LogTruncation.Outcome, effects: inout ReplicaEffects
    ) -> FollowerProgress {
        let size = self.log.size
        var failure: LogError?
        do throws(LogError) {
            try self.log.completeTruncation(outcome)
            self.replica.truncated(to: self.bounds, effects: &effects)
        } catch {
            failure = error
        }
        var progress = self.progress
        if let failure { progress.error = self.fail(failure, effects: &effects) }
        progress.failure = failure
        progress.removedByteCount = size - self.log.size
        return progress
    }
}
