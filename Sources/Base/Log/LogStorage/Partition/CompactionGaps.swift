import Core
import System
import Wire

/// Records up to which offset compaction has left gaps between batches.
///
/// After a crash, a gap in the part of a log that was not flushed can also mean that the disk stored a batch at the wrong
/// position or lost the end of a segment, so that records are missing. Two small files in the partition directory, which
/// Kafka ignores, tell the two apart.
///
/// Format: like the checkpoints, with a line `end` and an optional line `spareHeadersEnd`.
enum CompactionGaps: String, CaseIterable {
    /// The gaps that the compaction of this log has left, also between segments. Only compactions, the opening of the
    /// log and retrievals, during which there is no compaction, write the file.
    case compacted = "compacted-gaps"
    /// The gaps that a follower has copied from the leader, or that Kafka has left. Only the log itself writes the file.
    case copied = "copied-gaps"

    /// The contents of a file.
    struct Extent: Hashable {
        /// Batches up to this offset may follow a gap.
        var end: Offset
        /// `SpareHeaders` are below this offset.
        var spareHeadersEnd: Offset
    }

    /// A file that says that the two files are complete. Kafka records no gaps, so without this file any gap is
    /// expected. It is empty until the log has a `ListedTransactionIndex`.
    static let markName = "gaps-recorded"

    private static let bytesMax = 4096

    /// Reads the file. Without it there are no gaps. With a damaged file, every batch may follow one.
    func read(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) -> Extent {
        guard let bytes = try fileSystem.contents(of: "\(folder)/\(self.rawValue)", maxBytes: Self.bytesMax) else {
            return Extent(end: -1, spareHeadersEnd: 0)
        }
        let numbers = (CheckpointText.decode(bytes) ?? []).map { $0.count == 1 ? Int64($0[0]) : nil }
        guard let first = numbers.first, let end = first, end < .max else {
            return Extent(end: Offset(.max), spareHeadersEnd: Offset(.max))
        }
        let spare = numbers.count > 1 ? numbers[1] : nil
        return Extent(end: Offset(end), spareHeadersEnd: Offset(spare ?? (self == .copied ? end + 1 : end)))
    }

    /// Replaces the file. It survives `kill -9` when this returns, and a power loss with `durable`.
    func write(_ extent: Extent, folder: String, _ fileSystem: FileSystemPort, durable: Bool) throws(FileSystemError) {
        try fileSystem.replaceContents(
            of: "\(folder)/\(self.rawValue)",
            with: CheckpointText.encode(["\(extent.end)", "\(extent.spareHeadersEnd)"]), durable: durable)
    }
}

extension CompactionTicket {
    /// Records the gaps that the compaction will leave. Survives a power loss when this returns.
    func noteGaps() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            let (gaps, fileSystem) = (CompactionGaps.compacted, self.cache.fileSystem)
            let stored = try gaps.read(folder: self.folder, fileSystem)
            // Nothing beyond the log end offset is compacted, whatever a damaged file says.
            let extent = CompactionGaps.Extent(
                end: max(min(stored.end, self.logEndOffset), self.endOffset), spareHeadersEnd: self.spareHeadersEnd)
            if extent != stored { try gaps.write(extent, folder: self.folder, fileSystem, durable: true) }
        }
    }
}

extension PartitionLog {
    /// Records the gaps and empty batches that are about to be copied. Survives `kill -9` when this returns, and a power
    /// loss after the next flush, like the batches.
    func noteCopiedGaps(_ extent: CompactionGaps.Extent) throws(LogError) {
        guard extent.end > self.copiedGapsEnd || extent.spareHeadersEnd > self.spareHeadersEnd else { return }
        self.spareHeadersEnd = max(self.spareHeadersEnd, extent.spareHeadersEnd)
        try self.writeCopiedGaps(end: max(self.copiedGapsEnd, extent.end))
    }

    /// Records the gaps of segments that were compacted in the store. Survives a power loss when this returns.
    func noteCompactedGaps(upTo end: Offset) throws(LogError) {
        self.compactedGapsEnd = max(self.compactedGapsEnd, end)
        let extent = CompactionGaps.Extent(end: end, spareHeadersEnd: self.spareHeadersEnd)
        try self.changeFolder { folder, fileSystem in
            guard try end > CompactionGaps.compacted.read(folder: folder, fileSystem).end else { return }
            try CompactionGaps.compacted.write(extent, folder: folder, fileSystem, durable: true)
        }
    }

    /// Forgets the gaps beyond the log end offset after records were removed.
    func forgetRemovedGaps() throws(LogError) {
        self.compactedGapsEnd = min(self.compactedGapsEnd, self.logEndOffset)
        self.spareHeadersEnd = min(self.spareHeadersEnd, self.logEndOffset)
        if self.copiedGapsEnd > self.logEndOffset { try self.writeCopiedGaps(end: self.logEndOffset) }
    }

    private func writeCopiedGaps(end: Offset) throws(LogError) {
        let extent = CompactionGaps.Extent(end: end, spareHeadersEnd: self.spareHeadersEnd)
        try self.changeFiles { [folder, fileSystem] () throws(FileSystemError) in
            try CompactionGaps.copied.write(extent, folder: folder, fileSystem, durable: false)
        }
        self.copiedGapsEnd = end
        self.commits.owe(.folder)
        self.areCopiedGapsChanged = true
        self.isFolderChanged = true
    }
}
