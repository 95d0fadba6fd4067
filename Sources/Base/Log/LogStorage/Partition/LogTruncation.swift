package import Core
import System

/// A truncation that waits for the disk without the log's lock. Created with the lock, performed by an I/O thread without
/// it, and completed with it.
///
/// It truncates a second `PartitionLog` on the same files, whose state then replaces that of the first. Meanwhile the first
/// one serves reads with its old bounds, and the owner must not change, flush or close it (`isBeingTruncated`).
package struct LogTruncation: Sendable {
    package enum Target: Hashable, Sendable {
        /// See `PartitionLog.truncate(to:)`.
        case end(Offset)
        /// Like `end`, followed by `PartitionLog.removeFinalGap`.
        case lastBatch(before: Offset)
        /// See `PartitionLog.restart(atLeaderStart:)`.
        case restart(Offset)
        /// See `PartitionLog.restart(at:)`.
        case beginning(LogBeginning)
    }

    /// The state of the log after the truncation, or after the part of it that succeeded.
    package struct Outcome: Sendable {
        /// Nil if an earlier change has failed, so that the truncation has not begun.
        fileprivate let state: PartitionLog.Image?
        fileprivate let failure: LogError?
    }

    fileprivate let target: Target
    /// Nil if the removed records are deleted.
    package let tail: TailMark?
    fileprivate let state: PartitionLog.Image
    fileprivate let highWatermark: Offset
    fileprivate let report: @Sendable (RecoveryNotice) -> Void

    /// Truncates the files and blocks on the disk. The removal survives a power loss if `completeTruncation` does not throw.
    package func perform() -> Outcome {
        do throws(LogError) {
            return self.perform(on: try PartitionLog.settled(self.state))
        } catch {
            return Outcome(state: nil, failure: error)
        }
    }

    private func perform(on log: PartitionLog) -> Outcome {
        do throws(LogError) {
            if let tail = self.tail {
                let offset: Offset? =
                    switch self.target {
                    case .end(let offset), .lastBatch(let offset): offset
                    case .restart, .beginning: nil
                    }
                try log.keepTail(from: offset, as: tail)
            }
        } catch {
            // No file of the log has changed yet, so the truncation can be tried again.
            if !error.isDirectoryFailure { log.isFailed = self.state.isFailed }
            return Outcome(state: log.image, failure: error)
        }
        do throws(LogError) {
            switch self.target {
            case .end(let offset): _ = try log.truncate(to: offset)
            case .lastBatch(let offset): if try log.truncate(to: offset) { try log.removeFinalGap() }
            case .restart(let offset):
                // In place of uncommitted records, the leader may have had batches of other producers.
                let mayHaveDiverged = offset == log.logEndOffset && self.highWatermark < offset
                if offset > 0, !log.producers.table.isEmpty || mayHaveDiverged {
                    self.report(
                        RecoveryNotice(
                            .forgetsProducers, [], cause: "the replica starts again, without the earlier records",
                            lastOffset: offset - 1))
                }
                try log.restart(atLeaderStart: offset)
            case .beginning(let beginning): try log.restart(at: beginning)
            }
            try log.changing { () throws(LogError) in try log.active.prepareAppends() }
        } catch {
            return Outcome(state: log.image, failure: error)
        }
        return Outcome(state: log.image, failure: nil)
    }
}

extension PartitionLog {
    /// Begins a truncation; `completeTruncation` must follow. Uses no file. All that remains of the log is stored afterwards.
    ///
    /// - Parameter tail: keeps the removed records in files with this mark. A crash leaves each there or in the log.
    package func prepareTruncation(_ target: LogTruncation.Target, keeping tail: TailMark? = nil) -> LogTruncation {
        precondition(!self.isBeingTruncated, "a truncation is in progress")
        do {
            if !self.isFailed { try self.queueFlush() }
            try self.leaveJournal()
        } catch {
            self.fail()
        }
        self.isBeingTruncated = true
        return LogTruncation(
            target: target, tail: tail, state: self.image, highWatermark: self.highWatermark, report: self.report)
    }

    /// Takes over the result of a truncation, and throws its error if it has failed. Uses no file.
    package func completeTruncation(_ outcome: LogTruncation.Outcome) throws(LogError) {
        precondition(self.isBeingTruncated, "no truncation is in progress")
        self.isBeingTruncated = false
        self.noteWritten()
        if let state = outcome.state { self.take(state) } else { self.fail() }
        self.highWatermarkAdvanced(to: min(self.highWatermark, self.logEndOffset))
        if let failure = outcome.failure { throw failure }
    }

    /// Everything that a truncation reads or changes, as a value.
    struct Image: Sendable {
        let folder: String
        let configuration: LogConfiguration
        let cache: OpenFileCache
        let journal: DiskJournal?
        let segments: [LogSegment.Image]
        let offsets: (start: Offset, end: Offset, recoveryPoint: Offset, compactedEnd: Offset)
        let unflushedRecords: Int64
        let epochs: (cache: LeaderEpochCache, areChanged: Bool, isLatestUnwritten: Bool)
        let emptiedEpoch: LeaderEpochCache.Entry?
        let producers: ProducerStates
        let random: SeededRandom
        let deletions: [PendingDeletion]
        let isFolderChanged: Bool
        let isFailed: Bool
        let changes: (truncations: Int, closedSegments: Int)
        let lowered: LoweredRecoveryPoint?
        let gaps: (copiedEnd: Offset, areChanged: Bool, spareHeadersEnd: Offset)
        let storeMark: StoreMark?
        /// The files match the image once these changes are settled.
        let fileChanges: FileChanges
    }

    var image: Image {
        Image(
            folder: self.folder, configuration: self.configuration, cache: self.cache, journal: self.journal,
            segments: self.segments.map(\.image),
            offsets: (self.logStartOffset, self.logEndOffset, self.recoveryPoint, self.compactedEnd),
            unflushedRecords: self.unflushedRecords,
            epochs: (self.epochs, self.areEpochsChanged, self.isLatestEpochUnwritten), emptiedEpoch: self.emptiedEpoch,
            producers: self.producers,
            random: self.random, deletions: self.deletions, isFolderChanged: self.isFolderChanged,
            isFailed: self.isFailed, changes: (self.truncations, self.closedSegmentChanges), lowered: self.lowered,
            gaps: (self.copiedGapsEnd, self.areCopiedGapsChanged, self.spareHeadersEnd), storeMark: self.storeMark,
            fileChanges: self.changes)
    }

    /// Creates a second log on the same files, which changes them immediately. Blocks on the disk.
    static func settled(_ image: Image) throws(LogError) -> PartitionLog {
        try image.fileChanges.settleLog()
        return PartitionLog(image, changes: .immediate)
    }

    /// Creates a second log on files that match `image`. Uses no file.
    convenience init(_ image: Image, changes: FileChanges) {
        self.init(
            folder: image.folder, configuration: image.configuration, cache: image.cache,
            segments: image.segments.map { LogSegment($0) }, logStartOffset: image.offsets.start,
            logEndOffset: image.offsets.end, recoveryPoint: image.offsets.recoveryPoint, epochs: image.epochs.cache,
            producers: image.producers, isFolderNew: false, random: image.random)
        self.take(image)
        self.changes = changes
    }

    private func take(_ image: Image) {
        self.segments = image.segments.map { LogSegment($0) }
        (self.logStartOffset, self.logEndOffset, self.recoveryPoint, self.compactedEnd) = image.offsets
        self.unflushedRecords = image.unflushedRecords
        (self.epochs, self.areEpochsChanged, self.isLatestEpochUnwritten) = image.epochs
        self.emptiedEpoch = image.emptiedEpoch
        self.producers = image.producers
        self.random = image.random
        self.deletions = image.deletions
        self.isFolderChanged = image.isFolderChanged
        // A flush may have failed meanwhile.
        self.isFailed = self.isFailed || image.isFailed
        (self.truncations, self.closedSegmentChanges) = image.changes
        self.lowered = image.lowered
        self.storeMark = image.storeMark
        (self.copiedGapsEnd, self.areCopiedGapsChanged, self.spareHeadersEnd) = image.gaps
    }
}
