import Core
import System
import Wire

/// A search for the aborted transactions in a read, for `read_committed` consumers.
///
/// It is created together with the read and under the log's lock, because compaction and retention may remove entries
/// before the read is complete. The search itself needs no lock.
struct AbortedTransactionSearch: Sendable {
    /// A segment from which the read may return batches.
    struct Segment: Sendable {
        var log: FileSlot
        var baseOffset: Offset
        /// No batch of the read begins at or after this offset.
        var endOffset: Offset
        /// The bytes that are written.
        var size: Int
        var offsetIndex: SegmentIndex<OffsetIndexEntry>
    }

    let segments: [Segment]
    /// The indexes with transactions that may be in the read, in order.
    let indexes: [TransactionIndex]

    /// The aborted transactions that begin before the end of the batches in `read`, in ascending order of last offset.
    ///
    /// As in Kafka, the end of the batches is only known to the precision of the offset index, so some transactions may
    /// begin after it.
    ///
    /// - Parameter isWhole: whether no limit of bytes has shortened the read. No file is read then.
    func transactions(in read: LogRead, isWhole: Bool = false) -> [AbortedTransaction] {
        guard let region = read.region,
            let segment = self.segments.first(where: { $0.baseOffset == read.position.segmentBaseOffset })
        else { return [] }
        let offset = read.position.offset
        let endOffset =
            isWhole ? segment.endOffset : segment.endOffset(before: read.position.positionInSegment + region.count)
        var found: [AbortedTransaction] = []
        for index in self.indexes {
            guard index.collect(from: offset, to: endOffset, into: &found) else { break }
        }
        return found
    }
}

extension AbortedTransactionSearch.Segment {
    /// An upper bound for the offsets of the batches that begin before `position`.
    fileprivate func endOffset(before position: Int) -> Offset {
        do throws(LogError) {
            let entry = try LogError.storage { () throws(FileSystemError) in
                try self.offsetIndex.writtenEntries { Int($0.position) < position }.next
            }
            guard let entry else { return self.endOffset }
            // Indexes have no checksum. With a wrong end, the consumer would get records of aborted transactions.
            let file = try LogError.storage { () throws(FileSystemError) in try self.log.fileAsWritten() }
            var cursor = StoredBatchCursor(file: file, from: Int(entry.position), to: self.size)
            guard let batch = try cursor.next(), batch.lastOffset == self.baseOffset + Int64(entry.relativeOffset)
            else { return self.endOffset }
            return min(batch.baseOffset, self.endOffset)
        } catch {
            // The list may be longer than necessary, but it is complete.
            return self.endOffset
        }
    }
}

extension PartitionLog {
    /// Creates a search for a read from `offset`, in the segment at `index`, to `endOffset`. Returns nil if the read has
    /// no aborted transactions. Reads no files.
    ///
    /// - Parameter later: the other segments from which the read may return batches.
    func abortedTransactionSearch(
        from offset: Offset, in index: Int, later: [Int], to endOffset: Offset
    ) -> AbortedTransactionSearch? {
        let readEnd = min(endOffset, self.endOffset(ofSegment: later.last ?? index))
        var indexes: [TransactionIndex] = []
        for segment in self.segments[index...] {
            guard let last = segment.abortedTransactions.entries.last else { continue }
            if last.lastOffset >= offset { indexes.append(segment.abortedTransactions) }
            if last.lastStableOffset >= readEnd { break }
        }
        if indexes.isEmpty { return nil }
        let segments = ([index] + later).map { index in
            let segment = self.segments[index]
            return AbortedTransactionSearch.Segment(
                log: segment.log, baseOffset: segment.baseOffset,
                endOffset: min(endOffset, self.endOffset(ofSegment: index)), size: segment.writtenSize,
                offsetIndex: segment.offsetIndex)
        }
        return AbortedTransactionSearch(segments: segments, indexes: indexes)
    }
}
