package import Core
import System
import Wire

/// The next read from a log for its `LogCopy`. Created with the log's lock and performed without it.
package struct CopyTicket: Sendable {
    /// The bounds of the original log when the ticket was created.
    struct Original: Sendable {
        let configuration: LogConfiguration
        /// The base offset of the first segment, which may be below the log start offset.
        let firstOffset: Offset
        let logStartOffset: Offset
        let end: LogPosition
        let truncations: Int
        let storeMark: StoreMark?
    }

    enum Work: Sendable {
        /// Find out how much of the copy is valid.
        case compare(PartitionLog.Image, LogCopy.Position)
        /// Read the next batches; nil at the log end offset.
        case read(DeferredRead?)
    }

    let original: Original
    let work: Work
    let changes: FileChanges

    /// Settles the changes of the original, and reads its files. May block on the disk.
    ///
    /// The result, or the error, counts only if `PartitionLog.isCurrent` returns true for the ticket afterwards.
    package func perform() throws(LogError) -> CopyPiece {
        switch self.work {
        case .compare(let image, let copy):
            let log = try PartitionLog.settled(image)
            let start = max(copy.firstOffset, self.original.firstOffset)
            let end = copy.epochs.commonEnd(with: log.epochs, upTo: min(copy.endOffset, log.logEndOffset))
            let isUsable =
                start < end && copy.logStartOffset <= log.logStartOffset && copy.firstOffset <= log.localStartOffset
            return CopyPiece(
                original: self.original,
                content: .comparison(
                    common: isUsable ? (start..<end, try log.byteCount(of: start..<end)) : nil,
                    producers: try log.producers.load(self.original.firstOffset, context: log.replayContext)))
        case .read(let read):
            try self.changes.settleLog()
            let found = try read?.perform()
            return CopyPiece(
                original: self.original,
                content: .batches(
                    try found?.region?.contents() ?? ByteSlice([]),
                    segmentBaseOffset: (found?.position ?? self.original.end).segmentBaseOffset))
        }
    }
}

/// What a `CopyTicket` has read.
package struct CopyPiece: Sendable {
    enum Content: Sendable {
        /// The offsets for which both logs have the same leader epochs, with their size in the original, and the producer
        /// state before the original's first segment.
        case comparison(common: (offsets: Range<Offset>, byteCount: Int64)?, producers: ProducerStateTable?)
        /// The last batch may be incomplete. Empty if the original has no more batches.
        case batches(ByteSlice, segmentBaseOffset: Offset)
    }

    let original: CopyTicket.Original
    let content: Content
}

extension PartitionLog {
    /// Prepares the next read for a copy, and pauses compaction until `resumeCompaction`. Uses no file.
    ///
    /// - Returns: nil during a truncation.
    /// - Throws: `unavailable` if the log has failed or is closed.
    package func prepareCopy(after copy: LogCopy.Position, bytesMax: Int) throws(LogError) -> CopyTicket? {
        if self.isFailed { throw LogError(.unavailable, "an earlier operation on \(self.folder) failed") }
        guard !self.isBeingTruncated else { return nil }
        if !self.isCompactionPaused { self.closedSegmentChanges += 1 }
        self.isCompactionPaused = true
        let original = CopyTicket.Original(
            configuration: self.configuration, firstOffset: self.segments[0].baseOffset,
            logStartOffset: self.logStartOffset, end: self.endPosition, truncations: self.truncations,
            storeMark: self.storeMark)
        guard copy.truncations == self.truncations, copy.endOffset >= original.firstOffset else {
            return CopyTicket(original: original, work: .compare(self.image, copy), changes: self.changes)
        }
        return CopyTicket(
            original: original, work: .read(self.planStoredRead(from: copy.endOffset, maxBytes: bytesMax)),
            changes: self.changes)
    }

    /// Whether the files that a ticket reads were neither truncated nor deleted since it was created.
    package func isCurrent(_ ticket: CopyTicket) -> Bool {
        !self.isBeingTruncated && self.truncations == ticket.original.truncations
            && self.segments[0].baseOffset == ticket.original.firstOffset
    }

    /// Allows compaction again, after a copy was given up or has replaced the files.
    package func resumeCompaction() { self.isCompactionPaused = false }

    /// Begins or ends keeping the latest appends in memory for `replaceFiles`. Only a log with deferred changes keeps any.
    package func keepLatestAppends(_ isKept: Bool) {
        self.latestAppends = isKept ? LatestAppends(truncations: self.truncations) : nil
    }

    /// Gives a copy the batches that it lacks, and continues the log in its files. The leader epochs, the producer state and
    /// the offsets stay as they are. No flush or truncation may be in progress.
    ///
    /// The old directory is renamed after those batches are written to the copy, and before any later append is written. So
    /// after a crash, the original has all stored records if it has its name, and otherwise the copy has them.
    ///
    /// - Returns: the old files, which earlier reads may still need; nil, without a change, if the copy is too far behind.
    package func replaceFiles(
        with files: LogCopy.Files, renamingOldTo path: String, now: Timestamp
    ) throws(LogError) -> ReleasedFiles? {
        guard !self.isFailed, files.truncations == self.truncations, files.image.storeMark == self.storeMark,
            files.image.offsets.recoveryPoint >= self.recoveryPoint,
            let missing = self.latestBatches(from: files.image.offsets.end)
        else { return nil }
        let copy = PartitionLog(files.image, changes: self.changes)
        // In one call, so that a damaged batch is found before a write is queued.
        if !missing.isEmpty { _ = try copy.appendAsFollower(missing, now: now) }
        precondition(copy.logEndOffset == self.logEndOffset, "the copy must have all records")
        if self.configuration.isDurable {
            copy.configuration = self.configuration
            copy.logStartOffset = self.logStartOffset
            try copy.queueFlushOfDebt()
        }
        try self.renameFolder(to: path)
        if self.configuration.isDurable {
            try self.changeFolder { folder, fileSystem in
                try fileSystem.synchronizeDirectory(FileSystemPort.parent(of: folder))
            }
        }
        let replaced = self.currentFiles
        self.takeFiles(of: copy)
        self.journal = files.image.journal
        return replaced
    }

    /// The batches from `offset` on; nil if they are not in memory.
    private func latestBatches(from offset: Offset) -> ByteSlice? {
        guard offset != self.logEndOffset else { return ByteSlice.empty }
        guard let latest = self.latestAppends, latest.truncations == self.truncations else { return nil }
        return latest.batches(from: offset)
    }

    private func takeFiles(of copy: PartitionLog) {
        var producers = copy.producers
        (producers.table, producers.expected) = (self.producers.table, self.producers.expected)
        producers.expiry = self.producers.expiry
        self.producers = producers
        self.folder = copy.folder
        self.segments = copy.segments
        // The original gets these batches first, so their second write does not hold back `writtenEnd`.
        for batches in copy.unwritten {
            self.unwritten.append(
                UnwrittenBatches(
                    segment: batches.segment, byteCount: batches.byteCount, startOffset: self.logEndOffset,
                    changeNumber: batches.changeNumber))
        }
        self.queuedByteCount += copy.queuedByteCount
        self.deletions = copy.deletions
        self.recoveryPoint = copy.recoveryPoint
        self.compactedEnd = min(self.compactedEnd, self.active.baseOffset)
        self.lowered = copy.lowered
        (self.copiedGapsEnd, self.areCopiedGapsChanged) = (copy.copiedGapsEnd, copy.areCopiedGapsChanged)
        self.listedTransactionIndexes = []
        (self.isFolderChanged, self.areEpochsChanged, self.isLatestEpochUnwritten) = (true, true, true)
        self.closedSegmentChanges += 1
    }

    /// The size of the batches with these offsets. May block on the disk.
    func byteCount(of offsets: Range<Offset>) throws(LogError) -> Int64 {
        try self.byteCount(below: offsets.upperBound) - self.byteCount(below: offsets.lowerBound)
    }

    private func byteCount(below offset: Offset) throws(LogError) -> Int64 {
        guard let index = self.segmentIndex(for: offset) else { return 0 }
        let segment = self.segments[index]
        let position = try segment.batch(atOrAfter: offset)?.position ?? segment.size
        return self.segments[..<index].reduce(Int64(position)) { $0 + Int64($1.size) }
    }
}

extension LeaderEpochCache {
    /// The offset up to which two logs have the same records according to their leader epochs, at most `limit`.
    func commonEnd(with other: LeaderEpochCache, upTo limit: Offset) -> Offset {
        let others = Set(other.entries.map(\.epoch))
        guard let epoch = self.entries.last(where: { others.contains($0.epoch) })?.epoch else {
            // Records of the old formats have no epoch.
            return min(limit, self.entries.first?.startOffset ?? limit, other.entries.first?.startOffset ?? limit)
        }
        return min(
            limit, self.end(of: epoch, logEndOffset: limit).endOffset,
            other.end(of: epoch, logEndOffset: limit).endOffset)
    }
}
