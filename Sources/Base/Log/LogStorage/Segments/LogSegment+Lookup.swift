import Core
import System
import Wire

/// The position of a batch in a segment.
struct BatchPlace: Hashable, Sendable {
    var position: Int
    var size: Int
    var baseOffset: Offset
}

extension BatchPlace {
    init(_ batch: StoredBatch) {
        self.init(position: batch.position, size: batch.size, baseOffset: batch.baseOffset)
    }
}

/// A search for a batch by offset. It is already done, or has to read the segment's files, which does not require the
/// log's lock.
enum BatchLookup: Sendable {
    case found(BatchPlace)
    /// A search of the written batches. If they all end before the offset, the first unwritten batch is the result.
    case search(Search, unwritten: BatchPlace?)

    struct Search: Sendable {
        enum Start: Sendable {
            /// A batch begins at this position, at or before the offset.
            case position(Int)
            /// The closed index has the position.
            case index(SegmentIndex<OffsetIndexEntry>, relativeOffset: Int64)
        }

        var log: FileSlot
        /// Searches the first batch whose last offset is at least this one.
        var offset: Offset
        var start: Start
        /// The number of bytes to search.
        var size: Int
        /// Whether these bytes are known to be written. Otherwise the search waits for the queued writes.
        var isWritten = false

        /// Finds the batch; nil if the segment has none. May block on the disk.
        ///
        /// Indexes have no checksum, so they can be damaged without notice. If an entry points past the offset or not
        /// to a batch, the segment is read from its start, so that no record is skipped.
        func batch() throws(LogError) -> StoredBatch? {
            guard self.size > 0 else { return nil }
            let position: Int
            switch self.start {
            case .position(let known): position = known
            case .index(let index, let relativeOffset):
                position = try LogError.storage { () throws(FileSystemError) in
                    Int(try index.writtenEntries { Int64($0.relativeOffset) <= relativeOffset }.last?.position ?? 0)
                }
            }
            let file = try LogError.storage { () throws(FileSystemError) in
                try self.isWritten ? self.log.fileAsWritten() : self.log.file()
            }
            if position > 0 {
                do {
                    var cursor = StoredBatchCursor(file: file, from: position, to: self.size)
                    if let first = try cursor.next(), first.baseOffset <= self.offset {
                        return try first.lastOffset >= self.offset ? first : self.batch(&cursor)
                    }
                } catch {
                    guard error.code == .corruptBatch else { throw error }
                }
            }
            var cursor = StoredBatchCursor(file: file, from: 0, to: self.size)
            return try self.batch(&cursor)
        }

        /// The next batch that does not end before the offset.
        fileprivate func batch(_ cursor: inout StoredBatchCursor) throws(LogError) -> StoredBatch? {
            while let batch = try cursor.next() {
                if batch.lastOffset >= self.offset { return batch }
            }
            return nil
        }
    }

    /// Finds the batch; nil if the segment has none. May block on the disk unless it was already found.
    func batch() throws(LogError) -> BatchPlace? {
        switch self {
        case .found(let place): return place
        case .search(let search, let unwritten): return try search.batch().map { BatchPlace($0) } ?? unwritten
        }
    }

    /// The batch does not begin before this position, unless the index is damaged.
    var positionMin: Int {
        switch self {
        case .found(let place): return place.position
        case .search(let search, _):
            guard case .position(let position) = search.start else { return 0 }
            return position
        }
    }
}

extension LogSegment {
    /// Searches the first batch whose last offset is at least `offset`. Does not read files.
    func lookup(_ offset: Offset) -> BatchLookup {
        if let place = self.tail.first(atOrAfter: offset) {
            return .found(
                BatchPlace(position: Int(place.position), size: Int(place.size), baseOffset: place.baseOffset))
        }
        do throws(LogError) {
            return try self.lookupWithoutWaiting(offset)
        } catch {
            // A search of the whole file reports the damaged batch.
            return .search(self.search(offset), unwritten: nil)
        }
    }

    /// Searches the unwritten batches at once, so that the remaining search does not wait for their writes.
    private func lookupWithoutWaiting(_ offset: Offset) throws(LogError) -> BatchLookup {
        var search = self.search(offset)
        search.size = self.writtenSize
        search.isWritten = true
        let unwritten = try self.firstUnwrittenBatch()
        guard let unwritten, unwritten.baseOffset <= offset else { return .search(search, unwritten: unwritten) }
        var start = unwritten.position
        if case .position(let indexed) = search.start, (start..<self.size).contains(indexed) { start = indexed }
        var cursor = self.unwrittenBatches(from: start, count: self.size - start)
        guard let batch = try search.batch(&cursor) else { return .search(search, unwritten: nil) }
        return .found(BatchPlace(batch))
    }

    private func firstUnwrittenBatch() throws(LogError) -> BatchPlace? {
        guard self.writtenSize < self.size else { return nil }
        var cursor = self.unwrittenBatches(from: self.writtenSize, count: RecordBatchHeader.size)
        return try cursor.next().map { BatchPlace($0) }
    }

    /// A cursor for the headers within `count` bytes.
    private func unwrittenBatches(from position: Int, count: Int) -> StoredBatchCursor {
        guard let file = self.held.region(at: position, count: count)?.owner as? OpenFile else {
            preconditionFailure("every byte of a segment is in its file or in memory")
        }
        return StoredBatchCursor(file: file, from: position, to: self.size)
    }

    /// Creates a search in the segment's files for the first batch whose last offset is at least `offset`.
    func search(_ offset: Offset) -> BatchLookup.Search {
        BatchLookup.Search(log: self.log, offset: offset, start: self.searchStart(offset), size: self.size)
    }

    private func searchStart(_ offset: Offset) -> BatchLookup.Search.Start {
        let relative = offset.rawValue - self.baseOffset.rawValue
        guard relative > 0 else { return .position(0) }
        guard let known = self.offsetIndex.lastEntryInMemory(where: { Int64($0.relativeOffset) <= relative }) else {
            return .index(self.offsetIndex.inFile, relativeOffset: relative)
        }
        return .position(Int(known.entry?.position ?? 0))
    }

    /// The first batch whose last offset is at least `offset`; nil if there is none.
    func batch(atOrAfter offset: Offset) throws(LogError) -> BatchPlace? {
        try self.lookup(offset).batch()
    }

    /// The same batch read from the file, with its header.
    func storedBatch(atOrAfter offset: Offset) throws(LogError) -> StoredBatch? {
        try self.search(offset).batch()
    }
}
