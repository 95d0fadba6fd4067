import Core
import System

extension LogSegment {
    /// Creates a segment without files. `random` determines its jitter.
    static func new(
        folder: String, baseOffset: Offset, configuration: LogConfiguration, now: Timestamp,
        random: inout SeededRandom, cache: OpenFileCache
    ) -> LogSegment {
        let jitterMax = min(configuration.segmentJitterMilliseconds, configuration.segmentMilliseconds)
        let jitter = jitterMax > 0 ? Int64.random(in: 0..<jitterMax, using: &random) : 0
        return LogSegment(
            folder: folder, baseOffset: baseOffset, size: 0, created: now, rollJitter: jitter, cache: cache)
    }

    /// The state of a segment's index files.
    enum IndexCondition {
        case intact
        /// An index is missing or invalid. All indexes must be rebuilt.
        case damaged
    }

    /// Loads the files of an existing segment as closed.
    ///
    /// `sizes` has the sizes of all files in the directory by name.
    func load(sizes: [String: Int64], modified: Timestamp, configuration: LogConfiguration) throws(LogError)
        -> IndexCondition
    {
        self.modified = modified
        let log = sizes[SegmentFileName.name(self.baseOffset, .log)] ?? 0
        guard let size = Int32(exactly: log) else {
            throw LogError(.corruptFile, "\(self.log.path) has \(log) bytes, more than the maximum")
        }
        self.size = Int(size)
        self.writtenOutSize = self.size
        var condition = IndexCondition.intact
        let offsets = sizes[SegmentFileName.name(self.baseOffset, .offsetIndex)]
        let times = sizes[SegmentFileName.name(self.baseOffset, .timeIndex)]
        let (offsetSlot, timeSlot) = (self.offsetIndex.slot, self.timeIndex.slot)
        if let offsets, let times {
            self.offsetIndex = try LogError.storage { () throws(FileSystemError) in
                try SegmentIndex(closed: offsetSlot, fileSize: offsets)
            }
            self.timeIndex = try LogError.storage { () throws(FileSystemError) in
                try SegmentIndex(closed: timeSlot, fileSize: times)
            }
            if let last = self.offsetIndex.last, Int(last.position) >= self.size { condition = .damaged }
            let hasInvalidEntries =
                Int64(self.offsetIndex.count * OffsetIndexEntry.size) != offsets
                || Int64(self.timeIndex.count * TimeIndexEntry.size) != times
            if self.size > 0, hasInvalidEntries { condition = .damaged }
            if self.size > 0, condition == .intact, try self.lacksIndexEntries(configuration) { condition = .damaged }
        } else if self.size > 0 {
            condition = .damaged
        }
        if let aborted = sizes[SegmentFileName.name(self.baseOffset, .transactionIndex)] {
            do {
                self.abortedTransactions = try TransactionIndex(in: self.abortedTransactions.slot, size: aborted)
                // The file exists only with entries. Zeros look like one.
                let first = self.abortedTransactions.entries.first?.lastOffset ?? 0
                if first <= 0 || first < self.baseOffset, self.size > 0 { condition = .damaged }
            } catch {
                guard error.code == .corruptFile else { throw error }
                condition = .damaged
            }
        }
        if let last = self.timeIndex.last {
            self.maxTimestamp = MaxTimestamp(
                timestamp: last.timestamp, offset: self.baseOffset + Int64(last.relativeOffset))
        }
        return condition
    }

    /// Whether an index is empty although the first batches need an entry. Searches by time and retention would miss the
    /// timestamps of the segment, and every read would begin at its start.
    private func lacksIndexEntries(_ configuration: LogConfiguration) throws(LogError) -> Bool {
        let interval = configuration.indexIntervalBytes
        let (hasNoTimes, hasNoOffsets) = (self.timeIndex.count == 0, self.offsetIndex.count == 0)
        // A small segment may have been filled in several runs, each of which counts the interval anew.
        guard hasNoTimes || hasNoOffsets && self.size / 16 > interval else { return false }
        var cursor = StoredBatchCursor(file: try self.openFile(), from: 0, to: self.size)
        do throws(LogError) {
            while let batch = try cursor.next() {
                if hasNoTimes, batch.maxTimestamp > 0 { return true }
                if batch.position > interval { return hasNoOffsets }
            }
        } catch {
            // Rebuilding the indexes would not help.
            guard error.code == .corruptBatch else { throw error }
        }
        return false
    }

    /// Whether an intact batch is newer than `maxTimestamp`. Reads the batch headers after the last entry of the time index.
    func hasUnknownTimestamp() throws(LogError) -> Bool {
        guard let last = self.timeIndex.last else { return false }
        do throws(LogError) {
            let indexed = try self.batch(atOrAfter: self.baseOffset + Int64(last.relativeOffset))
            let file = try self.openFile()
            var cursor = StoredBatchCursor(file: file, from: indexed?.position ?? self.size, to: self.size)
            while let batch = try cursor.next() {
                if batch.maxTimestamp > self.maxTimestamp.timestamp { return try batch.hasValidChecksum(in: file) }
            }
        } catch {
            guard error.code == .corruptBatch else { throw error }
        }
        return false
    }

    /// The last offset in the headers that can still be read from any of `positions` on; nil if there is none.
    func lastOffset(from positions: [Int], to endPosition: Int) throws(LogError) -> Offset? {
        var last: Offset?
        for position in positions {
            var cursor = StoredBatchCursor(file: try self.openFile(), from: position, to: endPosition)
            do throws(LogError) {
                while let batch = try cursor.next() {
                    // The damage may be in a header, so the last one counts.
                    if self.relative(batch.lastOffset) != nil { last = batch.lastOffset }
                }
            } catch {
                guard error.code == .corruptBatch else { throw error }
            }
        }
        return last
    }

    /// Whether the loaded files have neither batches nor index entries, so that there is nothing to recover.
    var isUnused: Bool {
        self.size == 0 && self.offsetIndex.count == 0 && self.timeIndex.count == 0
            && self.abortedTransactions.entries.isEmpty
    }

    /// Whether an index has an entry at or after `offset`. If this is the offset after the last batch, the entry is
    /// damaged, and those of the next batches could not follow it.
    func hasIndexEntry(atOrAfter offset: Offset) -> Bool {
        let relative = max(self.offsetIndex.last?.relativeOffset ?? -1, self.timeIndex.last?.relativeOffset ?? -1)
        return Int64(relative) >= offset - self.baseOffset
            || self.abortedTransactions.entries.last.map { $0.lastOffset >= offset } ?? false
    }

    /// Clears the indexes and states of the segment, before they are rebuilt.
    func resetForRebuilding() throws(FileSystemError) {
        self.size = 0
        self.maxTimestamp = MaxTimestamp(timestamp: .none, offset: .unknown)
        self.tail.removeAll()
        self.lastBatch = nil
        self.offsetIndex = try SegmentIndex(emptying: self.offsetIndex.slot)
        self.timeIndex = try SegmentIndex(emptying: self.timeIndex.slot)
        self.abortedTransactions = try TransactionIndex(emptying: self.abortedTransactions.slot)
    }

    /// Makes the written contents of the index files survive a power loss. Blocks on the disk.
    func synchronizeIndexes() throws(FileSystemError) {
        for slot in self.slots where slot !== self.log { try slot.fileIfPresent()?.synchronize() }
    }

    /// Removes a transaction index without entries, which the next opening would take for a damaged one. A power loss may
    /// undo it.
    func removeEmptyTransactionIndex() throws(FileSystemError) {
        if self.abortedTransactions.entries.isEmpty { try self.abortedTransactions.slot.remove() }
    }

    /// Makes a loaded segment the active one.
    func reopen() throws(FileSystemError) {
        try self.offsetIndex.reopen()
        try self.timeIndex.reopen()
    }

    /// The offset after the last batch, found with the last index entry. Throws `corruptBatch` if the file does not end
    /// with a complete batch, or if the offsets are not ascending.
    func endOffset() throws(LogError) -> Offset {
        if let entry = self.offsetIndex.last {
            let indexed = self.baseOffset + Int64(entry.relativeOffset)
            do throws(LogError) {
                return try self.endOffset(from: Int(entry.position), atLeast: indexed + 1)
            } catch {
                // Bits of an index may turn unnoticed: the segment is read from its beginning then.
                guard error.code == .corruptBatch else { throw error }
            }
        }
        return try self.endOffset(from: 0, atLeast: self.baseOffset)
    }

    /// Reads all batch headers. Throws like `endOffset`, and also if the last offset is too high for the segment.
    func checkOrder() throws(LogError) {
        let end = try self.endOffset(from: 0, atLeast: self.baseOffset)
        guard end > self.baseOffset, self.relative(end - 1) == nil else { return }
        throw LogError(.corruptBatch, "\(self.log.path) ends at \(end), too far from its base offset")
    }

    /// The offset after the last of the batches from `position` on.
    private func endOffset(from position: Int, atLeast least: Offset) throws(LogError) -> Offset {
        var end = self.baseOffset
        var newest = self.maxTimestamp
        var last: OffsetIndexEntry?
        var cursor = StoredBatchCursor(file: try self.openFile(), from: position, to: self.size)
        while let batch = try cursor.next() {
            guard batch.baseOffset >= end else {
                throw LogError(.corruptBatch, "\(self.log.path) has a batch at \(batch.baseOffset), after \(end)")
            }
            end = batch.lastOffset + 1
            last = self.relative(batch.lastOffset).map {
                OffsetIndexEntry(relativeOffset: $0, position: Int32(clamping: batch.position))
            }
            if batch.maxTimestamp > newest.timestamp {
                newest = MaxTimestamp(timestamp: batch.maxTimestamp, offset: batch.lastOffset)
            }
        }
        guard end >= least else {
            throw LogError(.corruptBatch, "\(self.log.path) ends at \(end), its index after \(least)")
        }
        self.maxTimestamp = newest
        self.lastBatch = last
        return end
    }

    /// Truncates the segment before the batch that contains `offset`. Returns the offset after the last remaining
    /// batch, at most `offset`.
    ///
    /// The files are truncated in the page cache when this returns. A power loss may undo it until they are
    /// synchronized.
    func truncate(to offset: Offset) throws(LogError) -> Offset {
        let cut = try self.batch(atOrAfter: offset)
        let endOffset = min(offset, cut?.baseOffset ?? offset)
        self.tail.removeAll(from: endOffset)
        guard let cut else { return endOffset }
        let last = self.baseOffset
        try LogError.storage { () throws(FileSystemError) in
            try self.log.file().truncate(to: Int64(cut.position))
            try self.offsetIndex.truncate { last + Int64($0.relativeOffset) < endOffset }
            try self.timeIndex.truncate { last + Int64($0.relativeOffset) < endOffset }
            try self.abortedTransactions.truncate(to: endOffset)
        }
        self.size = cut.position
        self.writtenOutSize = min(self.writtenOutSize, self.size)
        self.restartAccounting()
        _ = try self.endOffset()
        return endOffset
    }
}
