package import Core
import System
import Wire

/// Deleted files whose delay has passed.
package struct RemovableFiles: Sendable {
    let deletions: [PartitionLog.PendingDeletion]
    let fileSystem: FileSystemPort
    let changes: FileChanges

    /// Deletes and closes the files. Responses that are being sent from them are not affected. Call it on an I/O thread
    /// without the log's lock. After a crash, remaining files are deleted when the log is opened.
    package func perform() throws(LogError) {
        // A late read or flush may have opened a file again, and the cache would keep its disk space in use.
        defer { for slot in self.deletions.flatMap(\.slots) { slot.discard() } }
        // Until its rename is performed, a slot has the path that a compacted segment is about to get.
        try self.changes.settleLog()
        try LogError.storage { () throws(FileSystemError) in
            for deletion in self.deletions where !deletion.keepsFiles {
                for slot in deletion.slots { try self.fileSystem.removeIfPresent(slot.path) }
            }
        }
    }
}

extension PartitionLog {
    /// How many of the oldest segments can be deleted because of the log start offset, their size or their age.
    /// Segments with records at or above `highWatermark` are never deleted, and the active segment only if it has
    /// records.
    ///
    /// Size and age apply only with `cleanup.policy=delete`. Call `deleteSegments` to delete the segments.
    package func expiredSegmentCount(now: Timestamp, highWatermark: Offset) -> Int {
        var count = self.segmentCountBelowStart(highWatermark: highWatermark)
        func extend(while isExpired: (LogSegment) -> Bool) {
            while count < self.segments.count {
                let segment = self.segments[count]
                let isLast = count + 1 == self.segments.count
                guard isExpired(segment), self.endOffset(ofSegment: count) <= highWatermark, !isLast || segment.size > 0
                else { return }
                count += 1
            }
        }
        guard self.configuration.cleanupPolicy.contains(.delete) else { return count }
        if self.logStartOffset == self.logEndOffset { extend { _ in true } }
        if self.configuration.retentionBytes >= 0 {
            var excess = self.segments[count...].reduce(0) { $0 + Int64($1.size) } - self.configuration.retentionBytes
            extend { segment in
                guard excess >= Int64(segment.size) else { return false }
                excess -= Int64(segment.size)
                return true
            }
        }
        extend { segment in
            SegmentAge(maxTimestamp: segment.maxTimestamp.timestamp, lastWrite: segment.modified)
                .isPast(retention: self.configuration.retentionMilliseconds, at: now)
        }
        return count
    }

    /// How many of the oldest segments are completely below the log start offset and below `highWatermark`.
    package func segmentCountBelowStart(highWatermark: Offset) -> Int {
        let limit = min(self.logStartOffset, highWatermark)
        var count = 0
        while count + 1 < self.segments.count, self.segments[count + 1].baseOffset <= limit { count += 1 }
        return count
    }

    /// Removes the `count` oldest segments from the log, and advances the log start offset unless the object store
    /// has their records. Creates an empty segment first if no other is left.
    ///
    /// When it returns, the files are renamed so that the log ignores them when it is opened. A power loss may restore
    /// the segments, but the log start offset in the checkpoint prevents reading them. `takeRemovableFiles` returns the
    /// files to delete.
    ///
    /// - Returns: the number of removed segments. If a tiered log removes fewer, flush it and try again later.
    @discardableResult
    package func deleteSegments(_ count: Int, now: Timestamp) throws(LogError) -> Int {
        precondition(count >= 0 && count <= self.segments.count)
        guard count > 0 else { return 0 }
        // With a mark, the deleted records would seem to be in the store after a crash.
        if self.configuration.storage == .local { try self.setStoreMark(nil) }
        return try self.changing { () throws(LogError) in
            if count == self.segments.count { try self.roll(at: self.logEndOffset, now: now) }
            let count = try self.keepProducers(ofOldest: count)
            guard count > 0 else { return 0 }
            self.closedSegmentChanges += 1
            let start = self.segments[count].baseOffset
            if start > self.logStartOffset, self.configuration.storage == .local {
                self.logStartOffset = start
                self.producers.table.logStartAdvanced(to: start)
                if self.epochs.truncate(before: start) { try self.writeEpochs() }
            }
            try self.removeSpareSnapshot()
            var removed: [FileSlot] = []
            for segment in self.segments[..<count] { removed += try self.retire(segment) }
            self.segments.removeFirst(count)
            _ = try LogError.storage { () throws(FileSystemError) in
                try self.producers.removeSnapshots(folder: self.folder, self.fileSystem, through: self.changes) {
                    $0 < start
                }
            }
            self.deletions.append(PendingDeletion(slots: removed, due: nil))
            self.recoveryPoint = max(self.recoveryPoint, min(start, self.logEndOffset))
            try self.writeSpareSnapshot()
            return count
        }
    }

    /// The deleted files whose `file.delete.delay.ms` has passed. The delay begins with the first call after the
    /// deletion.
    ///
    /// - Parameter atOnce: ends all delays.
    package func takeRemovableFiles(now: Instant, atOnce: Bool = false) -> RemovableFiles? {
        var removable: [PendingDeletion] = []
        for index in self.deletions.indices {
            let due = atOnce ? now : self.deletions[index].due ?? now + self.configuration.fileDeleteDelay
            self.deletions[index].due = due
            if due <= now { removable.append(self.deletions[index]) }
        }
        self.deletions.removeAll { ($0.due ?? .distantFuture) <= now }
        return removable.isEmpty
            ? nil : RemovableFiles(deletions: removable, fileSystem: self.fileSystem, changes: self.changes)
    }

    /// Whether there are deleted files whose delay has not passed.
    package var hasPendingDeletions: Bool { !self.deletions.isEmpty }

    /// Rolls the active segment if it has records and `segment.ms` has passed, even without an append. Returns whether
    /// it did; flush the log then. Durability is the same as for an append that rolls a segment.
    package func rollIfAged(now: Timestamp) throws(LogError) -> Bool {
        guard self.active.isAged(now: now, configuration: self.configuration) else { return false }
        try self.changing { () throws(LogError) in try self.roll(at: self.logEndOffset, now: now) }
        return true
    }
}
