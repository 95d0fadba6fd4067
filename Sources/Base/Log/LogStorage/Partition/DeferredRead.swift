import Core
import System
import Wire

/// The result of a read, or the remaining work.
package enum ReadPlan: Sendable {
    /// The read was answered from memory.
    case ready(LogRead)
    /// Run it on a thread that may block on the disk, or directly if blocking does not matter.
    case deferred(DeferredRead)

    /// The result. May block on the disk.
    package func perform() throws(LogError) -> LogRead {
        switch self {
        case .ready(let read): return read
        case .deferred(let read): return try read.perform()
        }
    }
}

/// A read that searches files without the log's lock. This is safe because segments only grow, and deleted files remain
/// readable. A concurrent truncation affects only records above the high watermark. It never waits for queued writes.
package struct DeferredRead: Sendable {
    struct Request: Sendable {
        var offset: Offset
        var maxBytes: Int
        var minOneBatch: Bool
    }

    /// The part of a segment that may contain the requested records.
    struct Piece: Sendable {
        var log: FileSlot
        var segmentBaseOffset: Offset
        var size: Int
        var writtenSize: Int
        var held: HeldBatches
        var first: BatchLookup
        /// The batch at which the read ends; nil for the end of the segment.
        var end: BatchLookup?
    }

    let request: Request
    let pieces: [Piece]
    /// Nil if the read has no aborted transactions, or if they are not requested.
    let aborted: AbortedTransactionSearch?
    /// Nil unless the read may meet empty batches that it must leave out.
    let spareHeaders: SpareHeaders?
    let endPosition: LogPosition

    /// The maximum size of the result, unless the first batch is larger. At least 1.
    package var bytesMax: Int {
        max(1, min(self.request.maxBytes, self.pieces.reduce(0) { $0 + $1.size - $1.first.positionMin }))
    }

    /// Whether all headers of the result have to be read, to leave out `SpareHeaders`.
    package var readsAllHeaders: Bool { self.spareHeaders != nil }

    /// Finds the batches; may block on the disk. Throws the same errors as `PartitionLog.read`, except
    /// `offsetOutOfRange`.
    package func perform() throws(LogError) -> LogRead {
        var read = try self.batches()
        if let aborted = self.aborted { read.abortedTransactions = aborted.transactions(in: read) }
        return read
    }

    private func batches() throws(LogError) -> LogRead {
        var skipped: (piece: Piece, place: BatchPlace)?
        for piece in self.pieces {
            guard let first = try piece.first.batch() else { continue }
            let end = try piece.end?.batch()?.position ?? piece.size
            guard let spareHeaders = self.spareHeaders else {
                return try piece.read(self.request, first: first, end: end)
            }
            let run = try piece.run(without: spareHeaders, in: first.position..<max(first.position, end), self.request)
            if let first = run.first { return try piece.read(self.request, first: first, end: run.end) }
            if let place = run.skipped { skipped = (piece, place) }
            if piece.end != nil || run.end < end { break }
        }
        // No batch follows, so the reader needs this one to get past the gap.
        guard let (piece, place) = skipped else { return LogRead(emptyAt: self.endPosition) }
        return try piece.read(self.request, first: place, end: place.position + place.size)
    }
}

extension DeferredRead.Piece {
    /// The first consecutive batches at `positions` that are not spare, and the last spare one before them.
    fileprivate func run(
        without spareHeaders: SpareHeaders, in positions: Range<Int>, _ request: DeferredRead.Request
    ) throws(LogError) -> (skipped: BatchPlace?, first: BatchPlace?, end: Int) {
        guard !positions.isEmpty else { return (nil, nil, positions.upperBound) }
        let region = try self.region(at: positions.lowerBound, count: positions.count)
        guard let file = region.owner as? OpenFile else { preconditionFailure("a segment's region belongs to a file") }
        var cursor = StoredBatchCursor(file: file, from: positions.lowerBound, to: positions.lowerBound + region.count)
        var skipped: BatchPlace?
        var first: BatchPlace?
        do throws(LogError) {
            while let batch = try cursor.next() {
                let isSpare = spareHeaders.contains(batch)
                if let first {
                    if batch.position - first.position >= request.maxBytes { break }
                    if isSpare { return (skipped, first, batch.position) }
                } else {
                    let place = BatchPlace(batch)
                    if isSpare { skipped = place } else { first = place }
                }
            }
        } catch {
            // The batches before a damaged one remain readable.
            guard error.code == .corruptBatch, first != nil else { throw error }
        }
        return (skipped, first, cursor.endPosition)
    }

    /// The result if it takes no file call; otherwise nil.
    func readFromMemory(_ request: DeferredRead.Request) -> LogRead? {
        guard case .found(let first) = self.first else { return nil }
        var end = self.size
        switch self.end {
        case nil: break
        case .found(let place): end = place.position
        case .search: return nil
        }
        let count = request.byteCount(from: first, to: end)
        guard count > 0 else { return self.result(nil, of: request, first: first, end: end) }
        let region =
            self.held.region(at: first.position, count: count)
            ?? self.log.fileIfOpen.map { self.writtenRegion(of: $0, at: first.position, count: count) }
        return region.map { self.result($0, of: request, first: first, end: end) }
    }

    fileprivate func read(_ request: DeferredRead.Request, first: BatchPlace, end: Int) throws(LogError) -> LogRead {
        let count = request.byteCount(from: first, to: end)
        let region = count > 0 ? try self.region(at: first.position, count: count) : nil
        return self.result(region, of: request, first: first, end: end)
    }

    private func region(at position: Int, count: Int) throws(LogError) -> FileRegion {
        if let held = self.held.region(at: position, count: count) { return held }
        let file = try LogError.storage { () throws(FileSystemError) in try self.log.fileAsWritten() }
        return self.writtenRegion(of: file, at: position, count: count)
    }

    /// The region ends with the written batches. The next read finds the other batches.
    private func writtenRegion(of file: OpenFile, at position: Int, count: Int) -> FileRegion {
        let writtenCount = min(count, self.writtenSize - position)
        return FileRegion(owner: file, descriptor: file.descriptor, offset: Int64(position), count: writtenCount)
    }

    private func result(_ region: FileRegion?, of request: DeferredRead.Request, first: BatchPlace, end: Int) -> LogRead
    {
        let position = LogPosition(
            offset: request.offset, segmentBaseOffset: self.segmentBaseOffset, positionInSegment: first.position)
        guard let region else { return LogRead(emptyAt: position) }
        return LogRead(
            region: region, position: position, baseOffset: first.baseOffset,
            isFirstBatchIncomplete: region.count < first.size, availableBytes: end - first.position)
    }
}

extension DeferredRead.Request {
    fileprivate func byteCount(from first: BatchPlace, to end: Int) -> Int {
        min(self.minOneBatch ? max(self.maxBytes, first.size) : self.maxBytes, end - first.position)
    }
}

extension LogRead {
    init(emptyAt position: LogPosition) {
        self.init(region: nil, position: position, baseOffset: position.offset, isFirstBatchIncomplete: false)
    }
}
