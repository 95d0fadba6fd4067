package import ApusCore
import FileSystem
import KafkaPrimitives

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
    package func perform(now: Timestamp) throws(LogError) -> CopyPiece {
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
                    producers: try log.producers.load(self.original.firstOffset, context: log.replayContext(now: now))))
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

    /// Whether a copy is flushed as far as this log, and lacks at most `bytesMax` bytes at the end of the active segment.
    package func isWithinReach(of copy: LogCopy.Position, bytesMax: Int) -> Bool {
        guard copy.truncations == self.truncations, copy.recoveryPoint >= self.recoveryPoint,
            let missing = copy.reached.flatMap({ self.endPosition.bytes(since: $0) })
        else { return false }
        return missing <= bytesMax
    }

    /// Whether the original's files and the copy's both have everything, and the copy is as durable.
    package func isReplaceable(by copy: LogCopy.Files) -> Bool {
        !self.isFailed && self.isWithinReach(of: copy.position, bytesMax: 0)
            && copy.position.endOffset == self.logEndOffset && copy.image.storeMark == self.storeMark
            && self.changes.isSettled
    }

    /// Continues the log in the files of a complete copy. The leader epochs, the producer state and the offsets stay as they
    /// are. No flush or truncation may be in progress.
    ///
    /// The old directory is renamed before any later append is written, so after `kill -9` the original has all written
    /// records as long as it has its name.
    ///
    /// - Returns: the old files. Reads that began earlier may still need them.
    package func replaceFiles(with copy: LogCopy.Files, renamingOldTo path: String) throws(LogError) -> ReleasedFiles {
        precondition(self.isReplaceable(by: copy), "the copy must have all records, and be as durable")
        self.noteWritten()
        try self.renameFolder(to: path)
        let (image, replaced) = (copy.image, self.currentFiles)
        var producers = image.producers
        (producers.table, producers.expected) = (self.producers.table, self.producers.expected)
        self.producers = producers
        self.folder = image.folder
        self.segments = image.segments.map { LogSegment($0) }
        self.deletions = image.deletions
        self.recoveryPoint = image.offsets.recoveryPoint
        self.compactedEnd = min(self.compactedEnd, self.active.baseOffset)
        self.lowered = image.lowered
        (self.copiedGapsEnd, self.areCopiedGapsChanged) = (image.gaps.copiedEnd, image.gaps.areChanged)
        self.listedTransactionIndexes = []
        (self.isFolderChanged, self.areEpochsChanged, self.isLatestEpochUnwritten) = (true, true, true)
        self.closedSegmentChanges += 1
        return replaced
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
