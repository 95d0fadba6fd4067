package import Core
import System
import Wire

/// A log in another log directory that follows its original: Kafka's future log (KIP-113).
///
/// It gets the same batches and segment boundaries, and builds its own indexes, leader epochs and producer snapshots, so it
/// is a valid log at any time. It starts at the original's first segment, with the producer state before that segment.
///
/// Not thread-safe. After an error other than `corruptBatch`, it must be opened again.
package final class LogCopy {
    /// How far a copy is.
    package struct Position: Sendable {
        package let logStartOffset: Offset
        package let endOffset: Offset
        /// Everything below survives a power loss.
        package let recoveryPoint: Offset
        /// The base offset of the first segment.
        package let firstOffset: Offset
        let epochs: LeaderEpochCache
        /// The number of truncations of the original that the copy has followed; nil before the first comparison.
        let truncations: Int?
        /// Whether the latest read has got to the end of the original.
        package let isCaughtUp: Bool
    }

    /// The files of a copy, for `PartitionLog.replaceFiles`.
    package struct Files: Sendable {
        let image: PartitionLog.Image
        /// As in `Position`.
        let truncations: Int?
    }

    private let log: PartitionLog
    private var truncations: Int?
    private var isCaughtUp = false
    /// The base offset of the original's first segment.
    private var keptOffset: Offset = 0
    private var unflushedByteCount = 0
    private var hasRolled = false

    /// A flush after this many bytes keeps the system from blocking other writers because of too many dirty pages.
    private static let unflushedByteCountMax = 16 << 20

    /// - Parameter log: an open log that is not used elsewhere. It may be empty, or an earlier copy in any state.
    package init(_ log: PartitionLog) {
        self.log = log
    }

    package var position: Position {
        Position(
            logStartOffset: self.log.logStartOffset, endOffset: self.log.logEndOffset,
            recoveryPoint: self.log.recoveryPoint, firstOffset: self.log.segments[0].baseOffset,
            epochs: self.log.epochs, truncations: self.truncations, isCaughtUp: self.isCaughtUp)
    }

    /// The size of all batches in bytes.
    package var size: Int64 { self.log.size }

    /// May block on the disk.
    package func files() throws(LogError) -> Files {
        try self.log.active.prepareAppends()
        return Files(image: self.log.image, truncations: self.truncations)
    }

    /// Appends the batches of a piece, or removes what the original does not have. Returns the number of appended bytes.
    ///
    /// Appended batches survive `kill -9` when this returns, and a power loss after `flush`. Throws `corruptBatch` without
    /// appending anything if a batch is damaged.
    package func apply(_ piece: CopyPiece, now: Timestamp) throws(LogError) -> Int {
        let original = piece.original
        self.log.configuration = original.configuration
        self.log.configuration.fileDeleteDelay = .zero
        self.keptOffset = original.firstOffset
        self.isCaughtUp = false
        try self.log.setStoreMark(original.storeMark)
        switch piece.content {
        case .comparison(let common, let producers):
            // If the sizes differ, the original was compacted, and the copy may have records whose tombstones are gone.
            if let common, try self.log.byteCount(of: common.offsets) == common.byteCount {
                _ = try self.log.truncate(to: common.offsets.upperBound)
            } else {
                let start = min(original.logStartOffset, original.firstOffset)
                try self.log.writeRestartOffset(start)
                try self.restart(at: original.firstOffset, producers: producers, now: now)
                self.log.logStartOffset = start
                try self.log.writeSpareSnapshot()
            }
            self.truncations = original.truncations
            return 0
        case .batches(let bytes, let segmentBaseOffset):
            let count = try self.append(bytes, segmentBaseOffset: segmentBaseOffset, end: original.end.offset, now: now)
            _ = try self.log.advanceLogStart(to: min(original.logStartOffset, self.log.logEndOffset))
            self.log.highWatermarkAdvanced(to: self.log.logEndOffset)
            self.isCaughtUp = self.log.logEndOffset == original.end.offset
            return count
        }
    }

    /// Deletes the segments that the original has deleted, and flushes if that is due. Blocks on the disk.
    package func maintain(now: Timestamp) throws(LogError) {
        let count = self.log.segmentCountBelowStart(highWatermark: self.keptOffset)
        let needsFlush = try self.log.deleteSegments(count, now: now) < count
        try self.log.takeRemovableFiles(now: Instant(nanoseconds: 0))?.perform()
        if self.hasRolled {
            self.log.noteUndatedBatches()
            self.log.removeExpiredProducers(now: now)
        }
        if needsFlush || self.hasRolled || self.unflushedByteCount >= Self.unflushedByteCountMax { try self.flush() }
    }

    /// Blocks on the disk. The copy survives a power loss when this returns.
    package func flush() throws(LogError) {
        try self.log.flush()
        (self.hasRolled, self.unflushedByteCount) = (false, 0)
    }

    /// See `PartitionLog.close`.
    package func close() throws(LogError) { try self.log.close() }

    /// See `PartitionLog.discardFiles`.
    package func discardFiles() { self.log.discardFiles() }

    /// Starts without records. The producer state is durable before any batch is appended.
    private func restart(at offset: Offset, producers: ProducerStateTable?, now: Timestamp) throws(LogError) {
        let log = self.log
        let hasHistory = log.size > 0 || !log.producers.snapshots.isEmpty || log.rankingEpochs.latest != nil
        if hasHistory || log.segmentBaseOffsets != [offset] { try log.truncateFully(startingAt: offset, now: now) }
        guard let producers else { return }
        log.producers.table = producers
        log.producers.snapshotDue(at: offset)
        log.isFolderChanged = true
        try self.flush()
    }

    private func append(
        _ bytes: ByteSlice, segmentBaseOffset: Offset, end: Offset, now: Timestamp
    ) throws(LogError) -> Int {
        let log = self.log
        if bytes.isEmpty, log.logEndOffset < end {
            try self.skip(to: end, now: now)
        } else if segmentBaseOffset >= log.logEndOffset, log.active.size > 0 {
            try log.changing { () throws(LogError) in try log.roll(at: log.logEndOffset, now: now) }
            self.hasRolled = true
        }
        guard !bytes.isEmpty else { return 0 }
        let result = try log.appendAsFollower(bytes, now: now)
        guard result.logEndOffset > result.previousEndOffset else {
            throw LogError(.corruptBatch, "the batch at offset \(result.logEndOffset) is incomplete")
        }
        self.hasRolled = self.hasRolled || result.rolled
        self.unflushedByteCount += bytes.count
        return bytes.count
    }

    /// The original ends with offsets that have no records, as after a truncation into a gap that compaction has left.
    private func skip(to end: Offset, now: Timestamp) throws(LogError) {
        let log = self.log
        try log.changing { () throws(LogError) in
            try LogError.storage { () throws(FileSystemError) in
                try CompactionGaps.compacted.write(
                    CompactionGaps.Extent(end: end, spareHeadersEnd: log.spareHeadersEnd), folder: log.folder,
                    log.fileSystem, durable: true)
            }
            try log.roll(at: end, now: now)
        }
        log.logEndOffset = end
        self.hasRolled = true
    }
}
