package import Core
import System
import Wire

/// A search for a record by timestamp. It reads files and may block on the disk. Only creating it requires the log's
/// lock, because segments only grow and deleted files remain readable.
///
/// Headers and indexes only rule batches out. They also count records that were deleted or compacted, so the search goes on
/// until a record itself matches.
package struct TimeLookup: Sendable {
    /// The record that was found.
    package struct Match: Hashable, Sendable {
        package var offset: Offset
        package var timestamp: Timestamp

        package init(offset: Offset, timestamp: Timestamp) {
            self.offset = offset
            self.timestamp = timestamp
        }
    }

    enum Target: Sendable {
        /// The first record that has this timestamp or a later one.
        case notOlderThan(Timestamp)
        /// The first record with the largest timestamp.
        case newest
    }

    /// A segment at the time when the search was created.
    struct Segment: Sendable {
        var log: FileSlot
        var baseOffset: Offset
        var size: Int
        var maxTimestamp: LogSegment.MaxTimestamp
        var offsetIndex: SegmentIndex<OffsetIndexEntry>
        var timeIndex: SegmentIndex<TimeIndexEntry>

        init(_ segment: LogSegment) {
            self.log = segment.log
            self.baseOffset = segment.baseOffset
            self.size = segment.size
            self.maxTimestamp = segment.maxTimestamp
            self.offsetIndex = segment.offsetIndex
            self.timeIndex = segment.timeIndex
        }
    }

    let target: Target
    /// The segments that may have the record, in the order of the log.
    let segments: [Segment]
    /// The log start offset. Records before it are ignored.
    let minOffset: Offset

    /// Returns the record, or nil if there is none. Throws `corruptBatch` if a batch cannot be read.
    package func perform() throws(LogError) -> Match? {
        switch self.target {
        case .notOlderThan(let timestamp):
            for segment in self.segments {
                if let match = try segment.record(notOlderThan: timestamp, from: self.minOffset) { return match }
            }
            return nil
        case .newest:
            var newest: Match?
            let candidates = self.segments.sorted {
                ($1.maxTimestamp.timestamp, $0.baseOffset) < ($0.maxTimestamp.timestamp, $1.baseOffset)
            }
            for segment in candidates {
                let bound = Match(offset: segment.baseOffset, timestamp: segment.maxTimestamp.timestamp)
                guard bound.isNewer(than: newest) else { break }
                if let match = try segment.newestRecord(from: self.minOffset), match.isNewer(than: newest) {
                    newest = match
                }
            }
            return newest
        }
    }
}

extension TimeLookup.Match {
    /// Of two records with the same timestamp, the first one counts. A record without a timestamp never does.
    fileprivate func isNewer(than other: Self?) -> Bool {
        guard let other else { return self.timestamp >= 0 }
        return (self.timestamp, other.offset) > (other.timestamp, self.offset)
    }
}

extension TimeLookup.Segment {
    /// The first record from `minOffset` on that has `timestamp` or a later one.
    fileprivate func record(
        notOlderThan timestamp: Timestamp, from minOffset: Offset
    ) throws(LogError) -> TimeLookup.Match? {
        let start = max(try self.position(before: timestamp), try self.position(of: minOffset))
        var cursor = StoredBatchCursor(file: try self.file(), from: start, to: self.size)
        while let batch = try cursor.next() {
            guard batch.maxTimestamp >= timestamp else { continue }
            var found: TimeLookup.Match?
            try self.forEachRecord(of: batch, from: minOffset) {
                if found == nil, $0.timestamp >= timestamp { found = $0 }
            }
            if let found { return found }
        }
        return nil
    }

    /// The first record from `minOffset` on with the largest timestamp.
    fileprivate func newestRecord(from minOffset: Offset) throws(LogError) -> TimeLookup.Match? {
        if let batch = try self.search(self.maxTimestamp.offset).batch(),
            let match = try self.newestRecord(of: batch, from: minOffset),
            match.timestamp >= self.maxTimestamp.timestamp
        {
            return match
        }
        // The record that the index names is gone. Only the first batch can have deleted records; the headers of the others
        // are exact.
        var cursor = StoredBatchCursor(file: try self.file(), from: try self.position(of: minOffset), to: self.size)
        guard let first = try cursor.next() else { return nil }
        let early = try self.newestRecord(of: first, from: minOffset)
        var newest: StoredBatch?
        while let batch = try cursor.next() {
            if batch.maxTimestamp > newest?.maxTimestamp ?? early?.timestamp ?? .none { newest = batch }
        }
        guard let newest else { return early }
        return try self.newestRecord(of: newest, from: minOffset) ?? early
    }

    private func newestRecord(of batch: StoredBatch, from minOffset: Offset) throws(LogError) -> TimeLookup.Match? {
        var newest: TimeLookup.Match?
        try self.forEachRecord(of: batch, from: minOffset) { if $0.isNewer(than: newest) { newest = $0 } }
        return newest
    }

    private func forEachRecord(
        of batch: StoredBatch, from minOffset: Offset, _ body: (TimeLookup.Match) -> Void
    ) throws(LogError) {
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try self.log.file().readSlice(at: Int64(batch.position), count: batch.size)
        }
        var batches = CheckedBatches(bytes)
        _ = try batches.next()
        do throws(RecordError) {
            var iterator = try EntryRecordIterator(at: bytes, scratch: CompressionScratch())
            while let record = try iterator.next() {
                guard record.offset >= minOffset else { continue }
                body(TimeLookup.Match(offset: record.offset, timestamp: record.timestamp))
            }
        } catch {
            throw LogError(.corruptBatch, "batch \(batch.baseOffset) of \(self.log.path): \(error)")
        }
    }

    private func file() throws(LogError) -> OpenFile {
        try LogError.storage { () throws(FileSystemError) in try self.log.file() }
    }

    /// The position of a batch before which all records are older than `timestamp`.
    private func position(before timestamp: Timestamp) throws(LogError) -> Int {
        // All records up to the entry's offset are at most as new as the entry.
        let entry = try LogError.storage { () throws(FileSystemError) in
            try self.timeIndex.lastEntry { $0.timestamp < timestamp }?.entry
        }
        guard let entry else { return 0 }
        // Indexes have no checksum, so the batch must confirm the entry. Otherwise the segment is read from its start.
        let offset = self.baseOffset + Int64(entry.relativeOffset)
        guard let batch = try self.search(offset).batch(), batch.baseOffset <= offset,
            batch.maxTimestamp == entry.timestamp
        else { return 0 }
        return batch.position
    }

    /// The position of the first batch that does not end before `offset`, or the end.
    private func position(of offset: Offset) throws(LogError) -> Int {
        guard offset > self.baseOffset else { return 0 }
        return try self.search(offset).batch()?.position ?? self.size
    }

    private func search(_ offset: Offset) -> BatchLookup.Search {
        BatchLookup.Search(
            log: self.log, offset: offset,
            start: .index(self.offsetIndex, relativeOffset: offset.rawValue - self.baseOffset.rawValue),
            size: self.size)
    }
}
