package import Core
import Log
package import Wire

/// All committed records of a compacted topic's partition, as if it was never compacted. A compacted log must have the same
/// newest record for each key.
package struct KeyedLog {
    /// A record with digests of its key and value.
    package struct Record: Hashable, Sendable, CustomStringConvertible {
        package var offset: Offset
        package var key: UInt64
        /// Nil for a tombstone.
        package var value: UInt64?

        package init(offset: Offset, key: UInt64, value: UInt64?) {
            self.offset = offset
            self.key = key
            self.value = value
        }

        package var description: String {
            let value = self.value.map { String($0, radix: 16) } ?? "a tombstone"
            return "\(value) of key \(String(self.key, radix: 16)) at \(self.offset)"
        }
    }

    private var records: [Offset: Record] = [:]
    /// The newest record of each key, without those of open and aborted transactions.
    private var newest: [UInt64: Record] = [:]
    /// The end of the batch or marker that made each of them the newest.
    private var decidedAt: [UInt64: Offset] = [:]
    private var open: [ProducerID: [Record]] = [:]
    private(set) var endOffset: Offset = 0
    /// Offsets whose records may be missing here, because no replica could be read before they were compacted.
    private var gaps: [Range<Offset>] = []

    package init() {}

    /// Whether the newest record of each key is known, which a gap ends until all are written again.
    var knowsAllKeys: Bool { self.gaps.isEmpty || self.newest.count == self.decidedAt.count }

    /// Adds stored batches from the end of this log on.
    package mutating func append(_ batches: ByteSlice) throws(RecordError) {
        var scanner = LogEntryScanner(batches)
        while let entry = try scanner.next() {
            guard case .batch(let batch) = entry, batch.header.baseOffset >= self.endOffset else { continue }
            let header = batch.header
            if header.baseOffset != self.endOffset || header.recordCount != header.lastOffsetDelta + 1 {
                self.gaps.append(self.endOffset..<header.nextOffset)
                // They may have replaced any key, and ended any transaction.
                (self.newest, self.open) = ([:], [:])
            }
            self.endOffset = header.nextOffset
            if header.isControl {
                let end = try TransactionEnd(header: header, records: batch.records)
                if let end { self.endTransaction(of: header.producerID, isAbort: end.isAbort) }
            } else {
                self.append(try Self.records(of: batch), header)
            }
        }
    }

    private mutating func append(_ added: [Record], _ header: RecordBatchHeader) {
        for record in added { self.records[record.offset] = record }
        if header.isTransactional {
            self.open[header.producerID, default: []] += added
        } else {
            self.decide(added)
        }
    }

    private mutating func endTransaction(of producer: ProducerID, isAbort: Bool) {
        let records = self.open.removeValue(forKey: producer) ?? []
        if !isAbort { self.decide(records) }
    }

    private mutating func decide(_ records: [Record]) {
        for record in records where record.offset > self.newest[record.key]?.offset ?? .unknown {
            self.newest[record.key] = record
            self.decidedAt[record.key] = self.endOffset
        }
    }

    /// Gives up the records from `end` on. Their keys may have no record until they are written again, because replicas may
    /// have compacted the earlier ones.
    mutating func truncate(to end: Offset) {
        self.records = self.records.filter { $0.key < end }
        self.newest = self.newest.filter { self.decidedAt[$0.key, default: 0] <= end }
        self.open = self.open.mapValues { $0.filter { $0.offset < end } }
        self.endOffset = min(self.endOffset, end)
    }

    /// How a replica's log, or what a consumer has read of it, differs from this log; nil if it is a valid compaction.
    ///
    /// - Parameters:
    ///   - found: the records between `start` and `end`.
    ///   - mayLackTombstones: whether tombstones can already have been deleted.
    package func difference(
        of found: [Record], from start: Offset, to end: Offset, mayLackTombstones: Bool
    ) -> String? {
        let end = min(end, self.endOffset)
        var offsets: Set<Offset> = []
        for record in found where record.offset < end {
            guard
                self.records[record.offset].map({ $0 == record }) ?? self.gaps.contains(where: { $0 ~= record.offset })
            else {
                let committed = self.records[record.offset].map { "\($0)" } ?? "nothing"
                return "has \(record), committed is \(committed)"
            }
            offsets.insert(record.offset)
        }
        // The replica may already have compacted records that were not added to this log yet.
        let later = Set(found.lazy.filter { $0.offset >= end }.map(\.key))
        let lost = self.newest.values.filter { record in
            record.offset >= start && record.offset < end && !offsets.contains(record.offset)
                && !later.contains(record.key)
                && !(mayLackTombstones && record.value == nil)
        }
        return lost.min { $0.offset < $1.offset }.map { "lacks \($0), the newest of its key" }
    }

    // MARK: - Reading

    /// The records of stored batches, without transaction markers.
    package static func records(in batches: ByteSlice) throws(RecordError) -> [Record] {
        var scanner = LogEntryScanner(batches)
        var records: [Record] = []
        while let entry = try scanner.next() {
            guard case .batch(let batch) = entry, !batch.header.isControl else { continue }
            records += try self.records(of: batch)
        }
        return records
    }

    static func records(of batch: RecordBatchView) throws(RecordError) -> [Record] {
        var iterator = try RecordIterator(batch, scratch: CompressionScratch())
        var records: [Record] = []
        while let record = try iterator.next() {
            records.append(
                Record(
                    offset: record.offset, key: record.key?.digest ?? 0, value: record.value.map(\.digest)))
        }
        return records
    }
}

extension ByteSlice {
    fileprivate var digest: UInt64 { self.withUnsafeBytes { UInt64.digest($0) } }
}
