package import Core
package import Log
import Replication
import System

/// Under the partition's lock, the log only queues the changes of its files. The `LogWriter` of its disk stores them in a
/// `LogCommit`. Followers may read records before that, but no replica acknowledges a record that it has not stored.
extension Partition {
    /// The number of changes and of appended bytes that the writer has been told of.
    struct AnnouncedWrites {
        var changeCount = 0
        var byteCount = 0
        /// The later changes are lingering records with `acks=all`. Their write begins when a follower takes or acknowledges them, because
        /// they cannot be acknowledged earlier.
        var isPostponed = false

        static let postponedBytesMax = 32 << 10
    }

    /// Performs the queued changes, which survive kill -9 when this returns. Blocks on the disk.
    ///
    /// If it throws, the log rejects all further changes and the replica is stopped.
    package func settle() throws(LogError) {
        try self.failing { () throws(FileSystemError) in try self.changes.settle() }
        self.withState { $0.log.noteWritten(keeping: $0.log.kept) }
    }

    /// Begins to store the log as it is now. Blocks on the disk, and fails like `settle`.
    ///
    /// - Parameter mayJournal: whether small appends may wait for the journal in `finish`, instead of being flushed now.
    /// - Parameter callBytesMax: see `FileChanges.settle`.
    package func beginCommit(mayJournal: Bool, callBytesMax: Int = .max) throws(LogError) -> LogCommit {
        let commit = try self.withState { state throws(LogError) in
            // The commit takes all changes along, including its own.
            defer { state.announced = AnnouncedWrites(state.log) }
            return try state.log.prepareCommit(journalingAs: mayJournal ? self.id.topicID : nil)
        }
        guard let commit else { throw LogError(.unavailable, "the log is closed or has failed") }
        try self.failing { () throws(FileSystemError) in try commit.write(callBytesMax: callBytesMax) }
        return commit
    }

    /// Completes a commit, and the requests that have waited for it. Blocks on the disk, and fails like `settle`.
    ///
    /// - Returns: the memory of the written batches that the log keeps until `releaseWrittenBatches`, and a checkpoint to
    ///   perform.
    @discardableResult
    package func finish(
        _ commit: LogCommit, now: @autoclosure () -> Instant
    ) throws(LogError) -> (keptByteCount: Int, checkpoint: JournalCheckpoint?) {
        let checkpoint = try self.failing { () throws(FileSystemError) in try commit.finish() }
        let now = now()
        return self.change { state, effects in
            let start = state.log.storedLogStartOffset
            state.log.noteWritten(keeping: state.replica.isLeader ? .uncommitted : .latest)
            let end = state.log.completeCommit(commit)
            if let end { state.replica.written(upTo: end, now: now, effects: &effects) }
            if state.log.storedLogStartOffset > start { effects.lowWatermark = state.replica.lowWatermark }
            // Without followers in the ISR, the write and not the append wakes the first readers.
            if state.replica.leaderRole?.isr.count == 1 { effects.urgency = state.unwrittenUrgency }
            if end == state.log.logEndOffset { state.unwrittenUrgency = nil }
            return (state.log.keptByteCount, checkpoint)
        }
    }

    /// Releases the written batches that no follower waits for, and returns the memory of the others.
    func releaseCommittedBatches() -> Int {
        self.withState { state in
            state.log.releaseBatches(keepsLatest: false)
            return state.log.keptByteCount
        }
    }

    func releaseWrittenBatches() { self.withState { $0.log.noteWritten() } }

    /// Calls `body` on any thread when the log as it is now is stored, or with false when that has failed.
    package func afterWrite(_ body: @escaping @Sendable (_ isWritten: Bool) -> Void) {
        let (isStored, lane) = self.withState { ($0.log.isStored, $0.lane) }
        guard !isStored, let writer = self.writer else { return body(isStored) }
        writer.add(self, byteCount: 0, lane: lane, then: body)
    }

    private func failing<Result>(_ work: () throws(FileSystemError) -> Result) throws(LogError) -> Result {
        do {
            return try work()
        } catch {
            let failure = LogError(error)
            self.change { state, effects in
                state.log.fail()
                if !state.isRetired { _ = state.fail(failure, effects: &effects) }
            }
            throw failure
        }
    }
}

extension Partition.AnnouncedWrites {
    fileprivate init(_ log: PartitionLog) {
        self.init(changeCount: log.changes.count, byteCount: log.queuedByteCount)
    }
}

extension Partition.State {
    fileprivate var lane: WriteLane {
        guard self.log.configuration.isDurable else { return .shared }
        return self.log.needsOwnFlush ? .own : .journal
    }

    /// The size of the batches that were queued since the last call; nil if the writer has nothing to do yet.
    mutating func takeQueuedWrites() -> (byteCount: Int, lane: WriteLane)? {
        let queued = Partition.AnnouncedWrites(self.log)
        guard queued.changeCount > self.announced.changeCount else { return nil }
        let byteCount = queued.byteCount - self.announced.byteCount
        if self.announced.isPostponed, byteCount <= Partition.AnnouncedWrites.postponedBytesMax,
            self.replica.leaderRole?.isr.count ?? 0 > 1
        {
            return nil
        }
        self.announced = queued
        return (byteCount, self.lane)
    }

    /// Tells the log before an append whether its records will be read. Coordinators and the object store read without notice.
    mutating func prepareAppend(to partition: Partition, time: Timestamp) {
        if partition.isInternal || self.replica.isLeader && self.policy.log.storage != .local {
            self.cache.note(.consumer)
        }
        self.log.hasReaders = self.cache.appends(at: self.log.logEndOffset, now: time)
    }

    /// Must be called after an append, before the replica is told of the new records.
    mutating func noteUnwritten() {
        if self.log.changes.isDeferred, self.log.logEndOffset > self.replica.log.endOffset { self.replica.writeOwed() }
    }
}
