import API
import Client
import Core
import Messages
import Schemas
import Wire

/// Looks for records in the batches of one read, and keeps account of the work.
package struct BatchScan: Sendable {
    var filter: RecordFilter
    let form: FoundRecord.Form
    let isBackward: Bool
    let readsCommitted: Bool
    /// The most records that the read returns.
    let limit: Int
    /// Decompressed bytes and records that were looked at.
    private(set) var bytes = 0
    private(set) var records = 0
    private(set) var skipped = SkippedRecords()
    /// The memory that the matches of all partitions take.
    private var footprint = 0
    /// Charges `footprint` to the account for as long as a copy of the scan exists.
    package var claim: MatchMemory.Claim?
    /// Whether the account had no room for a match. This ends the read, even without progress.
    package private(set) var isRefused = false
    private var bytesBeforeRound = 0
    /// Whether a position has moved. Until then, the limits do not end the read.
    var hasProgressed = false
    /// Whether the read has used up its time.
    var isLate: @Sendable () -> Bool = { false }

    /// The limit of a read, and of one batch when it is decompressed.
    static let bytesMax = 64 << 20
    /// A match can take hundreds of times its stored size. This is room for 100 small matches in each of 1,000 partitions.
    private static let footprintMax = 128 << 20

    /// A batch that was fetched. Markers and aborted batches only move the position.
    struct Batch {
        var view: RecordBatchView
        var isDelivered: Bool
    }

    package init(
        filter: RecordFilter, form: FoundRecord.Form = .init(), isBackward: Bool, readsCommitted: Bool, limit: Int
    ) {
        self.filter = filter
        self.form = form
        self.isBackward = isBackward
        self.readsCommitted = readsCommitted
        self.limit = limit
    }

    var isFull: Bool { self.isRefused || self.bytes >= Self.bytesMax || self.footprint >= Self.footprintMax }

    var isSpent: Bool { self.hasProgressed ? self.isFull || self.isLate() : self.isRefused }

    /// Whether the round may scan another partition. A late round ends after one partition, even without progress.
    var mayScanPartition: Bool { !self.isSpent && (self.bytes == self.bytesBeforeRound || !self.isLate()) }

    /// Why the read may have passed records that match.
    var omission: String? {
        let failure = self.filter.values.failure ?? self.filter.keys.failure
        return self.skipped.warning ?? failure.map { "Matches may be missing; \($0.message)." }
    }

    /// A round scans the responses to one fetch from each leader.
    mutating func beginRound() { self.bytesBeforeRound = self.bytes }

    /// Counts the matches that a partition keeps for the merge.
    ///
    /// - Returns: how many of the first matches have found room. The partition must drop the others.
    mutating func charge(for matches: ArraySlice<FoundRecord>) -> Int {
        var count = matches.count
        while count > 0 {
            let size: Int = matches.prefix(count).reduce(0) { $0 + $1.footprint }
            if self.claim?.grow(by: size) ?? true {
                self.footprint += size
                break
            }
            self.isRefused = true
            count /= 2
        }
        return count
    }

    /// Whether it is certain that a scan of these parts of logs takes little time.
    func isCheap(_ logs: [ByteSlice]) -> Bool {
        let size = logs.reduce(0) { $0 + $1.count }
        return size <= (self.filter.mayBeSlow ? 0 : SearchThreads.inlineBytesMax)
            && logs.allSatisfy(Self.isUncompressed)
    }

    private static func isUncompressed(_ log: ByteSlice) -> Bool {
        var scanner = LogEntryScanner(log)
        do {
            while let entry = try scanner.next() {
                guard case .batch(let view) = entry, view.header.compression == CompressionCodec.none else {
                    return false
                }
            }
            return true
        } catch {
            // The scan reports the damage.
            return false
        }
    }

    /// The complete batches of a response.
    func batches(in answer: FetchResponse.PartitionData, _ scratch: CompressionScratch) throws(RecordError) -> [Batch] {
        guard case .bytes(let bytes) = answer.records else { return [] }
        let aborted = self.readsCommitted ? answer.abortedTransactions ?? [] : []
        var transactions = AbortedTransactionFilter(
            aborted.map { .init(producerID: $0.producerId, firstOffset: $0.firstOffset) })
        var (scanner, batches) = (LogEntryScanner(bytes), [Batch]())
        while let entry = try scanner.next() {
            let view = try entry.asBatch(scratch: scratch)
            var control: ControlRecordType?
            if view.header.isControl {
                var records = try RecordIterator(view, scratch: scratch, limit: Self.bytesMax)
                control = try records.next()?.key.flatMap { ControlRecordType(key: $0) }
            }
            let isDelivered = transactions.accepts(view.header, control: control) && view.header.recordCount > 0
            batches.append(Batch(view: view, isDelivered: isDelivered))
        }
        return batches
    }

    /// Passes the matching records of a batch that are in `range` to `take`, until it returns false.
    ///
    /// - Returns: the offset after what was scanned. A slow filter ends within the batch when the time is up.
    mutating func scan(
        _ batch: Batch, of partition: PartitionIndex, _ range: Range<Offset>, _ scratch: CompressionScratch,
        take: (Record) -> Bool
    ) throws(APIError) -> Offset {
        let header = batch.view.header
        let end = min(header.nextOffset, range.upperBound)
        guard batch.isDelivered, header.baseOffset < end, end > range.lowerBound else {
            self.bytes += batch.view.sizeInBytes
            return end
        }
        do throws(RecordError) {
            guard batch.view.hasValidChecksum, let codec = header.compression else {
                throw RecordError(.corruptBatch, "its checksum or its compression is wrong")
            }
            let bytes = try scratch.decompress(batch.view.records, codec: codec, limit: Self.bytesMax)
            self.bytes += RecordBatchHeader.size + bytes.count
            if header.baseOffset >= range.lowerBound, end == header.nextOffset, !self.filter.mayMatch(records: bytes) {
                self.records += Int(header.recordCount)
                return end
            }
            var records = RecordIterator(header: header, uncompressedRecords: bytes)
            while let record = try records.next(), record.offset < end {
                guard record.offset >= range.lowerBound else { continue }
                self.records += 1
                switch self.filter.verdict(on: record) {
                case .match: if !take(record) { return record.offset + 1 }
                case .mismatch: break
                case .undecided: self.skipped.add(record.offset, of: partition)
                }
                if self.filter.mayBeSlow, self.isLate() { return record.offset + 1 }
            }
            return end
        } catch {
            let cause = error.code == .decompressedTooLarge ? "expands to over 64 MiB" : "is damaged: \(error.message)"
            throw APIError(
                status: 422,
                "the batch of offsets \(header.baseOffset) to \(header.lastOffset) \(cause); "
                    + "skip it with offset or until_offset")
        }
    }
}
