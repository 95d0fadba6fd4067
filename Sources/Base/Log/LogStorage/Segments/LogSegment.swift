import Core
import System
import Wire

/// A segment of a log: the batches from its base offset on, and their indexes.
///
/// Owned by its `PartitionLog` and protected by that log's lock. Only the last segment is appended to. Closed segments
/// change only by truncation, compaction and deletion.
final class LogSegment {
    /// The offset in the file names, and the minimum offset of its records.
    let baseOffset: Offset
    let log: FileSlot
    var offsetIndex: SegmentIndex<OffsetIndexEntry>
    var timeIndex: SegmentIndex<TimeIndexEntry>
    var abortedTransactions: TransactionIndex
    /// The size of the batches in bytes.
    var size: Int
    /// The size of the last batches, which are not known to be in the file yet.
    var unwrittenByteCount = 0
    var held = HeldBatches()
    /// The part of the log file that has been written to the disk or is being written (`WriteOutTicket`).
    var writtenOutSize: Int
    /// The largest timestamp, and the last offset of its batch; `none` if no batch has one.
    var maxTimestamp = MaxTimestamp(timestamp: .none, offset: .unknown)
    /// Bytes appended since the last index entry.
    private var bytesSinceIndexEntry = 0
    /// The timestamp of the first batch, for `segment.ms`. Read when it is first needed.
    var firstTimestamp: Timestamp?
    /// When the segment was created or opened, for `segment.ms` if the first batch has no timestamp.
    let created: Timestamp
    /// The random reduction of `segment.ms` for this segment.
    let rollJitter: Int64
    /// The time of the last append, or the modification time of the file. For retention if no record has a timestamp.
    var modified: Timestamp
    var tail = TailPositions()
    /// The last batch; nil if there is none, or if the end of the file was not read.
    var lastBatch: OffsetIndexEntry?
    /// Whether the log file is a symbolic link.
    var isLink = false
    /// Whether the last repair of a damaged batch has failed.
    var lacksGoodCopy = false

    /// The whole state as a value, to pass it to another thread.
    struct Image: Sendable {
        let closed: ClosedSegment
        let writtenOutSize: Int
        let bytesSinceIndexEntry: Int
        let firstTimestamp: Timestamp?
        let created: Timestamp
        let rollJitter: Int64
        let tail: TailPositions
        let lastBatch: OffsetIndexEntry?
        let isLink: Bool
    }

    struct MaxTimestamp: Hashable, Sendable {
        var timestamp: Timestamp
        var offset: Offset
    }

    /// - Parameter suffix: appended to the names of the files.
    init(
        folder: String, baseOffset: Offset, size: Int, created: Timestamp, rollJitter: Int64, cache: OpenFileCache,
        suffix: String = ""
    ) {
        let stem = [folder, SegmentFileName.digits(baseOffset)].joined(separator: "/")
        func slot(_ kind: SegmentFileName.Kind) -> FileSlot {
            FileSlot(path: stem, ending: ".\(kind.rawValue)\(suffix)", cache: cache)
        }
        self.baseOffset = baseOffset
        self.log = slot(.log)
        self.offsetIndex = SegmentIndex(empty: slot(.offsetIndex))
        self.timeIndex = SegmentIndex(empty: slot(.timeIndex))
        self.abortedTransactions = TransactionIndex(empty: slot(.transactionIndex))
        self.size = size
        self.writtenOutSize = size
        self.created = created
        self.modified = created
        self.rollJitter = rollJitter
    }

    /// Creates a closed segment with existing files.
    init(_ closed: ClosedSegment) {
        self.baseOffset = closed.baseOffset
        self.log = closed.log
        self.offsetIndex = closed.offsetIndex
        self.timeIndex = closed.timeIndex
        self.abortedTransactions = closed.abortedTransactions
        self.size = closed.size
        self.writtenOutSize = closed.size
        self.maxTimestamp = closed.maxTimestamp
        self.created = closed.modified
        self.modified = closed.modified
        self.rollJitter = 0
    }

    /// Creates a second segment object on the same files.
    init(_ image: Image) {
        self.baseOffset = image.closed.baseOffset
        self.log = image.closed.log
        self.offsetIndex = image.closed.offsetIndex
        self.timeIndex = image.closed.timeIndex
        self.abortedTransactions = image.closed.abortedTransactions
        self.size = image.closed.size
        self.maxTimestamp = image.closed.maxTimestamp
        self.modified = image.closed.modified
        self.writtenOutSize = image.writtenOutSize
        self.bytesSinceIndexEntry = image.bytesSinceIndexEntry
        self.firstTimestamp = image.firstTimestamp
        self.created = image.created
        self.rollJitter = image.rollJitter
        self.tail = image.tail
        self.lastBatch = image.lastBatch
        self.isLink = image.isLink
    }

    /// The size of the batches that can be read from the file.
    var writtenSize: Int { self.size - self.unwrittenByteCount }

    var image: Image {
        Image(
            closed: ClosedSegment(self, endOffset: .unknown), writtenOutSize: self.writtenOutSize,
            bytesSinceIndexEntry: self.bytesSinceIndexEntry, firstTimestamp: self.firstTimestamp, created: self.created,
            rollJitter: self.rollJitter, tail: self.tail, lastBatch: self.lastBatch, isLink: self.isLink)
    }

    /// Throws `corruptFile` if the log file is a link. Nothing is removed or written through a link.
    func checkChangeable() throws(LogError) {
        guard self.isLink else { return }
        throw LogError(
            .corruptFile,
            "\(self.log.path) must be changed, but it is a link; replace it with the file that it points to")
    }

    /// `offset` relative to the base offset; nil if it does not fit into the indexes.
    func relative(_ offset: Offset) -> Int32? {
        let difference = offset.rawValue.subtractingReportingOverflow(self.baseOffset.rawValue)
        guard !difference.overflow, difference.partialValue >= 0 else { return nil }
        return Int32(exactly: difference.partialValue)
    }

    // MARK: Appending

    /// Updates the segment for a batch that was written at its end, and adds index entries if they are due.
    func appended(
        _ header: RecordBatchHeader, configuration: LogConfiguration, through changes: FileChanges = .immediate
    ) throws(FileSystemError) {
        try self.appended(StoredBatch(header, position: self.size), configuration: configuration, through: changes)
    }

    /// Updates the segment for a batch at its end. Also used by recovery.
    ///
    /// The batches on both sides of a gap always get index entries. No checksum covers their base offsets, and nothing else
    /// would show that one has moved within the gap.
    func appended(_ batch: StoredBatch, configuration: LogConfiguration, through changes: FileChanges = .immediate)
        throws(FileSystemError)
    {
        precondition(batch.position == self.size, "the batch is not at the end of the segment")
        guard let relativeOffset = self.relative(batch.lastOffset), let position = Int32(exactly: self.size),
            let size = Int32(exactly: batch.size)
        else { preconditionFailure("the segment should have been rolled") }
        // A compressed message of an old format does not tell its first offset.
        let followsGap = batch.header != nil && self.endsBefore(batch.baseOffset)
        if followsGap { try self.indexLastBatch(through: changes) }
        if batch.maxTimestamp > self.maxTimestamp.timestamp {
            self.maxTimestamp = MaxTimestamp(timestamp: batch.maxTimestamp, offset: batch.lastOffset)
        }
        self.lastBatch = OffsetIndexEntry(relativeOffset: relativeOffset, position: position)
        if followsGap || self.bytesSinceIndexEntry > configuration.indexIntervalBytes && self.size > 0 {
            try self.indexLastBatch(through: changes)
            self.bytesSinceIndexEntry = 0
        }
        if self.size == 0 { self.firstTimestamp = batch.maxTimestamp }
        self.tail.append(
            TailPositions.Place(
                baseOffset: batch.baseOffset, lastOffset: batch.lastOffset, position: position, size: size))
        self.bytesSinceIndexEntry += batch.size
        self.size += batch.size
    }

    /// Whether offsets are known to be missing between the batches of the segment and `offset`.
    func endsBefore(_ offset: Offset) -> Bool {
        guard let last = self.lastBatch else { return self.size == 0 && self.baseOffset < offset }
        return offset - self.baseOffset > Int64(last.relativeOffset) + 1
    }

    /// Adds index entries for the last batch unless it has them. The first batch can only have one in the time index.
    func indexLastBatch(through changes: FileChanges = .immediate) throws(FileSystemError) {
        guard let entry = self.lastBatch else { return }
        if self.offsetIndex.last.map({ entry.follows($0) }) ?? entry.mayBeFirst {
            try self.offsetIndex.append(entry, through: changes)
        }
        try self.indexMaxTimestamp(through: changes)
    }

    /// Adds the largest timestamp to the time index unless it is already there.
    func indexMaxTimestamp(through changes: FileChanges = .immediate) throws(FileSystemError) {
        guard self.maxTimestamp.timestamp > self.timeIndex.last?.timestamp ?? .none,
            let relativeOffset = self.relative(self.maxTimestamp.offset)
        else { return }
        let entry = TimeIndexEntry(timestamp: self.maxTimestamp.timestamp, relativeOffset: relativeOffset)
        guard self.timeIndex.last.map({ entry.follows($0) }) ?? entry.mayBeFirst else { return }
        try self.timeIndex.append(entry, through: changes)
    }

    /// Whether the segment must be rolled before a batch is appended.
    func mustRoll(
        before batch: RecordBatchHeader, size: Int, now: Timestamp, configuration: LogConfiguration
    ) throws(LogError) -> Bool {
        guard self.relative(batch.lastOffset) != nil, self.size + size <= Int(Int32.max) else { return true }
        guard self.size > 0 else { return false }
        if self.size > configuration.segmentBytes - size { return true }
        let indexBytes = configuration.segmentIndexBytes
        if self.offsetIndex.count >= indexBytes / OffsetIndexEntry.size { return true }
        // Reserve one entry for `close`.
        if self.timeIndex.count + 1 >= indexBytes / TimeIndexEntry.size { return true }
        let first = try self.timestampOfFirstBatch()
        let age = first >= 0 ? batch.maxTimestamp - first : now - self.created
        return age > configuration.segmentMilliseconds - self.rollJitter
    }

    /// Whether the segment has records and was created more than `segment.ms` ago by the broker's clock. Record
    /// timestamps do not count here, because a topic with old records would get a new segment at every check.
    func isAged(now: Timestamp, configuration: LogConfiguration) -> Bool {
        self.size > 0 && now - self.created > configuration.segmentMilliseconds - self.rollJitter
    }

    /// The largest timestamp, or the modification time of the file if no record has one.
    var newestTime: Timestamp {
        self.maxTimestamp.timestamp >= 0 ? self.maxTimestamp.timestamp : self.modified
    }

    /// The largest timestamp of the first batch, or `none`. Reads the file if the segment was opened since.
    func timestampOfFirstBatch() throws(LogError) -> Timestamp {
        if let known = self.firstTimestamp { return known }
        guard self.size > 0 else { return .none }
        var cursor = StoredBatchCursor(file: try self.openFile(), from: 0, to: self.size)
        let timestamp = try cursor.next()?.maxTimestamp ?? .none
        self.firstTimestamp = timestamp
        return timestamp
    }

    /// Reads what `mustRoll` needs from the file. With a damaged first batch, the segment rolls by the broker's clock.
    func prepareAppends() throws(LogError) {
        do {
            _ = try self.timestampOfFirstBatch()
        } catch {
            guard error.code == .corruptBatch else { throw error }
            self.firstTimestamp = Timestamp.none
        }
    }

    func openFile() throws(LogError) -> OpenFile {
        try LogError.storage { () throws(FileSystemError) in try self.log.file() }
    }

    /// Resets the byte count for the next index entry and the timestamp of the first batch.
    func restartAccounting() {
        self.bytesSinceIndexEntry = 0
        self.firstTimestamp = nil
        let last = self.timeIndex.last
        self.maxTimestamp = MaxTimestamp(
            timestamp: last?.timestamp ?? .none,
            offset: last.map { self.baseOffset + Int64($0.relativeOffset) } ?? .unknown)
    }

    // MARK: Closing

    /// Closes the segment: completes and truncates the indexes, and releases their memory.
    ///
    /// Everything is in the page cache once `changes` are settled. It survives a power loss after the files were synchronized.
    func close(through changes: FileChanges = .immediate) throws(FileSystemError) {
        try self.indexMaxTimestamp(through: changes)
        try self.offsetIndex.close(through: changes)
        try self.timeIndex.close(through: changes)
        self.tail.removeAll()
        self.held.release(below: self.writtenSize)
    }

    /// The slots of all files that may exist.
    var slots: [FileSlot] {
        [self.log, self.offsetIndex.slot, self.timeIndex.slot, self.abortedTransactions.slot]
    }
}
