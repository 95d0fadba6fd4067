import Core
import System

/// Checks the base offsets of batches in the compacted part of a log, where a gap alone proves no damage.
///
/// A batch with a damaged base offset overlaps a neighbour, leaves its segment, or has moved within a gap. The last case is
/// found by the index entry that `LogSegment.appended` gives to each batch beside a gap.
struct OffsetVerification {
    private let segment: LogSegment
    /// The base offset of the next segment, or the log end offset.
    private let endOffset: Offset
    /// The index of the last entry of the offset index that is before the current batch.
    private var passedEntry = -1

    init(of segment: LogSegment, endOffset: Offset) {
        self.segment = segment
        self.endOffset = endOffset
    }

    /// Reads the headers of all batches that may belong to `offsets`, and those of their neighbours. May block on the disk.
    ///
    /// Throws `corruptBatch` if one is not at its offset.
    mutating func check(_ offsets: Range<Offset>) throws(LogError) {
        let segment = self.segment
        var cursor = StoredBatchCursor(
            file: try segment.openFile(), from: try self.start(before: offsets.lowerBound), to: segment.size)
        var end = segment.baseOffset
        var next = try cursor.next()
        while let batch = next {
            next = try cursor.next()
            let following = next?.baseOffset ?? self.endOffset
            guard batch.baseOffset >= end, batch.lastOffset < following else {
                throw self.damage(of: batch, "which its neighbours contradict", remedy: "elect another replica")
            }
            let isBesideGap = batch.baseOffset > end || batch.lastOffset + 1 < following
            if isBesideGap, batch.header != nil, try !self.agreesWithIndex(batch) {
                throw self.damage(
                    of: batch, "which the index contradicts",
                    remedy: "elect another replica, or delete the .index file if only that is damaged")
            }
            guard batch.baseOffset < offsets.upperBound else { return }
            end = batch.lastOffset + 1
        }
    }

    /// The position of a batch that was appended before `offset`, or 0. A search for `offset` itself would pass a batch
    /// whose offset has become smaller.
    private mutating func start(before offset: Offset) throws(LogError) -> Int {
        let segment = self.segment
        let relative = offset - segment.baseOffset
        let found = try LogError.storage { () throws(FileSystemError) in
            try segment.offsetIndex.lastEntry { Int64($0.relativeOffset) < relative }
        }
        guard let found else { return 0 }
        self.passedEntry = found.index - 1
        return try segment.batch(atOrAfter: segment.baseOffset + Int64(found.entry.relativeOffset))?.position ?? 0
    }

    /// False only if the batch has an index entry with another offset.
    private mutating func agreesWithIndex(_ batch: StoredBatch) throws(LogError) -> Bool {
        guard let relative = try self.indexedOffset(of: batch) else { return true }
        let indexed = self.segment.baseOffset + Int64(relative)
        guard indexed > batch.lastOffset else { return indexed == batch.lastOffset }
        // Kafka may write one entry for several batches, with the position of the first and the offset of the last.
        return try self.segment.storedBatch(atOrAfter: indexed)?.lastOffset == indexed
    }

    private mutating func indexedOffset(of batch: StoredBatch) throws(LogError) -> Int32? {
        let segment = self.segment
        guard batch.position > 0 else {
            let first = try LogError.storage { () throws(FileSystemError) in try segment.timeIndex.entry(after: -1) }
            return first.flatMap { $0.timestamp == batch.maxTimestamp ? $0.relativeOffset : nil }
        }
        while true {
            let passed = self.passedEntry
            let entry = try LogError.storage { () throws(FileSystemError) in
                try segment.offsetIndex.entry(after: passed)
            }
            guard let entry, Int(entry.position) <= batch.position else { return nil }
            self.passedEntry += 1
            if Int(entry.position) == batch.position { return entry.relativeOffset }
        }
    }

    private func damage(of batch: StoredBatch, _ cause: String, remedy: String) -> LogError {
        LogError(
            .corruptBatch,
            "\(self.segment.log.path) has offset \(batch.baseOffset) at position \(batch.position), \(cause); "
                + "\(remedy), or delete the records before \(self.endOffset)")
    }
}
