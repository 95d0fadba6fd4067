package import Core
import System

extension PartitionLog {
    /// Removes all records from `offset` on, including the whole batch that contains it. Returns false if the log ends
    /// before it. Afterwards the log ends at `offset` or at the start of that batch.
    ///
    /// Also removes leader epochs that begin at the log end offset. A leader that was replaced before it appended
    /// anything has such an epoch. The new leader does not know it, so the two logs would diverge forever.
    ///
    /// The removal survives a power loss when this returns, so the call blocks on the disk: otherwise the removed
    /// records could reappear in place of newer ones. `prepareTruncation` does the same without the log's lock.
    package func truncate(to offset: Offset) throws(LogError) -> Bool {
        precondition(offset >= 0)
        guard offset < self.logEndOffset else {
            try self.changing { () throws(LogError) in
                if self.epochs.truncate(to: self.logEndOffset) { try self.writeEpochs() }
            }
            return false
        }
        guard offset >= self.segments[0].baseOffset else {
            // The log start offset must not rise, or a later leader would delete records from the object store.
            try self.truncateFully(startingAt: min(offset, self.logStartOffset))
            return true
        }
        try self.segments.last { $0.baseOffset <= offset }?.checkChangeable()
        try self.changingAtOnce { () throws(LogError) in
            self.truncations += 1
            // From the end, so that a crash leaves a prefix of the log.
            var removed: [FileSlot] = []
            while self.segments.count > 1, self.active.baseOffset > offset {
                removed += try self.retire(self.segments.removeLast())
            }
            if !removed.isEmpty {
                self.closedSegmentChanges += 1
                self.deletions.append(PendingDeletion(slots: removed, due: nil))
                try LogError.storage { () throws(FileSystemError) in
                    try self.active.reopen()
                    try self.fileSystem.synchronizeDirectory(self.folder)
                }
            }
            self.logEndOffset = try self.active.truncate(to: offset)
            try LogError.storage { () throws(FileSystemError) in
                try self.active.log.file().synchronize()
                // If they came back, an abort would hide later transactions, and a timestamp would delay retention.
                try self.active.synchronizeIndexes()
                try self.active.removeEmptyTransactionIndex()
            }
            try self.truncated()
        }
        return true
    }

    /// Lets the log end with its last batch, after a truncation into a gap that compaction has left. Otherwise a consumer
    /// would not reach the end before the next write. A log without batches ends where its first segment begins. A gap that
    /// begins below the log start offset stays. Removes no record, and is as durable as `truncate`.
    func removeFinalGap() throws(LogError) {
        let last = self.segments.last { $0.size > 0 } ?? self.segments[0]
        let end: Offset
        do throws(LogError) {
            end = try last.endOffset()
        } catch {
            // Damage must not fail a truncation that is done. A later read of the segment reports it.
            guard error.code == .corruptBatch else { throw error }
            return
        }
        // Ending with a batch below the log start would erase all epochs, so the log could diverge unnoticed.
        guard last.size > 0 ? end > self.logStartOffset : end >= self.logStartOffset else { return }
        if end < self.logEndOffset { _ = try self.truncate(to: end) }
    }

    /// Retires the segments, the newest first. They stay in `segments` until the caller has begun a new one.
    func retireAllSegments() throws(LogError) {
        self.truncations += 1
        self.closedSegmentChanges += 1
        self.emptiedEpoch = nil
        try self.removeSpareSnapshot()
        var removed: [FileSlot] = []
        for segment in self.segments.reversed() { removed += try self.retire(segment) }
        self.deletions.append(PendingDeletion(slots: removed, due: nil))
    }

    /// Removes all records and leader epochs, and starts at `offset`. A follower does this if it is too far behind, and the
    /// metadata log when a snapshot replaces it.
    ///
    /// The old segments and epochs are deleted durably and the new segment exists when this returns. The call blocks on the
    /// disk.
    package func truncateFully(startingAt offset: Offset, now: Timestamp = .none) throws(LogError) {
        precondition(offset >= 0)
        try self.changingAtOnce { () throws(LogError) in
            let hadEpochs = self.epochs.latest != nil || self.emptiedEpoch != nil
            try self.retireAllSegments()
            // After a crash, the new log must not find the producers of the old one.
            try self.removeProducerSnapshots { _ in true }
            // Nor its last epoch, which would seem to last until the new start, and hide a lower one of the next records.
            if hadEpochs {
                self.epochs.removeAll()
                try self.writeEpochs()
            }
            try self.beginSegment(at: offset, now: now)
            self.segments.removeFirst(self.segments.count - 1)
            try LogError.storage { () throws(FileSystemError) in
                try self.fileSystem.synchronizeDirectory(self.folder)
            }
            self.logStartOffset = offset
            self.logEndOffset = offset
            try self.truncated()
        }
    }

    /// Updates all states after the log end offset has changed.
    func truncated() throws(LogError) {
        try self.lowerRecoveryPoint()
        try self.forgetRemovedGaps()
        try self.forgetRemovedRanges()
        self.logStartOffset = min(self.logStartOffset, self.logEndOffset)
        try self.lowerStartFile()
        self.compactedEnd = min(self.compactedEnd, self.active.baseOffset)
        self.unflushedRecords = min(self.unflushedRecords, self.logEndOffset - self.recoveryPoint)
        if self.epochs.truncate(to: self.logEndOffset) { try self.writeEpochs() }
        try self.rebuildProducers()
    }

    /// Advances the log start offset after records were deleted by DeleteRecords or by retention. Returns false if it
    /// is already there. `deleteSegments` removes the segments below it.
    ///
    /// Only changes the epoch file, in the page cache. The new offset survives a crash after the next commit of a
    /// durable log, or after the checkpoint of log start offsets was written. Throws `offsetOutOfRange` beyond the log end offset.
    package func advanceLogStart(to offset: Offset) throws(LogError) -> Bool {
        guard offset <= self.logEndOffset else {
            throw LogError(
                .offsetOutOfRange, "log start offset \(offset) is beyond log end offset \(self.logEndOffset)")
        }
        guard offset > self.logStartOffset else { return false }
        return try self.changing { () throws(LogError) in
            try self.noteBinnedStart()
            self.logStartOffset = offset
            self.producers.table.logStartAdvanced(to: offset)
            if self.epochs.truncate(before: offset) { try self.writeEpochs() }
            return true
        }
    }

    /// Renames the files of a segment so that they are not part of the log. Returns them for deletion.
    func retire(_ segment: LogSegment) throws(LogError) -> [FileSlot] {
        self.isFolderChanged = true
        let isKept = try LogError.storage { () throws(FileSystemError) in try self.moveToTail(segment) }
        if isKept { self.deletions.append(PendingDeletion(slots: [segment.log], due: nil, keepsFiles: true)) }
        let retired = segment.slots.filter { !isKept || $0 !== segment.log }
        try self.changeFolder { _, fileSystem in
            for slot in retired {
                let path = slot.path + SegmentFileName.deletedSuffix
                if try fileSystem.attributes(slot.path) != nil {
                    try slot.rename(to: path)
                } else {
                    // A later segment may create a file with the old name, which the deletion must not remove.
                    slot.moved(to: path)
                }
                slot.close()
            }
        }
        return retired
    }
}
