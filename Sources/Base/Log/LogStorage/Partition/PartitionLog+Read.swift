package import Core
import System
import Wire

/// The result of a read: a part of the log that begins with a batch.
package struct LogRead: Sendable {
    /// The position of the batches, or nil if there are none. Keeps the file open, even if it is deleted.
    package var region: FileRegion?
    /// The requested offset and the position of its batch.
    package var position: LogPosition
    /// The base offset of the first batch. It is after the requested offset if compaction has removed records.
    package var baseOffset: Offset
    /// Whether the region ends within its first batch.
    package var isFirstBatchIncomplete: Bool
    /// The size that the region would have without a limit of bytes.
    package var availableBytes = 0
    /// The aborted transactions that begin before the end of the region, for `read_committed` consumers. Empty if the
    /// read was created without `listsAborted`.
    package var abortedTransactions: [AbortedTransaction] = []
}

extension PartitionLog {
    /// Finds the batches from the one that contains `offset` on.
    ///
    /// The region ends before the batch that contains `endOffset` (the high watermark, last stable offset or log end
    /// offset), at the end of a segment, or after `maxBytes`, possibly within a batch. With `minOneBatch` it has the
    /// whole first batch even if that is larger. Near the end of the log no file is read. Otherwise an index and some
    /// batch headers are read, which may block on the disk; use `planRead` to do this without the lock.
    ///
    /// A region that begins in the file also ends before the first batch that is not written yet.
    ///
    /// The region has no `SpareHeaders`, unless the reader needs one to reach `endOffset`.
    ///
    /// Throws `offsetOutOfRange` if the offset is below `logStartOffset` or above `logEndOffset`, and `offsetMoved` if it is
    /// below `localStartOffset`.
    package func read(
        from offset: Offset, maxBytes: Int, minOneBatch: Bool, endOffset: Offset, listsAborted: Bool = false
    ) throws(LogError) -> LogRead {
        try self.planRead(
            from: offset, maxBytes: maxBytes, minOneBatch: minOneBatch, endOffset: endOffset,
            listsAborted: listsAborted
        ).perform()
    }

    /// Like `read`, but makes no file call. Returns the remaining work if a file has to be opened or read.
    package func planRead(
        from offset: Offset, maxBytes: Int, minOneBatch: Bool, endOffset: Offset, listsAborted: Bool = false
    ) throws(LogError) -> ReadPlan {
        try self.checkInRange(offset)
        let endOffset = min(endOffset, self.logEndOffset)
        guard offset < endOffset else {
            let search = self.storedRead(DeferredRead.Request(offset: offset, maxBytes: 0, minOneBatch: false))
            return search.map { .deferred($0) } ?? .ready(LogRead(emptyAt: self.endPosition))
        }
        guard let index = self.segmentIndex(for: offset) else {
            throw LogError(.offsetMoved, "\(offset) is below the local start offset \(self.localStartOffset)")
        }
        let first = self.piece(index, from: offset, to: endOffset)
        let request = DeferredRead.Request(offset: offset, maxBytes: maxBytes, minOneBatch: minOneBatch)
        let spare = offset < self.spareHeadersEnd
        let known = spare ? nil : first.readFromMemory(request)
        if !listsAborted, let known { return .ready(known) }
        let later = self.successors(of: index, maySkip: spare)
        let aborted =
            listsAborted ? self.abortedTransactionSearch(from: offset, in: index, later: later, to: endOffset) : nil
        if var known, aborted == nil || known.region?.count == known.availableBytes {
            known.abortedTransactions = aborted?.transactions(in: known, isWhole: true) ?? []
            return .ready(known)
        }
        return .deferred(
            DeferredRead(
                request: request, pieces: [first] + later.map { self.piece($0, from: offset, to: endOffset) },
                aborted: aborted,
                spareHeaders: spare
                    ? SpareHeaders(compactedEnd: self.compactedEnd, producers: self.producers.table) : nil,
                endPosition: self.endPosition))
    }

    /// Whether `endOffset` is in a later segment than `offset`, so that a read from `offset` ends before it.
    package func hasSegmentEnd(between offset: Offset, and endOffset: Offset) -> Bool {
        guard offset < self.active.baseOffset, let index = self.segmentIndex(for: offset) else { return false }
        return self.endOffset(ofSegment: index) <= endOffset
    }

    /// The base offset of the first segment, which may be below the log start offset.
    package var storedStartOffset: Offset { self.segments[0].baseOffset }

    /// A read of the batches as they are stored: also below the log start offset, and with `SpareHeaders`. Nil at the log
    /// end offset.
    package func planStoredRead(from offset: Offset, maxBytes: Int) -> DeferredRead? {
        self.storedRead(DeferredRead.Request(offset: offset, maxBytes: maxBytes, minOneBatch: true))
    }

    private func storedRead(_ request: DeferredRead.Request) -> DeferredRead? {
        let offset = request.offset
        guard offset < self.logEndOffset, let index = self.segmentIndex(for: offset) else { return nil }
        let indexes = [index] + self.successors(of: index, maySkip: false)
        return DeferredRead(
            request: request,
            pieces: indexes.map { self.piece($0, from: offset, to: self.logEndOffset) }, aborted: nil,
            spareHeaders: nil, endPosition: self.endPosition)
    }

    /// The segments in which a read continues if compaction has removed all records from its offset to the end of the segment
    /// at `index`.
    ///
    /// - Parameter maySkip: whether the read leaves out `SpareHeaders`, which may be all that a segment has.
    func successors(of index: Int, maySkip: Bool) -> [Int] {
        var found: [Int] = []
        for next in index + 1..<self.segments.count where self.segments[next].size > 0 {
            found.append(next)
            // Only batches with records count for the timestamp.
            guard maySkip, self.segments[next].maxTimestamp.timestamp < 0 else { break }
        }
        return found
    }

    private func piece(_ index: Int, from offset: Offset, to endOffset: Offset) -> DeferredRead.Piece {
        let segment = self.segments[index]
        let isCut = endOffset < self.endOffset(ofSegment: index)
        return DeferredRead.Piece(
            log: segment.log, segmentBaseOffset: segment.baseOffset, size: segment.size,
            writtenSize: segment.writtenSize, held: segment.held, first: segment.lookup(offset),
            end: isCut ? segment.lookup(endOffset) : nil)
    }

    /// The aborted transactions with records from `offset` to `endOffset`, as far as their markers are in the segments.
    package func abortedTransactions(from offset: Offset, to endOffset: Offset) -> [AbortedTransaction] {
        var found: [AbortedTransaction] = []
        var index = self.segmentIndex(for: offset) ?? 0
        while index < self.segments.count {
            let segment = self.segments[index]
            guard segment.abortedTransactions.collect(from: offset, to: endOffset, into: &found) else { break }
            index += 1
        }
        return found
    }

    private func checkInRange(_ offset: Offset) throws(LogError) {
        guard offset >= self.logStartOffset, offset <= self.logEndOffset else {
            throw LogError(
                .offsetOutOfRange, "\(offset) is not within \(self.logStartOffset) to \(self.logEndOffset)")
        }
    }
}
