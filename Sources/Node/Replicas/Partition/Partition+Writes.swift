package import ApusCore
import FileSystem
package import LogStorage
import Replication

/// Under the partition's lock, the log only queues the changes of its files. The `LogWriter` of its disk performs them.
/// Followers may read records before that, but no replica acknowledges a record that it has not written.
extension Partition {
    /// The number of changes and of appended bytes that the writer has been told of.
    struct AnnouncedWrites {
        var changeCount = 0
        var byteCount = 0
        /// The later changes are lingering records with `acks=all`. Their write begins when a follower fetches them, because
        /// they cannot be acknowledged earlier.
        var isPostponed = false

        static let postponedBytesMax = 32 << 10
    }

    /// Performs the queued changes, which survive kill -9 when this returns. Blocks on the disk.
    ///
    /// If it throws, the log rejects all further changes and the replica is stopped.
    package func settle() throws(LogError) {
        try self.performChanges()
        self.withState { $0.log.noteWritten() }
    }

    /// Like `settle`, and completes the requests that have waited for the write.
    ///
    /// - Returns: whether the log still holds batches, so that `releaseWrittenBatches` must be called later.
    @discardableResult
    package func write(now: @autoclosure () -> Instant) throws(LogError) -> Bool {
        try self.performChanges()
        let now = now()
        return self.change { state, effects in
            state.log.noteWritten(keepsLatest: true)
            state.replica.written(upTo: state.log.writtenEnd, now: now, effects: &effects)
            // Without followers in the ISR, the write and not the append wakes the first readers.
            if state.replica.leaderRole?.isr.count == 1 { effects.urgency = state.unwrittenUrgency }
            if state.log.writtenEnd == state.log.logEndOffset { state.unwrittenUrgency = nil }
            return state.log.holdsBatches
        }
    }

    func releaseWrittenBatches() { self.withState { $0.log.noteWritten() } }

    /// Calls `body` on any thread when the changes so far are performed, or with false when one of them has failed.
    package func afterWrite(_ body: @escaping @Sendable (_ isWritten: Bool) -> Void) {
        // Read once, because another thread may queue a change at any time.
        let isSettled = self.changes.isSettled
        guard !isSettled, let writer = self.writer else { return body(isSettled) }
        writer.add(self, byteCount: 0, then: body)
    }

    private func performChanges() throws(LogError) {
        do {
            try self.changes.settle()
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

extension Partition.State {
    /// The size of the batches that were queued since the last call; nil if the writer has nothing to do yet.
    mutating func takeQueuedWrites() -> Int? {
        let queued = Partition.AnnouncedWrites(changeCount: self.log.changes.count, byteCount: self.log.queuedByteCount)
        guard queued.changeCount > self.announced.changeCount else { return nil }
        let byteCount = queued.byteCount - self.announced.byteCount
        if self.announced.isPostponed, byteCount <= Partition.AnnouncedWrites.postponedBytesMax,
            self.replica.leaderRole?.isr.count ?? 0 > 1
        {
            return nil
        }
        self.announced = queued
        return byteCount
    }

    /// Must be called after an append, before the replica is told of the new records.
    mutating func noteUnwritten() {
        if self.log.writtenEnd < self.log.logEndOffset { self.replica.writeOwed() }
    }
}
