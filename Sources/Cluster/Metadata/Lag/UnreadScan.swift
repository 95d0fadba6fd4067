package import Core
import Wire

/// Finds the first batch that a consumer would receive, and counts those that it would not, from the headers of stored batches.
package struct UnreadScan: Sendable {
    /// An aborted transaction, from its first record to its marker.
    package struct Aborted: Sendable {
        var producerID: ProducerID
        var firstOffset: Offset
        var lastOffset: Offset

        package init(producerID: ProducerID, firstOffset: Offset, lastOffset: Offset) {
            self.producerID = producerID
            self.firstOffset = firstOffset
            self.lastOffset = lastOffset
        }
    }

    /// The offset from which it needs batches; nil when it has ended.
    package private(set) var next: Offset?
    /// The log with what was found so far.
    package private(set) var log: UnreadLog
    private var readsLeft = 1024

    /// Behind the first records it reads on only where there are transactions, and only so far: each report scans for
    /// all committed offsets, and a large lag need not be exact.
    private static let laterReadsMax = 16
    /// In a longer backlog, markers and aborted records after the first unread record count as lag.
    private static let laterOffsetsMax: Int64 = 1000

    /// - Parameter offset: below the end of `log`.
    package init(_ log: UnreadLog, from offset: Offset) {
        self.log = log
        self.next = offset
    }

    /// - Parameter bytes: the stored batches from `next` on. The last one may be incomplete. Empty if there are no more.
    package mutating func take(_ bytes: ByteSlice, aborted: [Aborted]) {
        guard let start = self.next.take() else { return }
        precondition(self.readsLeft > 0, "the scan has asked for a read beyond its limit")
        var offset = bytes.count == 0 ? self.log.end : start
        var position = 0
        var hasTransactions = false
        while bytes.count - position >= RecordBatchHeader.size {
            let header = withExtendedLifetime(bytes) {
                RecordBatchHeader(reading: bytes.pointer + position)
            }
            // Older formats have no transactions.
            guard header.magic == RecordBatchHeader.currentMagic, header.sizeInBytes >= RecordBatchHeader.size else {
                return self.found(.none)
            }
            if header.isControl || header.recordCount == 0 || Self.isAborted(header, aborted) {
                self.log.skipped += max(0, header.nextOffset - offset)
                self.log.bytes = self.log.bytes.map { max(0, $0 - Int64(header.sizeInBytes)) }
            } else {
                self.log.skipped += max(0, header.baseOffset - offset)
                // The first record of a batch that is partly read says nothing about the age of the others.
                let isWhole = offset <= header.baseOffset
                let hasFirstTime = isWhole && header.timestampType == .createTime && !header.hasDeleteHorizon
                self.found(hasFirstTime ? header.baseTimestamp : header.maxTimestamp)
            }
            hasTransactions = hasTransactions || header.isTransactional
            offset = max(offset, header.nextOffset)
            position += header.sizeInBytes
        }
        self.readsLeft -= 1
        let hasRecords = self.log.first != .unknown
        guard offset < self.log.end else {
            if !hasRecords { self.log.first = .nothing }
            return
        }
        let isWorthwhile = !hasRecords || hasTransactions && self.log.end - offset <= Self.laterOffsetsMax
        if offset > start, self.readsLeft > 0, isWorthwhile { self.next = offset }
    }

    private mutating func found(_ time: Timestamp) {
        guard self.log.first == .unknown else { return }
        self.log.first = .data(time)
        self.readsLeft = Self.laterReadsMax
    }

    private static func isAborted(_ header: RecordBatchHeader, _ aborted: [Aborted]) -> Bool {
        header.isTransactional
            && aborted.contains {
                $0.producerID == header.producerID && $0.firstOffset <= header.lastOffset
                    && header.baseOffset <= $0.lastOffset
            }
    }
}
