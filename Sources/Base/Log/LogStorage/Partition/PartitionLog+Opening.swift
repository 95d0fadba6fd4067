package import Core
package import System

extension PartitionLog {
    /// Information about a log from the checkpoints of its log directory.
    package struct Origin: Sendable {
        package var folder: String
        package var configuration: LogConfiguration
        /// From the checkpoint; 0 if it has none.
        package var recoveryPoint: Offset
        /// From the checkpoint; 0 if it has none.
        package var logStartOffset: Offset
        /// Whether the log directory was shut down cleanly, so that no recovery is needed.
        package var isClean: Bool
        /// Whether the directory was just created and has no log files.
        package var isNew: Bool
        /// The seed for the jitter of `segment.ms`.
        package var seed: UInt64
        /// Called for everything that the opening removes, renames or misses.
        package var report: @Sendable (RecoveryNotice) -> Void
        /// False for a log that is never compacted.
        var mayHaveGaps = true

        package init(
            folder: String, configuration: LogConfiguration, recoveryPoint: Offset = 0, logStartOffset: Offset = 0,
            isClean: Bool = false, isNew: Bool = false, seed: UInt64 = 0,
            report: @escaping @Sendable (RecoveryNotice) -> Void = { _ in }
        ) {
            self.folder = folder
            self.configuration = configuration
            self.recoveryPoint = recoveryPoint
            self.logStartOffset = logStartOffset
            self.isClean = isClean
            self.isNew = isNew
            self.seed = seed
            self.report = report
        }
    }

    /// Opens the log in an existing directory. An empty directory becomes an empty log.
    ///
    /// After an unclean shutdown, it reads all batches from the segment with the recovery point on, truncates the log
    /// at the first batch that is damaged, out of order or incomplete, and rebuilds indexes and states. The log then
    /// has everything that was flushed, and nothing that was not appended. Throws `corruptFile` or `corruptBatch` if the
    /// log cannot be opened without an operator.
    ///
    /// Records of a killed process may be only in the page cache, and now count as stored. So they are flushed before this
    /// returns if the log is durable or `flush.messages` requires it. Reads files and may block on the disk for a long time; do
    /// not call it on an event loop.
    package static func open(
        _ origin: Origin, cache: OpenFileCache, now: Timestamp
    ) throws(LogError) -> sending PartitionLog {
        var opener = LogOpener(origin: origin, cache: cache, now: now)
        let log = try opener.open()
        if !origin.isClean { log.unflushedRecords = log.logEndOffset - log.recoveryPoint }
        if log.isFlushDue { try log.flush() }
        log.commits.preparedStart = log.logStartOffset
        log.commits.completedStart = log.logStartOffset
        if origin.isClean, log.active.size > 0 { log.commits.debt = .none }
        if !origin.isClean, origin.configuration.isDurable, log.logEndOffset > 0 { try log.queueFlushOfDebt() }
        return log
    }

    /// Replaces the records by a snapshot of the metadata that was found at the start, and reports them. See `truncateFully`
    /// for what survives a crash.
    package func restart(after id: SnapshotID, now: Timestamp) throws(LogError) {
        if self.size > 0 {
            self.report(
                RecoveryNotice(
                    .removesRecords, self.segmentBaseOffsets.map { SegmentFileName.name($0, .log) },
                    cause: "the snapshot \(id.fileName) replaces them", firstOffset: self.logStartOffset,
                    lastOffset: self.logEndOffset - 1, byteCount: Int(self.size)))
        }
        try self.truncateFully(startingAt: id.offset, now: now)
    }
}

extension PartitionLog {
    /// Completes the opening: updates the producer state to the log end offset, and deletes unnecessary producer
    /// snapshots.
    func settleProducers(isCurrent: Bool, now: Timestamp) throws(LogError) {
        let (end, bases) = (self.logEndOffset, Set(self.segments.map(\.baseOffset)))
        let newest = self.producers.snapshots.last { $0 <= end }
        _ = try LogError.storage { () throws(FileSystemError) in
            try self.producers.removeSnapshots(folder: self.folder, self.fileSystem) {
                $0 < end && $0 != newest && !bases.contains($0)
            }
        }
        if !isCurrent || self.producers.table.endOffset != end || self.producers.snapshots.last ?? end > end {
            try self.rebuildProducers()
        }
        self.noteUndatedBatches()
        self.removeExpiredProducers(now: now)
    }
}
