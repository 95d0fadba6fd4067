import Core
import System

/// Determines which gaps between offsets are expected; see `CompactionGaps`.
extension LogOpener {
    /// Reads which gaps are recorded. Call it when the segments are loaded and before their indexes are rebuilt.
    mutating func readGaps(_ sizes: [String: Int64], lowered: LoweredRecoveryPoint?) throws(LogError) {
        let (folder, fileSystem) = (self.folder, self.fileSystem)
        let (copied, compacted) = try LogError.storage { () throws(FileSystemError) in
            (
                try CompactionGaps.copied.read(folder: folder, fileSystem),
                try CompactionGaps.compacted.read(folder: folder, fileSystem)
            )
        }
        self.copiedGapsEnd = copied.end
        self.compactedGapsEnd = compacted.end
        // What was appended after a truncation is not compacted. A damaged file proves nothing.
        if let lowered, lowered.ceiling.rawValue < .max {
            self.compactedGapsEnd = min(compacted.end, lowered.recoveryPoint)
        }
        // A compaction has recorded what remains of the copied headers below its end.
        self.spareHeadersEnd = max(
            compacted.spareHeadersEnd, copied.spareHeadersEnd > compacted.end ? copied.spareHeadersEnd : 0)
        guard self.origin.mayHaveGaps else { return }
        self.areGapsRecorded = sizes[CompactionGaps.markName] != nil
        guard self.areGapsRecorded, self.hasPreallocatedIndex(sizes) else { return }
        // Recovery is about to replace that index, so the mark must go for good first.
        self.areGapsRecorded = false
        try self.remove([CompactionGaps.markName], cause: "Kafka has written to the log since")
        try LogError.storage { () throws(FileSystemError) in try fileSystem.synchronizeDirectory(folder) }
    }

    /// Hands the gaps to the opened log.
    func passGaps(to log: PartitionLog) throws(LogError) {
        log.compactedGapsEnd = self.compactedGapsEnd
        log.copiedGapsEnd = self.copiedGapsEnd
        log.spareHeadersEnd = self.spareHeadersEnd
        try log.forgetRemovedGaps()
    }

    /// Whether the active segment has an index that is filled with zeros up to `segment.index.bytes`. Only a running Kafka
    /// has those.
    private func hasPreallocatedIndex(_ sizes: [String: Int64]) -> Bool {
        guard let last = self.segments.last else { return false }
        let limits = [self.origin.configuration.segmentIndexBytes, LogConfiguration().segmentIndexBytes]
        func isPreallocated(_ kind: SegmentFileName.Kind, entrySize: Int, count: Int) -> Bool {
            guard let size = sizes[SegmentFileName.name(last.baseOffset, kind)] else { return false }
            return Int64(count * entrySize) < size && limits.contains { Int64($0 - $0 % entrySize) == size }
        }
        return isPreallocated(.offsetIndex, entrySize: OffsetIndexEntry.size, count: last.offsetIndex.count)
            || isPreallocated(.timeIndex, entrySize: TimeIndexEntry.size, count: last.timeIndex.count)
    }

    /// Takes over a log whose gaps are not recorded: records those that it may have, durably, and then creates the mark.
    ///
    /// The mark survives `kill -9` when this returns, and a power loss if any file that is created later does.
    mutating func recordGaps(endOffset: Offset) throws(LogError) {
        guard !self.areGapsRecorded else { return }
        let (folder, fileSystem) = (self.folder, self.fileSystem)
        let isCompacted = self.hasMetGap || self.origin.configuration.cleanupPolicy.contains(.compact)
        if isCompacted, let last = self.segments.last, endOffset > 0 {
            let spare = min(self.spareHeadersEnd, endOffset)
            let compacted = CompactionGaps.Extent(end: last.baseOffset, spareHeadersEnd: spare)
            let copied = CompactionGaps.Extent(end: endOffset, spareHeadersEnd: spare)
            try LogError.storage { () throws(FileSystemError) in
                try CompactionGaps.compacted.write(compacted, folder: folder, fileSystem, durable: true)
                try CompactionGaps.copied.write(copied, folder: folder, fileSystem, durable: true)
            }
            self.copiedGapsEnd = endOffset
        }
        _ = try LogError.storage { () throws(FileSystemError) in
            try fileSystem.open("\(folder)/\(CompactionGaps.markName)", .createIfAbsent)
        }
    }
}
