import Core
import Wire

/// Applies the compaction rules to batches.
struct BatchCompactor {
    enum Outcome {
        /// The batch is kept unchanged.
        case stays
        case goes
        case isReplaced(ByteSlice)
    }

    let rules: CompactionRules
    let newest: KeyOffsetMap
    let aborted: AbortedRecords
    let scratch: CompressionScratch
    /// Producers with a batch of their current transaction in this pass.
    private var met: Set<ProducerID> = []
    /// The positions of the retained records. Adjacent records form one range.
    private var remaining: [Range<Int>] = []
    private var window = RecordWindow()

    init(rules: CompactionRules, newest: KeyOffsetMap, aborted: AbortedRecords, scratch: CompressionScratch) {
        self.rules = rules
        self.newest = newest
        self.aborted = aborted
        self.scratch = scratch
    }

    // MARK: - Markers

    /// Decides about a control batch. Also returns the aborted transaction that it ends, if consumers must still know
    /// it.
    ///
    /// - Parameter keepsHeader: whether to keep the header if the marker is removed.
    mutating func control(
        _ header: RecordBatchHeader, _ batch: ByteSlice, keepsHeader: Bool
    ) throws(LogError) -> (Outcome, AbortedTransaction?) {
        guard header.recordCount > 0 else { return (keepsHeader ? .stays : .goes, nil) }
        let records = batch[RecordBatchHeader.size..<batch.count]
        let end = try Self.checked(header) { () throws(RecordError) in
            try TransactionEnd(header: header, records: records)
        }
        guard let end else { return (.stays, nil) }
        let isGone = self.met.remove(header.producerID) == nil
        switch self.rules.fate(ofMarker: header, isTransactionGone: isGone) {
        case .goes:
            return (keepsHeader ? .isReplaced(header.withoutRecords) : .goes, nil)
        case .isStamped:
            return (.isReplaced(try self.stamped(header, records)), nil)
        case .stays:
            return (.stays, end.isAbort && !isGone ? self.aborted.transaction(of: header) : nil)
        }
    }

    private func stamped(_ header: RecordBatchHeader, _ records: ByteSlice) throws(LogError) -> ByteSlice {
        let plain = try self.plain(header, records)
        return try self.batch(header, from: plain, ranges: [0..<plain.count], isStamped: true)
    }

    // MARK: - Records

    /// Decides about a batch of records.
    ///
    /// - Parameter keepsHeader: whether to keep the header if all records are removed.
    mutating func data(
        _ header: RecordBatchHeader, _ batch: ByteSlice, keepsHeader: Bool
    ) throws(LogError) -> Outcome {
        if header.isTransactional { self.met.insert(header.producerID) }
        guard header.recordCount > 0 else { return keepsHeader ? .stays : .goes }
        let nothing = keepsHeader ? Outcome.isReplaced(header.withoutRecords) : .goes
        if self.aborted.transaction(of: header) != nil { return nothing }
        if header.baseOffset >= self.rules.endOffset { return .stays }
        let plain = try self.plain(header, batch[RecordBatchHeader.size..<batch.count])
        let selection = try self.select(header, plain)
        if selection.count == 0 { return nothing }
        let isStamped = selection.hasTombstone && self.rules.mustStamp(header)
        if selection.count == header.recordCount, !isStamped { return .stays }
        var remaining = header
        remaining.recordCount = selection.count
        if header.timestampType == .createTime { remaining.maxTimestamp = selection.maxTimestamp }
        return .isReplaced(try self.batch(remaining, from: plain, ranges: self.remaining, isStamped: isStamped))
    }

    private struct Selection {
        var count: Int32 = 0
        var hasTombstone = false
        var maxTimestamp = Timestamp.none
    }

    /// Determines the retained records and stores their positions in `remaining`.
    private mutating func select(_ header: RecordBatchHeader, _ plain: ByteSlice) throws(LogError) -> Selection {
        self.remaining.removeAll(keepingCapacity: true)
        let isPastHorizon = self.rules.isPastHorizon(header)
        var selection = Selection()
        var scanned: Int32 = 0
        let bytes = UnsafeRawBufferPointer(start: plain.pointer, count: plain.count)
        var scanner = RecordScanner(bytes)
        let isKnown =
            header.lastOffset < self.rules.endOffset
            && self.newest.knowsOffsets(from: header.baseOffset, to: header.lastOffset)
        let keys = isKnown ? nil : self.newest
        while self.window.fill(from: &scanner, of: bytes, limit: header.recordCount - scanned, for: keys) {
            scanned += Int32(self.window.records.count)
            for index in self.window.records.indices {
                let record = self.window.records[index]
                let offset = try header.offset(of: record)
                let isSuperseded =
                    keys.map { offset < $0.offset(of: self.window.hashes[index]) } ?? self.newest.isSuperseded(offset)
                let isKept =
                    offset >= self.rules.endOffset
                    || self.rules.keeps(
                        hasKey: record.hasKey, hasValue: record.hasValue, isSuperseded: isSuperseded,
                        isPastHorizon: isPastHorizon)
                if isKept { self.add(record, of: header, to: &selection) }
            }
        }
        withExtendedLifetime(plain) {}
        guard scanned == header.recordCount, scanner.isAtEnd else { throw header.malformed }
        return selection
    }

    private mutating func add(_ record: ScannedRecord, of header: RecordBatchHeader, to selection: inout Selection) {
        selection.count += 1
        if !record.hasValue { selection.hasTombstone = true }
        selection.maxTimestamp = max(
            selection.maxTimestamp, Timestamp(header.baseTimestamp.rawValue &+ record.timestampDelta))
        if let last = self.remaining.last, last.upperBound == record.range.lowerBound {
            self.remaining[self.remaining.count - 1] = last.lowerBound..<record.range.upperBound
        } else {
            self.remaining.append(record.range)
        }
    }

    // MARK: - Batches

    /// The decompressed records.
    private func plain(_ header: RecordBatchHeader, _ records: ByteSlice) throws(LogError) -> ByteSlice {
        try Self.plain(header, records, self.scratch)
    }

    static func plain(
        _ header: RecordBatchHeader, _ records: ByteSlice, _ scratch: CompressionScratch
    ) throws(LogError) -> ByteSlice {
        guard let codec = header.compression else { throw header.malformed }
        guard codec != .none else { return records }
        return try Self.checked(header) { () throws(RecordError) in
            try scratch.decompress(records, codec: codec, limit: RecordIterator.decompressedBytesMax)
        }
    }

    /// Creates a batch of the records in `ranges` of `plain`. With `isStamped` it gets a delete horizon, which is also
    /// the base of the timestamp deltas.
    private func batch(
        _ header: RecordBatchHeader, from plain: ByteSlice, ranges: [Range<Int>], isStamped: Bool
    ) throws(LogError) -> ByteSlice {
        let size = ranges.reduce(0) { $0 + $1.count }
        // With another base timestamp, the deltas may take some more bytes.
        let growth = isStamped ? 8 * Int(header.recordCount) : 0
        var remaining = RemainingBatch(capacity: size + min(growth, size))
        let bytes = UnsafeRawBufferPointer(start: plain.pointer, count: plain.count)
        let horizon = self.rules.deleteHorizon
        let shift = header.baseTimestamp.rawValue &- horizon.rawValue
        for range in ranges {
            let records = UnsafeRawBufferPointer(rebasing: bytes[range])
            guard isStamped, header.timestampType == .createTime else {
                remaining.append(records)
                continue
            }
            var scanner = RecordScanner(records)
            while let record = scanner.next() {
                remaining.append(record, of: records, timestampDelta: record.timestampDelta &+ shift)
            }
        }
        withExtendedLifetime(plain) {}
        let finished = isStamped ? header.stamped(deleteHorizon: horizon) : header
        do throws(RecordError) {
            return try remaining.finish(finished, scratch: self.scratch)
        } catch {
            throw LogError(.corruptBatch, "batch \(header.baseOffset): \(error)")
        }
    }

    private static func checked<Result>(
        _ header: RecordBatchHeader, _ body: () throws(RecordError) -> Result
    ) throws(LogError) -> Result {
        do throws(RecordError) {
            return try body()
        } catch {
            throw LogError(.corruptBatch, "batch \(header.baseOffset): \(error)")
        }
    }
}

extension RecordBatchHeader {
    /// The offset of a record. Throws `corruptBatch` if it is outside of the batch.
    func offset(of record: ScannedRecord) throws(LogError) -> Offset {
        guard record.offsetDelta >= 0, record.offsetDelta <= self.lastOffsetDelta else { throw self.malformed }
        return self.baseOffset + Int64(record.offsetDelta)
    }

    var malformed: LogError {
        LogError(.corruptBatch, "the records of batch \(self.baseOffset) are invalid")
    }
}
