import Core
import Log
import Wire

/// The contents of all batches that a partition with a table has ever committed.
struct RecordLedger {
    /// A record, or the row of a table that stands for it.
    struct Row: Hashable, CustomStringConvertible {
        var record: KeyedLog.Record
        var epoch: LeaderEpoch

        var description: String { "\(self.record) in epoch \(self.epoch)" }
    }

    private var records: [LeaderEpoch: [Offset: Row]] = [:]

    mutating func append(_ stored: ByteSlice) throws(RecordError) {
        var scanner = LogEntryScanner(stored)
        while let entry = try scanner.next() {
            guard case .batch(let batch) = entry, !batch.header.isControl else { continue }
            for record in try KeyedLog.records(of: batch) {
                self.add(Row(record: record, epoch: batch.header.leaderEpoch))
            }
        }
    }

    mutating func add(_ row: Row) { self.records[row.epoch, default: [:]][row.record.offset] = row }

    func row(at offset: Offset, in epoch: LeaderEpoch) -> Row? { self.records[epoch]?[offset] }

    /// Nil unless all its records were observed.
    func rows(in batch: BatchDigest) -> [Row]? {
        let offsets: Range<Int64> = batch.baseOffset.rawValue..<batch.endOffset.rawValue
        let rows: [Row] = offsets.compactMap { self.row(at: Offset($0), in: batch.epoch) }
        return rows.count == offsets.count ? rows : nil
    }

    /// The records of a log in their order, without those of open and aborted transactions, and the offsets whose records
    /// or outcome are unknown.
    ///
    /// - Parameters:
    ///   - isWhole: whether no committed batch follows.
    ///   - forkStarts: a transaction that is open there may have had another marker.
    ///   - lostAborts: a transaction that is open there may have been aborted, although this log commits it.
    func rows(of log: [BatchDigest], isWhole: Bool, forkStarts: [Offset], lostAborts: [Offset])
        -> (rows: [Row], unknown: [Range<Offset>])
    {
        var committed: [BatchDigest] = []
        var doubtful: [BatchDigest] = []
        var open: [ProducerID: [BatchDigest]] = [:]
        var unknown: [Range<Offset>] = []
        var mayBeAborted: Set<Offset> = []
        var next: Offset = 0
        for batch in log {
            if batch.baseOffset > next { unknown.append(next..<batch.baseOffset) }
            if batch.baseOffset > next || forkStarts.contains(next) {
                doubtful.append(contentsOf: open.values.joined())
                open = [:]
            }
            if lostAborts.contains(next) {
                for begun in open.values.joined() { mayBeAborted.insert(begun.baseOffset) }
            }
            next = batch.endOffset
            if batch.isMarker {
                if let ended = open.removeValue(forKey: batch.producer), !batch.isAbort { committed += ended }
            } else if batch.isTransactional {
                open[batch.producer, default: []].append(batch)
            } else {
                committed.append(batch)
            }
        }
        if !isWhole || forkStarts.contains(next) { doubtful.append(contentsOf: open.values.joined()) }
        var rows: [Row] = []
        for batch in committed.sorted(by: { $0.baseOffset < $1.baseOffset }) {
            if !mayBeAborted.contains(batch.baseOffset), let known = self.rows(in: batch) {
                rows += known
            } else {
                doubtful.append(batch)
            }
        }
        for batch in doubtful { unknown.append(batch.baseOffset..<batch.endOffset) }
        return (rows: rows, unknown: unknown)
    }
}
