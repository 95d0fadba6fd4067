package import Core
import System

extension PartitionLog {
    /// How much of the log needs compaction.
    ///
    /// `max.compaction.lag.ms` counts only the timestamps in memory; see `prepareFirstBatchRead`.
    ///
    /// - Parameters:
    ///   - durableEnd: the recovery point in the checkpoint of the log directory. Recovery never reads records below
    ///     it.
    package func compactionNeed(
        lastStableOffset: Offset, durableEnd: Offset = Offset(.max), now: Timestamp
    ) -> CompactionNeed {
        var outlines: [SegmentOutline] = []
        outlines.reserveCapacity(self.segments.count)
        let hasLagMax = self.configuration.compactionLagMaxMilliseconds != .max
        var isFirstDirty = true
        for (index, segment) in self.segments.enumerated() {
            var outline = SegmentOutline(
                baseOffset: segment.baseOffset, endOffset: self.endOffset(ofSegment: index), size: segment.size,
                newestTime: segment.newestTime)
            // The oldest dirty record is usually in the first dirty segment. Checking others would cost a read each.
            if hasLagMax, isFirstDirty, index + 1 < self.segments.count, outline.endOffset > self.compactedEnd {
                outline.firstTimestamp = segment.firstTimestamp ?? Timestamp.none
                isFirstDirty = !outline.hasFirstTimestamp(before: now)
            }
            outlines.append(outline)
        }
        let durable = min(durableEnd, self.lowered?.recoveryPoint ?? durableEnd)
        return CompactionNeed(
            outlines,
            CompactionNeed.Limits(
                compactedEnd: self.compactedEnd, logStartOffset: self.logStartOffset,
                untouchableOffset: min(lastStableOffset, durable)),
            configuration: self.configuration, now: now)
    }

    /// Prepares a compaction; returns nil if nothing is dirty. Changes no file.
    ///
    /// Recovery never reads records below `durableEnd`, so it does not need to handle compacted segments.
    package func prepareCompaction(
        lastStableOffset: Offset, durableEnd: Offset, now: Timestamp
    ) -> CompactionTicket? {
        let need = self.compactionNeed(lastStableOffset: lastStableOffset, durableEnd: durableEnd, now: now)
        guard need.dirtyBytes > 0, self.isCompactable else { return nil }
        var segments: [ClosedSegment] = []
        for (index, segment) in self.segments.enumerated() where segment.baseOffset < need.endOffset {
            segments.append(ClosedSegment(segment, endOffset: self.endOffset(ofSegment: index)))
        }
        self.compactedGapsEnd = max(self.compactedGapsEnd, need.endOffset)
        return CompactionTicket(
            dirtyStart: need.dirtyStart, endOffset: need.endOffset, logEndOffset: self.logEndOffset,
            isOverdue: need.delayMilliseconds > 0, segments: segments,
            aborted: self.abortedTransactions(from: self.segments[0].baseOffset, to: need.endOffset),
            producers: self.producers.table.newestBatches, configuration: self.configuration, folder: self.folder,
            cache: self.cache, changes: self.closedSegmentChanges, spareHeadersEnd: self.spareHeadersEnd, now: now)
    }

    /// Whether the log may be compacted. A change of `cleanup.policy` also ends a running compaction. Other logs
    /// than local ones are compacted in the object store, whose old values need the tombstones until they are retrieved.
    package var isCompactable: Bool {
        !self.isFailed && !self.isBeingTruncated && !self.isCompactionPaused
            && self.configuration.cleanupPolicy.contains(.compact) && self.configuration.storage == .local
            && !self.hasRemoteRecords
    }

    /// Whether a compaction may go on: its segments are unchanged, and the log is still compacted.
    package func isCurrent(_ ticket: CompactionTicket) -> Bool {
        self.isCompactable && ticket.changes == self.closedSegmentChanges
    }

    /// Replaces segments by their compacted version. Returns false and does nothing if the compaction is not current.
    ///
    /// Once the changes are settled, the files are renamed, and `SegmentReplacement.synchronize` makes this durable.
    /// After a crash at any point, the log has either the old segments or the new one: the new files are first renamed
    /// to `.swap`, then the old ones to `.deleted`, then the new ones to their final names.
    package func replace(_ replacement: SegmentReplacement) throws(LogError) -> Bool {
        guard replacement.changes == self.closedSegmentChanges, self.isCompactable,
            let first = self.segments.firstIndex(where: { $0.log === replacement.sources.first })
        else { return false }
        let range = first..<first + replacement.sources.count
        precondition(
            range.upperBound < self.segments.count
                && zip(self.segments[range], replacement.sources).allSatisfy { $0.log === $1 },
            "only a compaction changes closed segments without counting it")
        try self.changing { () throws(LogError) in
            let segment = LogSegment(replacement.segment)
            let files = replacement.segment.files
            try self.rename(files, from: SegmentFileName.cleanedSuffix, to: SegmentFileName.swapSuffix)
            var retired: [FileSlot] = []
            for old in self.segments[range] { retired += try self.retire(old) }
            try self.rename(files, from: SegmentFileName.swapSuffix, to: "")
            let merged = Set(self.segments[range].dropFirst().map(\.baseOffset))
            self.segments.replaceSubrange(range, with: [segment])
            self.deletions.append(PendingDeletion(slots: retired, due: nil))
            // A pass replaces the segments in order, from the first one on.
            if replacement.segment.endOffset >= self.spareHeadersEnd { self.spareHeadersEnd = 0 }
            _ = try LogError.storage { () throws(FileSystemError) in
                try self.producers.removeSnapshots(folder: self.folder, self.fileSystem, through: self.changes) {
                    merged.contains($0)
                }
            }
        }
        return true
    }

    func rename(_ files: [FileSlot], from suffix: String, to newSuffix: String) throws(LogError) {
        try self.changeFiles { () throws(FileSystemError) in
            for slot in files {
                let path = slot.path
                precondition(path.hasSuffix(suffix))
                try slot.rename(to: path.dropLast(suffix.count) + newSuffix)
            }
        }
    }

    /// Completes a pass whose replacements are all durable, unless it is not current. See `compacted(to:)` for what survives
    /// a crash.
    ///
    /// - Returns: whether `CompactionOutcome.writeRanges` must follow, before the next truncation or flush.
    package func complete(_ pass: CompactionOutcome) -> Bool {
        guard self.isCurrent(pass.ticket) else { return false }
        self.compacted(to: pass.endOffset)
        guard !pass.ranges.isEmpty else { return false }
        self.isFolderChanged = true
        return true
    }

    /// Forgets the compacted ranges whose records were removed, because new segments may begin in them. Survives a power loss
    /// when this returns.
    func forgetRemovedRanges() throws(LogError) {
        let (first, end) = (self.segments[0].baseOffset, self.active.baseOffset)
        try self.changeFolder { folder, fileSystem in
            let ranges = try CompactedRange.read(folder: folder, fileSystem)
            let kept = ranges.filter { $0.baseOffset >= first && $0.endOffset <= end }
            if kept != ranges { try CompactedRange.write(kept, folder: folder, fileSystem, durable: true) }
        }
    }

    /// Records that everything below `offset` is compacted. Offsets outside of the log are ignored. Survives a clean
    /// shutdown in the checkpoint of the log directory. After a crash, the compaction is repeated.
    package func compacted(to offset: Offset) {
        // A checkpoint may be older than a truncation. The records that were appended since are not compacted.
        guard offset <= self.logEndOffset else { return }
        self.compactedEnd = min(offset, self.active.baseOffset, self.lowered?.recoveryPoint ?? offset)
    }
}

extension CompactionOutcome {
    /// Lists the compacted ranges, without the log's lock. The list survives `kill -9` when this returns. No record depends
    /// on the list, so an error does not fail the log.
    package func writeRanges() throws(LogError) {
        try CompactedRange.write(self.ranges, folder: self.ticket.folder, self.ticket.cache.fileSystem, durable: false)
    }
}
