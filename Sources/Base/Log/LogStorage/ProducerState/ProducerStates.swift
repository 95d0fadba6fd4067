import Core
import System
import Wire

/// The producer state of a log with its snapshots.
///
/// A snapshot has the state for all records below the offset in its name. One is due when a segment is rolled and at a
/// clean shutdown, so that few records have to be replayed when the log is opened; the next flush writes it.
struct ProducerStates: Sendable {
    var table: ProducerStateTable
    /// Has no producer that is in `table`.
    var expected = ExpectedProducers()
    var expiry = ProducerExpiry()
    /// The offsets of the snapshots that are in the directory or due, ascending.
    private(set) var snapshots: [Offset]
    /// Snapshots that no flush has taken yet, ascending.
    private var due: [DueSnapshot] = []
    /// Snapshots that a flush has taken and may not have written yet.
    private(set) var taken: [DueSnapshot] = []
    /// Snapshots in the directory that were not synchronized.
    private var unsynchronized: [Offset] = []

    /// The maximum size of a snapshot, which is larger than any valid one.
    static let snapshotBytesMax = 1024 * 1024 * 1024

    /// Each snapshot that waits for a flush may hold a table of its own in memory. Older ones than these are not
    /// written: their state can be read from the log.
    private static let dueMax = 4

    init(table: ProducerStateTable, snapshots: [Offset]) {
        self.table = table
        self.snapshots = snapshots
    }

    static func path(_ offset: Offset, folder: String) -> String {
        "\(folder)/\(SegmentFileName.name(offset, .producerSnapshot))"
    }

    // MARK: Appending

    /// The reason why a batch cannot be appended, or nil.
    ///
    /// - Parameter hasStore: whether the log may have continued from an object store that is newer than the coordinator's
    ///   disk. Such a coordinator gives out an epoch again, so a new batch can have the sequence numbers of an old one.
    func obstacle(
        to header: RecordBatchHeader, records: ByteSlice, origin: AppendOrigin, transactionVersion: Int16,
        admission: TransactionAdmission, hasStore: Bool
    ) -> AppendOutcome? {
        guard header.hasProducerID else { return nil }
        let verdict: ProducerVerdict
        do {
            if let end = try TransactionEnd(header: header, records: records) {
                verdict = self.table.check(header, end: end, transactionVersion: transactionVersion)
            } else {
                verdict = self.table.check(header, origin: origin, admission: admission)
            }
        } catch {
            return .refused(.invalidRecord)
        }
        switch verdict {
        case .accepted:
            return origin == .client && self.expected.isPremature(header) ? .refused(.outOfOrderSequenceNumber) : nil
        case .duplicate(let baseOffset, let lastOffset, let timestamp):
            if hasStore, !self.mayBeRetry(header, ofBatchAt: timestamp) { return .refused(.outOfOrderSequenceNumber) }
            return .duplicate(baseOffset: baseOffset, lastOffset: lastOffset, timestamp: timestamp)
        case .refused(let code): return .refused(code)
        }
    }

    /// No producer waits for a retry after the end of its transaction, and a retry has the timestamps of its first try.
    /// The exception is a first try under `LogAppendTime`, which the state does not record; its transaction fails.
    private func mayBeRetry(_ header: RecordBatchHeader, ofBatchAt timestamp: Timestamp) -> Bool {
        guard header.isTransactional else { return true }
        return self.table.hasTransaction(of: header.producerID, epoch: header.producerEpoch)
            && (header.timestampType == .logAppendTime || header.maxTimestamp == timestamp || timestamp == .none)
    }

    /// Adds a batch that is being appended. An aborted transaction is added to the transaction index of the segment.
    mutating func append(
        _ header: RecordBatchHeader, records: ByteSlice, to segment: LogSegment,
        through changes: FileChanges = .immediate
    ) throws(LogError) {
        guard header.hasProducerID else { return }
        let end: TransactionEnd?
        do {
            end = try TransactionEnd(header: header, records: records)
        } catch {
            throw LogError(.corruptBatch, "the marker at \(header.baseOffset) is invalid: \(error)")
        }
        self.expected.remove(header.producerID)
        guard let aborted = self.table.update(header, end: end) else { return }
        try LogError.storage { () throws(FileSystemError) in
            try segment.abortedTransactions.append(aborted, through: changes)
        }
    }

    mutating func removeExpired(now: Timestamp, expirationMs: Int64) {
        self.expiry.sweep(&self.table, now: now, expirationMs: expirationMs)
        self.expected.removeExpired(now: now, expirationMs: expirationMs)
    }

    // MARK: Snapshots

    /// Has the next flush write a snapshot of the table, which has the state for all records below `offset`, unless there
    /// is one already. Uses no file, because it is called when records are appended.
    ///
    /// The snapshot survives kill -9 and a power loss once that flush is complete. Nothing is lost before: older snapshots
    /// and the log contain the same state, and the next opening reads more of the log.
    mutating func snapshotDue(at offset: Offset) {
        self.table.advance(to: offset)
        guard self.snapshots.last ?? .unknown < offset else { return }
        self.snapshots.append(offset)
        self.due.append(DueSnapshot(self.table))
        guard self.due.count > Self.dueMax else { return }
        let dropped = self.due.removeFirst().offset
        self.snapshots.removeAll { $0 == dropped }
    }

    /// Like `snapshotDue` for an earlier state, which has no snapshot.
    mutating func addDue(_ earlier: ProducerStateTable) {
        self.noteSnapshot(at: earlier.endOffset)
        self.due.insert(DueSnapshot(earlier), at: self.due.partitioningIndex { $0.offset > earlier.endOffset })
    }

    /// Lists a snapshot of an earlier state.
    mutating func noteSnapshot(at offset: Offset) {
        self.snapshots.insert(offset, at: self.snapshots.partitioningIndex { $0 > offset })
    }

    /// The offsets of the snapshots that have an open transaction, and that no flush has written yet.
    var unwrittenTransactions: Set<Offset> {
        Set((self.taken + self.due).filter { $0.current?.firstUndecidedOffset != nil }.map(\.offset))
    }

    /// The snapshots to write with a flush, and their paths. Each is given out once.
    mutating func takeDue(folder: String) -> [(path: String, snapshot: DueSnapshot)] {
        self.taken.removeAll { $0.current == nil }
        defer { self.due = [] }
        self.taken += self.due
        return self.due.map { (path: Self.path($0.offset, folder: folder), snapshot: $0) }
    }

    /// Writes the snapshots at `offsets` that are on their way, before the part of the log goes that holds the same states.
    ///
    /// Once `changes` are settled, they survive kill -9, and a power loss once a flush prepared later has been performed.
    mutating func writeDue(
        at offsets: Set<Offset>, folder: String, _ fileSystem: FileSystemPort, through changes: FileChanges
    ) throws(LogError) {
        for snapshot in self.taken + self.due where offsets.contains(snapshot.offset) && snapshot.current != nil {
            let path = Self.path(snapshot.offset, folder: folder)
            try LogError.storage { () throws(FileSystemError) in
                try changes.add { () throws(FileSystemError) in
                    guard let table = snapshot.callOff() else { return }
                    try fileSystem.replaceContents(
                        of: path, with: ProducerSnapshotFile.encode(table).array, durable: false)
                }
            }
            self.unsynchronized.append(snapshot.offset)
        }
        self.due.removeAll { offsets.contains($0.offset) }
    }

    /// The paths of the snapshots that were written without waiting since the last call.
    mutating func takeUnsynchronized(folder: String) -> [String] {
        defer { self.unsynchronized.removeAll() }
        return self.unsynchronized.map { Self.path($0, folder: folder) }
    }

    /// Deletes the snapshots for which `isObsolete` is true. Returns whether there were any.
    mutating func removeSnapshots(
        folder: String, _ fileSystem: FileSystemPort, through changes: FileChanges = .immediate,
        where isObsolete: (Offset) -> Bool
    ) throws(FileSystemError) -> Bool {
        let unwritten = (self.taken + self.due).filter { isObsolete($0.offset) }
        self.due.removeAll { isObsolete($0.offset) }
        let obsolete = self.snapshots.filter(isObsolete)
        try changes.add { () throws(FileSystemError) in
            for snapshot in unwritten { _ = snapshot.callOff() }
            for offset in obsolete { try fileSystem.removeIfPresent(Self.path(offset, folder: folder)) }
        }
        self.snapshots.removeAll(where: isObsolete)
        self.unsynchronized.removeAll(where: isObsolete)
        return !obsolete.isEmpty
    }

    /// Rebuilds the state at `offset` from the latest valid snapshot and the batches after it. Deletes damaged
    /// snapshots.
    mutating func rebuild(
        to offset: Offset, segments: [LogSegment], context: ReplayContext
    ) throws(LogError) {
        // The log may continue behind the batches that were expected.
        self.expected = ExpectedProducers()
        self.expiry.truncated(to: offset)
        let first = segments.first?.baseOffset ?? offset
        let latest = try self.loadLatest(upTo: offset, context: context)
        let validEnd = latest?.endOffset ?? .unknown
        _ = try LogError.storage { () throws(FileSystemError) in
            try self.removeSnapshots(folder: context.folder, context.fileSystem) { $0 > validEnd && $0 <= offset }
        }
        self.table = latest ?? ProducerStateTable(endOffset: min(max(first, context.logStartOffset), offset))
        try self.table.replay(segments, to: offset)
    }

    /// Additional information for rebuilding the state.
    struct ReplayContext: Sendable {
        var folder: String
        var fileSystem: FileSystemPort
        var logStartOffset: Offset
    }

    /// The state in the latest valid snapshot at or before `offset`; nil if there is none.
    func loadLatest(upTo offset: Offset, context: ReplayContext) throws(LogError) -> ProducerStateTable? {
        for snapshot in self.snapshots.reversed() where snapshot <= offset {
            if let table = try self.load(snapshot, context: context) { return table }
        }
        return nil
    }

    /// The state in the snapshot at `offset`; nil if there is none or it is damaged.
    func load(_ offset: Offset, context: ReplayContext) throws(LogError) -> ProducerStateTable? {
        for snapshot in self.taken + self.due where snapshot.offset == offset {
            if let table = snapshot.current { return table }
        }
        if let table = try Self.read(offset, context: context) { return table }
        guard let spare = try SpareSnapshot.read(folder: context.folder, context.fileSystem), spare.offset == offset
        else { return nil }
        return Self.decode(spare.contents, at: offset)
    }

    /// The state in the file of a snapshot; nil if it is missing or damaged.
    static func read(_ offset: Offset, context: ReplayContext) throws(LogError) -> ProducerStateTable? {
        // A read may return wrong data from a correct file, and the first snapshot of a log cannot be rebuilt.
        for _ in 0..<2 {
            let bytes = try LogError.storage { () throws(FileSystemError) in
                try context.fileSystem.contents(
                    of: Self.path(offset, folder: context.folder), maxBytes: Self.snapshotBytesMax)
            }
            if let bytes, let table = Self.decode(bytes, at: offset) { return table }
        }
        return nil
    }

    private static func decode(_ bytes: ByteSlice, at offset: Offset) -> ProducerStateTable? {
        do {
            return ProducerStateTable(try ProducerSnapshotFile.decode(bytes), endOffset: offset)
        } catch {
            // The snapshot was damaged by a crash. Use an older one and replay more of the log.
            return nil
        }
    }
}

extension ProducerStateTable {
    /// Adds the batches from the end of the state up to `offset`.
    mutating func replay(_ segments: [LogSegment], to offset: Offset) throws(LogError) {
        for (index, segment) in segments.enumerated() where segment.baseOffset < offset {
            let end = index + 1 < segments.count ? segments[index + 1].baseOffset : offset
            guard end > self.endOffset, let first = try segment.storedBatch(atOrAfter: self.endOffset) else { continue }
            let file = try segment.openFile()
            var cursor = StoredBatchCursor(file: file, from: first.position, to: segment.size)
            while let batch = try cursor.next(), batch.lastOffset < offset {
                guard let header = batch.header else { continue }
                _ = self.update(header, end: try batch.transactionEnd(in: file))
            }
        }
        if offset > self.endOffset { self.advance(to: offset) }
    }
}

extension StoredBatch {
    /// The transaction end in a marker batch; nil for other batches. Throws `corruptBatch` if the marker is invalid.
    ///
    /// A read may return wrong data from a correct file. Therefore the checksum is computed over the same bytes, and
    /// they are read again if it is wrong.
    func transactionEnd(in file: OpenFile) throws(LogError) -> TransactionEnd? {
        guard let header = self.header, header.isControl, header.hasProducerID else { return nil }
        let (start, count) = (self.position + RecordBatchHeader.size, self.size - RecordBatchHeader.size)
        for _ in 0..<2 {
            let records = try LogError.storage { () throws(FileSystemError) in
                try file.readSlice(at: Int64(start), count: count)
            }
            let checksum = records.withUnsafeBytes { CRC32C.checksum(of: $0, continuing: header.checksum) }
            guard checksum == header.crc else { continue }
            do {
                return try TransactionEnd(header: header, records: records)
            } catch {
                throw LogError(.corruptBatch, "the marker at \(self.baseOffset) is invalid: \(error)")
            }
        }
        throw LogError(.corruptBatch, "the marker at \(self.baseOffset) has a wrong checksum")
    }
}
