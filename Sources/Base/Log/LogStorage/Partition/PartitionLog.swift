package import Core
package import System

/// The log of a partition in Kafka's file format: segments with indexes, leader epochs and producer state.
///
/// Not thread-safe: the owner holds a lock during every call. With deferred `changes`, calls touch no file unless
/// documented, and what they promise about a crash holds once the changes are settled. Longer work is returned (`PartitionFlush`, `RemovableFiles`) to be done by an I/O thread
/// without the lock.
///
/// Everything below the recovery point survives a power loss, and so does what a `LogCommit` of a durable log has stored. The
/// log start offset may be greater than the recovery point.
///
/// After a failed file operation the log rejects all changes (`LogError.Code.unavailable`) until it is opened again.
/// Reads still work.
package final class PartitionLog {
    /// The partition directory.
    package internal(set) var folder: String
    package var configuration: LogConfiguration
    /// The first offset that can be read. Everything below is deleted or will be.
    package internal(set) var logStartOffset: Offset
    /// The offset of the next record.
    package internal(set) var logEndOffset: Offset
    /// Everything below survives a power loss.
    package internal(set) var recoveryPoint: Offset
    package internal(set) var epochs: LeaderEpochCache
    /// The number of records appended since the last flush was prepared.
    package internal(set) var unflushedRecords: Int64 = 0
    /// Whether an earlier file operation failed.
    package internal(set) var isFailed = false
    /// Everything below was compacted. The next compaction collects keys from here on.
    package internal(set) var compactedEnd: Offset = 0
    /// Nil unless the log relies on the object store.
    package internal(set) var storeMark: StoreMark?

    /// If false, the large appends of a durable log bypass the page cache.
    package var hasReaders = true

    /// Takes every change of the files. After `deferChanges`, the owner has them performed.
    package internal(set) var changes = FileChanges.immediate

    let cache: OpenFileCache
    /// Ordered by base offset, never empty. The last one is the active segment.
    var segments: [LogSegment]
    var random: SeededRandom
    /// Deleted files with their deletion times.
    var deletions: [PendingDeletion] = []
    /// Whether names in the directory have changed since it was last synchronized.
    var isFolderChanged = true
    /// Whether the directory and its `partition.metadata` may not be on disk yet.
    var isFolderNew: Bool
    /// Whether the leader epochs have changed since their file was last synchronized.
    var areEpochsChanged = true
    /// Whether an epoch without records is missing from that file.
    var isLatestEpochUnwritten = false
    /// The last epoch of a log that was opened with all its records deleted, and the end of that log.
    var emptiedEpoch: LeaderEpochCache.Entry?
    /// The number of truncations, to ignore flushes that began before one.
    package internal(set) var truncations = 0
    /// The number of changes to closed segments other than by compaction, to cancel a concurrent compaction.
    var closedSegmentChanges = 0
    var unwritten: [UnwrittenBatches] = []
    /// As of the last call of `noteWritten`.
    package internal(set) var kept = KeptBatches.none
    var commits = CommitState()
    /// That of the log directory; without one, each commit flushes the segment.
    var journal: DiskJournal?
    /// The size of all batches that were ever added to deferred `changes`, and of the written batches among them.
    package internal(set) var queuedByteCount = 0
    var writtenByteCount = 0
    var producers: ProducerStates
    /// The last known high watermark, at most the log end offset.
    var highWatermark: Offset = 0
    /// After a crash, the offsets of committed records that were set aside before it.
    var replacedOffsets: [Range<Offset>] = []
    /// Set if the recovery point in the checkpoint is not valid.
    var lowered: LoweredRecoveryPoint?
    /// How far compactions of this replica may have removed records. Unlike `compactedEnd`, it includes unfinished passes,
    /// and `CompactionGaps` restores it for local passes after a crash.
    package internal(set) var compactedGapsEnd: Offset = -1
    /// Batches up to here may follow gaps that were copied from the leader; see `CompactionGaps`.
    package internal(set) var copiedGapsEnd: Offset = -1
    /// Whether the file with them has changed since it was last synchronized.
    var areCopiedGapsChanged = false
    /// Reads below this offset may meet `SpareHeaders`.
    var spareHeadersEnd: Offset = 0
    /// Whether a `LogTruncation` is working on the files. The log must not be changed or flushed until it is complete.
    package internal(set) var isBeingTruncated = false
    /// Whether a `LogCopy` follows the log, so that its batches must stay as they are.
    var isCompactionPaused = false
    /// Nil unless a `LogCopy` is about to replace the files.
    var latestAppends: LatestAppends?
    /// The contents of the file that lists the transaction indexes.
    /// Nil if the file or its mark must be written again.
    var listedTransactionIndexes: [ListedTransactionIndex]? = []
    /// Set if the truncation that works on this copy of the log keeps segments; see `keepTail`.
    var tailMark: TailMark?
    /// See `Origin.report`.
    var report: @Sendable (RecoveryNotice) -> Void = { _ in }

    struct PendingDeletion: Sendable {
        var slots: [FileSlot]
        /// When to delete the files; nil until the first poll, which starts the delay.
        var due: Instant?
        /// Whether the files are only closed, because they have records that were set aside.
        var keepsFiles = false
    }

    init(
        folder: String, configuration: LogConfiguration, cache: OpenFileCache, segments: [LogSegment],
        logStartOffset: Offset, logEndOffset: Offset, recoveryPoint: Offset, epochs: LeaderEpochCache,
        producers: ProducerStates, isFolderNew: Bool, random: SeededRandom
    ) {
        precondition(!segments.isEmpty, "a log needs at least one segment")
        self.folder = folder
        self.configuration = configuration
        self.cache = cache
        self.segments = segments
        self.logStartOffset = logStartOffset
        self.logEndOffset = logEndOffset
        self.recoveryPoint = recoveryPoint
        self.epochs = epochs
        self.producers = producers
        self.isFolderNew = isFolderNew
        self.random = random
    }

    var fileSystem: FileSystemPort { self.cache.fileSystem }

    /// The active segment.
    var active: LogSegment { self.segments[self.segments.count - 1] }

    /// The first offset in the segments that can be read. From the log start offset up to it, records are only in the
    /// object store.
    package var localStartOffset: Offset { max(self.logStartOffset, self.segments[0].baseOffset) }

    /// The epochs by which an election ranks the log, and which its file has. Unlike `epochs`, they keep the last epoch of an
    /// emptied log across a restart.
    package var rankingEpochs: LeaderEpochCache {
        guard self.epochs.latest == nil, let last = self.emptiedEpoch, last.startOffset == self.logEndOffset else {
            return self.epochs
        }
        return LeaderEpochCache([last]) ?? self.epochs
    }

    /// The size of all batches in bytes.
    package var size: Int64 { self.segments.reduce(0) { $0 + Int64($1.size) } }

    package var segmentCount: Int { self.segments.count }

    /// The base offsets of the segments, ascending.
    package var segmentBaseOffsets: [Offset] { self.segments.map(\.baseOffset) }

    /// The log end offset with its position.
    package var endPosition: LogPosition {
        LogPosition(
            offset: self.logEndOffset, segmentBaseOffset: self.active.baseOffset, positionInSegment: self.active.size)
    }

    /// Runs a change. If a file operation in it fails, the log rejects all later changes.
    func changing<Result>(_ body: () throws(LogError) -> Result) throws(LogError) -> Result {
        precondition(!self.isBeingTruncated, "a truncation is in progress")
        if self.isFailed { throw LogError(.unavailable, "an earlier operation on \(self.folder) failed") }
        do {
            return try body()
        } catch {
            if error.code == .storage { self.isFailed = true }
            throw error
        }
    }

    /// Changes files after all earlier changes; see `FileChanges.add`.
    func changeFiles(_ slots: [FileSlot] = [], _ work: @escaping FileChanges.Work) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in try self.changes.add(to: slots, work) }
    }

    /// The index of the segment that contains `offset` or would contain it.
    func segmentIndex(for offset: Offset) -> Int? {
        if self.active.baseOffset <= offset { return self.segments.count - 1 }
        let next = self.segments.partitioningIndex { $0.baseOffset > offset }
        return next > 0 ? next - 1 : nil
    }

    /// The offset after the last record of the segment at `index`.
    func endOffset(ofSegment index: Int) -> Offset {
        index + 1 < self.segments.count ? self.segments[index + 1].baseOffset : self.logEndOffset
    }
}

/// An offset with the position of its batch, to count the bytes between two offsets.
package struct LogPosition: Hashable, Sendable {
    package var offset: Offset
    package var segmentBaseOffset: Offset
    /// Position in the segment's file, in bytes.
    package var positionInSegment: Int
}
