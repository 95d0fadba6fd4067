package import Core
import Log
import Wire

/// The batches of a log in the order of their offsets.
package struct BatchList: Hashable, Sendable {
    /// The batches in ascending order. They do not overlap but may have gaps.
    package private(set) var batches: [BatchDigest] = []
    /// The known start of the log. Earlier batches were removed.
    package private(set) var startOffset: Offset
    /// The offset after the last batch.
    package private(set) var endOffset: Offset

    package init(startingAt offset: Offset = 0) {
        self.startOffset = offset
        self.endOffset = offset
    }

    /// The first offset of each transaction without a marker.
    var openTransactions: [ProducerID: Offset] {
        self.batches.reduce(into: [:]) { starts, batch in
            guard batch.isTransactional else { return }
            starts[batch.producer] = batch.isMarker ? nil : starts[batch.producer] ?? batch.baseOffset
        }
    }

    package mutating func append(_ batch: BatchDigest) {
        precondition(batch.baseOffset >= self.endOffset, "\(batch) does not follow \(self.endOffset)")
        self.batches.append(batch)
        self.endOffset = batch.endOffset
    }

    /// Removes all batches that end after `offset`.
    package mutating func truncate(to offset: Offset) {
        while let last = self.batches.last, last.endOffset > offset { self.batches.removeLast() }
        self.endOffset = min(self.endOffset, max(self.startOffset, self.batches.last?.endOffset ?? offset))
    }

    /// Removes all batches. The log now starts at `offset`.
    package mutating func reset(to offset: Offset) {
        self.batches.removeAll(keepingCapacity: true)
        self.startOffset = offset
        self.endOffset = offset
    }

    /// The index of the first batch that ends after `offset`.
    package func index(after offset: Offset) -> Int {
        self.batches.partitioningIndex { $0.endOffset > offset }
    }

    /// The batch that contains `offset`.
    package func batch(at offset: Offset) -> BatchDigest? {
        let index = self.index(after: offset)
        guard index < self.batches.count, self.batches[index].baseOffset <= offset else { return nil }
        return self.batches[index]
    }
}

/// A summary of a stored batch. Two summaries are equal if the batches have the same bytes.
package struct BatchDigest: Hashable, Sendable, CustomStringConvertible {
    package var baseOffset: Offset
    /// The offset after the last record.
    package var endOffset: Offset
    package var epoch: LeaderEpoch
    /// A hash of all bytes including the header.
    package var bytes: UInt64
    /// The size in bytes, and the time of the newest record.
    var size = 0
    var timestamp = Timestamp(0)
    /// A hash of the bytes after the header.
    var records: UInt64 = 0
    var isEmpty = false
    /// Whether one of its offsets has no record.
    var hasHoles = false
    var producer = ProducerID.none
    var producerEpoch = ProducerEpoch.none
    var isTransactional = false
    var isMarker = false
    var isAbort = false

    package init(baseOffset: Offset, endOffset: Offset, epoch: LeaderEpoch, bytes: UInt64) {
        self.baseOffset = baseOffset
        self.endOffset = endOffset
        self.epoch = epoch
        self.bytes = bytes
    }

    init(_ batch: RecordBatchView) {
        self.init(
            baseOffset: batch.header.baseOffset, endOffset: batch.header.nextOffset, epoch: batch.header.leaderEpoch,
            bytes: batch.bytes.withUnsafeBytes { UInt64.digest($0) })
        (self.size, self.timestamp) = (batch.header.sizeInBytes, batch.header.maxTimestamp)
        self.records = batch.records.withUnsafeBytes { UInt64.digest($0) }
        self.isEmpty = batch.header.recordCount == 0
        self.hasHoles = batch.header.recordCount <= batch.header.lastOffsetDelta
        self.producer = batch.header.producerID
        self.producerEpoch = batch.header.producerEpoch
        (self.isTransactional, self.isMarker) = (batch.header.isTransactional, batch.header.isControl)
        let end = Result { () throws(RecordError) in try TransactionEnd(header: batch.header, records: batch.records) }
        if case .success(let end?) = end { self.isAbort = end.isAbort }
    }

    /// What compaction does not change.
    var range: [Int64] { [self.baseOffset.rawValue, self.endOffset.rawValue, Int64(self.epoch.rawValue)] }

    package var description: String {
        "\(self.baseOffset)..<\(self.endOffset) of epoch \(self.epoch) (\(String(self.bytes, radix: 16)))"
    }
}
