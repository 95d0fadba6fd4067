package import Core
package import System
import Wire

/// Stores everything that a log has when it is prepared: writes it, and for a durable log makes it survive a power loss.
/// Prepared with the log's lock, performed without it, and completed with it.
package struct LogCommit: Sendable {
    fileprivate struct Entry: Sendable {
        let journal: DiskJournal
        let segment: JournaledSegment
        let position: Int
        let pieces: SmallArray<ByteSlice>
    }

    fileprivate let offsets: Range<Offset>
    fileprivate let truncations: Int
    fileprivate let changes: FileChanges
    fileprivate let changeCount: Int
    fileprivate var entry: Entry?

    /// Whether `finish` waits for the disk.
    package var usesJournal: Bool { self.entry != nil }

    /// Performs the log's changes, and adds its appends to the next commit of the journal. Blocks on the disk.
    package func write(callBytesMax: Int = .max) throws(FileSystemError) {
        try self.changes.settle(through: self.changeCount, callBytesMax: callBytesMax)
        if let entry = self.entry { try entry.journal.stage(entry.pieces, at: entry.position, of: entry.segment) }
    }

    /// Commits the journal, unless another log has done so since `write`. Blocks on the disk.
    package func finish() throws(FileSystemError) -> JournalCheckpoint? { try self.entry?.journal.commit() }
}

/// What a durable log has yet to make durable. Small appends to the active segment go through the journal. For anything else,
/// the log queues a flush among its changes.
struct CommitState {
    /// What the next commit must flush. Each level includes the lower ones.
    enum Debt: Comparable {
        /// The active segment is durable up to the uncommitted batches, so the journal can take these.
        case none
        case activeSegment
        /// All segments from the recovery point on, the copied gaps, and the names in the partition directory.
        case folder
        /// The topic id, and the name of the partition directory.
        case identity
    }

    var debt = Debt.identity
    /// The size of the batches that no commit has taken. Unless there is a debt, the active segment holds them.
    var byteCount = 0
    /// The active segment, from its first entry in the journal on.
    var segment: JournaledSegment?
    /// Whether a commit through the journal is in progress.
    var isJournaling = false
    /// The log start offset of the latest commit that was prepared, and of the latest one that was completed.
    var preparedStart: Offset = 0
    var completedStart: Offset = 0

    mutating func owe(_ debt: Debt) { self.debt = max(self.debt, debt) }
}

extension PartitionLog {
    /// Whether no commit is needed for the log as it is now.
    package var isStored: Bool {
        self.changes.isSettled && self.commits.byteCount == 0 && !self.commits.isJournaling && !self.hasNewStart
    }

    /// The log start offset, as far as a durable log has committed it.
    package var storedLogStartOffset: Offset {
        self.storesStart ? min(self.commits.completedStart, self.logStartOffset) : self.logStartOffset
    }

    /// Whether the next commit needs flushes of its own.
    package var needsOwnFlush: Bool {
        let hasJournal = self.configuration.mayJournal && self.journal?.isFull == false
        return self.configuration.isDurable && (self.commits.debt > .none || self.hasNewStart || !hasJournal)
    }

    private var storesStart: Bool { self.configuration.isDurable && self.configuration.mayJournal }
    private var hasNewStart: Bool { self.storesStart && self.commits.preparedStart != self.logStartOffset }

    /// Begins a commit; `completeCommit` must follow unless it fails. Uses no file.
    ///
    /// - Parameter topicID: names the log in the journal; nil to flush the segment instead.
    /// - Returns: nil if a durable log is closed or has failed.
    package func prepareCommit(journalingAs topicID: TopicID?) throws(LogError) -> LogCommit? {
        if self.isFailed, self.configuration.isDurable { return nil }
        let entry = topicID.flatMap { self.takeEntry(of: $0) }
        if entry == nil, !self.isFailed, !self.isBeingTruncated { try self.queueFlush() }
        return LogCommit(
            offsets: self.logStartOffset..<self.logEndOffset, truncations: self.truncations, changes: self.changes,
            changeCount: self.changes.count, entry: entry)
    }

    /// Returns the offset below which all records are stored; nil if the log was truncated during the commit.
    package func completeCommit(_ commit: LogCommit) -> Offset? {
        if commit.usesJournal { self.commits.isJournaling = false }
        guard commit.truncations == self.truncations else { return nil }
        if commit.offsets.lowerBound <= self.commits.preparedStart {
            self.commits.completedStart = commit.offsets.lowerBound
        }
        return commit.offsets.upperBound
    }

    /// Notes batches that were queued for the end of the active segment.
    func noteUncommitted(byteCount: Int) {
        guard self.configuration.isDurable else { return self.commits.owe(.folder) }
        self.commits.byteCount += byteCount
        if self.commits.byteCount > DiskJournal.entryBytesMax { self.commits.owe(.activeSegment) }
    }

    /// Queues the release of the active segment from the journal. It must precede any change of the segment but an append.
    package func leaveJournal() throws(LogError) {
        self.commits.owe(.folder)
        guard let segment = self.commits.segment.take(), let journal = self.journal else { return }
        try self.changeFiles { () throws(FileSystemError) in try journal.release(segment) }
    }

    /// Queues what makes the uncommitted batches and the log start offset durable without the journal.
    func queueFlush() throws(LogError) {
        // During a move between disks, the writers of both can commit the log. Neither may rely on the other.
        if self.commits.byteCount > 0 || self.commits.isJournaling || self.hasNewStart { try self.queueFlushOfDebt() }
    }

    /// Like `queueFlush`, also for records that the log has not appended itself.
    func queueFlushOfDebt() throws(LogError) {
        let debt = self.commits.debt
        let first = debt >= .folder ? self.segmentIndex(for: self.recoveryPoint) ?? 0 : self.segments.count - 1
        let files = self.segments[first...].map(\.log)
        var names = debt >= .folder && self.copiedGapsEnd >= 0 ? [CompactionGaps.copied.rawValue] : []
        if debt >= .identity { names.append(PartitionMetadata.name) }
        let start = self.hasNewStart ? self.logStartOffset : nil
        try self.changeFolder { [names] folder, fileSystem in
            for file in files { try file.fileIfPresent()?.synchronize() }
            for path in names.map({ "\(folder)/\($0)" }) where try fileSystem.attributes(path) != nil {
                try fileSystem.open(path, .readWrite).synchronize()
            }
            if debt >= .folder { try fileSystem.synchronizeDirectory(folder) }
            if debt >= .identity { try fileSystem.synchronizeDirectory(FileSystemPort.parent(of: folder)) }
            if let start { try LogStartFile.write(start, folder: folder, fileSystem) }
        }
        self.commits.debt = .none
        self.commits.byteCount = 0
        if let start { self.commits.preparedStart = start }
    }

    private func takeEntry(of topicID: TopicID) -> LogCommit.Entry? {
        guard self.commits.byteCount > 0, self.commits.debt == .none, !self.commits.isJournaling, !self.needsOwnFlush,
            !self.isFailed,
            let journal = self.journal
        else { return nil }
        let active = self.active
        let segment =
            self.commits.segment
            ?? JournaledSegment(
                JournalKey(
                    topicID: topicID, folder: String(self.folder.split(separator: "/").last ?? ""),
                    baseOffset: active.baseOffset), file: active.log)
        self.commits.segment = segment
        self.commits.isJournaling = true
        let byteCount = exchange(&self.commits.byteCount, with: 0)
        let position = active.size - byteCount
        let pieces = active.held.slices(at: position, count: byteCount)
        precondition(!pieces.isEmpty, "the batches are held until the journal has taken them")
        return LogCommit.Entry(journal: journal, segment: segment, position: position, pieces: pieces)
    }
}
