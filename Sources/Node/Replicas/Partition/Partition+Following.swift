import ApusCore
import KafkaPrimitives
import LogStorage
import Replication

/// The state of a follower after an append or a truncation.
struct FollowerProgress: Sendable {
    var error: ErrorCode = .noError
    var log: LogBounds
    var latestEpoch: LeaderEpoch?
    var highWatermark: Offset
    /// A segment was rolled and must be flushed soon.
    var mustFlush = false
    /// As in `AppendReply`.
    var mustWriteOut = false
    var cachedByteCount = 0
    /// `flush.messages` requires a flush before the next fetch acknowledges the records.
    var isFlushOwed = false
}

/// The leader's response for one partition.
struct FetchedRecords {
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
    /// When this returns without an error, the records are in the page cache and survive kill -9 of this process. The
    /// next fetch acknowledges them. If `isFlushOwed` is true, the log must be flushed before that fetch.
    func append(_ data: FetchedRecords, time: Timestamp) -> FollowerProgress {
        self.change { state, effects in
            let refusal = state.replica.replicationAdmission(leaderEpoch: data.leaderEpoch, at: data.fetchOffset)
            var mustFlush = false
            var cached = (mustWriteOut: false, count: 0)
            var error = refusal
            if refusal == .noError {
                do throws(LogError) {
                    if !data.records.isEmpty {
                        mustFlush = try state.log.appendAsFollower(
                            data.records, leaderEpoch: data.leaderEpoch, now: time
                        ).rolled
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
    func truncate(
        _ truncation: FollowerTruncation, endOffset: Offset, leaderEpoch: LeaderEpoch
    ) -> FollowerProgress {
        self.change { state, effects in
            state.truncate(truncation, endOffset: endOffset, leaderEpoch: leaderEpoch, effects: &effects)
        }
    }

    /// Truncates the log to the point where it diverges from the leader's, based on the leader's response.
    ///
    /// Does nothing if the log end offset is not `endOffset` any more, because another fetcher has changed the log since
    /// the decision. The next fetch detects the divergence again.
    func truncate(
        divergingAt leaderEnd: EpochEndOffset, endOffset: Offset, leaderEpoch: LeaderEpoch
    ) -> FollowerProgress {
        self.change { state, effects in
            let local = state.epochEnd(of: leaderEnd.leaderEpoch)
            let truncation = FollowerFetchState.truncation(
                leaderEnd: leaderEnd, localEnd: local.flatMap { $0.endOffset >= 0 ? $0 : nil }, log: state.bounds)
            return state.truncate(truncation, endOffset: endOffset, leaderEpoch: leaderEpoch, effects: &effects)
        }
    }
}

extension Partition.State {
    var progress: FollowerProgress {
        FollowerProgress(
            log: self.bounds, latestEpoch: self.log.epochs.latest, highWatermark: self.replica.highWatermark,
            isFlushOwed: self.replica.dueFlush != nil)
    }

    mutating func truncate(
        _ truncation: FollowerTruncation, endOffset: Offset, leaderEpoch: LeaderEpoch, effects: inout ReplicaEffects
    ) -> FollowerProgress {
        guard self.log.logEndOffset == endOffset else { return self.progress }
        var error = self.replica.refusal(currentLeaderEpoch: leaderEpoch, leaderOnly: false)
        if error == .noError, self.replica.isLeader { error = .notLeaderOrFollower }
        if error == .noError {
            do throws(LogError) {
                switch truncation {
                case .none: break
                case .truncate(let offset): _ = try self.log.truncate(to: offset)
                case .restart(let offset): try self.log.truncateFully(startingAt: offset)
                }
                self.replica.truncated(to: self.bounds, effects: &effects)
            } catch let failure {
                error = self.fail(failure, effects: &effects)
            }
        }
        var progress = self.progress
        progress.error = error
        return progress
    }
}
