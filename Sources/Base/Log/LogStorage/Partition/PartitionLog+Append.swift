package import Core
import System
package import Wire

/// A validated batch to append as leader.
package struct LeaderBatch: Sendable {
    /// The header with its final timestamps and checksum. The log sets the base offset and leader epoch, which the
    /// checksum does not cover.
    package var header: RecordBatchHeader
    /// The records after the header.
    package var records: ByteSlice

    package init(header: RecordBatchHeader, records: ByteSlice) {
        precondition(header.sizeInBytes == RecordBatchHeader.size + records.count)
        self.header = header
        self.records = records
    }
}

/// The result of an append.
package struct AppendResult: Hashable, Sendable {
    /// The log end offset before and after the append.
    package var previousEndOffset: Offset
    package var logEndOffset: Offset
    /// Whether a segment was rolled. Call `prepareFlush` soon, so that it is flushed to disk.
    package var rolled = false

    fileprivate init(at endOffset: Offset) {
        self.previousEndOffset = endOffset
        self.logEndOffset = endOffset
    }
}

extension PartitionLog {
    /// Appends a batch of a producer or a coordinator.
    ///
    /// When it returns, the batch can be read. It survives `kill -9` once `changes` are settled, and a power loss
    /// after a later flush, or a commit of a durable log. If it throws `storage`, any prefix of the batch may have been
    /// written, and recovery decides when the log is opened again. Throws `batchTooLarge` without appending anything if
    /// the batch is larger than a segment.
    ///
    /// - Parameters:
    ///   - transactionVersion: the feature level of the coordinator, for transaction markers.
    ///   - admission: for a producer's batch that begins a transaction.
    package func appendAsLeader(
        _ batch: LeaderBatch, leaderEpoch: LeaderEpoch, origin: AppendOrigin = .client,
        transactionVersion: Int16 = 0, admission: TransactionAdmission = .notRequired, now: Timestamp
    ) throws(LogError) -> (outcome: AppendOutcome, result: AppendResult) {
        guard batch.header.sizeInBytes <= self.configuration.segmentBytes else {
            throw LogError(.batchTooLarge, "a batch of \(batch.header.sizeInBytes) bytes exceeds segment.bytes")
        }
        return try self.changing { () throws(LogError) in
            var result = AppendResult(at: self.logEndOffset)
            var header = batch.header
            header.baseOffset = self.logEndOffset
            header.leaderEpoch = leaderEpoch
            if let outcome = self.producers.obstacle(
                to: header, records: batch.records, origin: origin, transactionVersion: transactionVersion,
                admission: admission, hasStore: self.configuration.storage != .local)
            {
                return (outcome, result)
            }
            result.rolled = try self.active.mustRoll(
                before: header, size: header.sizeInBytes, now: now, configuration: self.configuration)
            if result.rolled { try self.roll(at: header.baseOffset, now: now) }
            try self.note(header, records: batch.records, after: self.logEndOffset, now: now)
            try self.write(header, records: batch.records)
            result.logEndOffset = header.nextOffset
            self.advance(to: result.logEndOffset)
            return (.appended(baseOffset: header.baseOffset, lastOffset: header.lastOffset), result)
        }
    }

    /// Appends batches that a leader has sent, unchanged with their offsets and epochs. An incomplete batch at the end
    /// is ignored.
    ///
    /// Durability is the same as for `appendAsLeader`. Throws `corruptBatch` or `offsetsOutOfOrder` without appending
    /// anything if lengths, checksums or offsets are wrong.
    ///
    /// - Parameter leaderEpoch: the epoch of the leader that has sent the batches; nil if the caller has checked theirs.
    ///   Batches from the first one on that cannot be from this leader are ignored: one of a later epoch, or of an earlier
    ///   epoch than the log has. A leader that was replaced truncates its log and copies the new leader's records while its
    ///   delayed responses still refer to the same part of the file.
    package func appendAsFollower(
        _ bytes: ByteSlice, leaderEpoch: LeaderEpoch? = nil, now: Timestamp
    ) throws(LogError) -> AppendResult {
        let startOffset = self.logStartOffset
        let restartOffset = self.changes.isDeferred ? nil : try self.baseOfBatchAroundStart(bytes)
        let base = restartOffset ?? self.logEndOffset
        let (count, gaps) = try self.checkReplicated(bytes, from: base, leaderEpoch: leaderEpoch)
        if count > 0, base < self.logEndOffset { try self.truncateFully(startingAt: base, now: now) }
        let result = try self.append(replicated: bytes, count: count, gaps: gaps, now: now)
        _ = try self.advanceLogStart(to: startOffset)
        return result
    }

    /// The base offset of the first batch, if the log is empty and starts within that batch; otherwise nil.
    ///
    /// DeleteRecords can put the leader's log start offset there, and a new replica begins at that offset. Its segment must
    /// begin with the whole batch. `appendAsFollower` blocks on the disk for that. With deferred changes it refuses the batch
    /// instead, so the caller must first restart the log at the returned offset.
    package func baseOfBatchAroundStart(_ bytes: ByteSlice) throws(LogError) -> Offset? {
        guard self.segments.count == 1, self.active.size == 0, self.logEndOffset > 0 else { return nil }
        let header: RecordBatchHeader?
        do throws(RecordError) {
            var scanner = LogEntryScanner(bytes)
            header = try scanner.next()?.asBatch(scratch: CompressionScratch()).header
        } catch {
            throw LogError(.corruptBatch, "\(error)")
        }
        guard let header, header.baseOffset >= 0, header.baseOffset < self.logEndOffset,
            self.logEndOffset - header.baseOffset <= Int64(header.lastOffsetDelta)
        else { return nil }
        return header.baseOffset
    }

    /// Appends the first `count` bytes, which `checkReplicated` has accepted.
    private func append(
        replicated bytes: ByteSlice, count: Int, gaps: CompactionGaps.Extent, now: Timestamp
    ) throws(LogError) -> AppendResult {
        try self.changing { () throws(LogError) in
            try self.noteCopiedGaps(gaps)
            var result = AppendResult(at: self.logEndOffset)
            // The first byte that was not passed to `write`.
            var pending = 0
            var position = 0
            while position < count {
                let header = Self.header(in: bytes, at: position)
                if try self.active.mustRoll(
                    before: header, size: header.sizeInBytes, now: now, configuration: self.configuration)
                {
                    try self.write(replicated: bytes[pending..<position])
                    // If there is a gap before the batch, which compaction has left, the new segment begins at the log
                    // end offset if possible.
                    let isNear = header.lastOffset - result.logEndOffset <= Int64(Int32.max)
                    try self.roll(at: isNear ? result.logEndOffset : header.baseOffset, now: now)
                    pending = position
                    result.rolled = true
                }
                let end = position + header.sizeInBytes
                try self.note(
                    header, records: bytes[min(position + RecordBatchHeader.size, end)..<end],
                    after: result.logEndOffset, now: now)
                result.logEndOffset = header.nextOffset
                position = end
            }
            try self.write(replicated: bytes[pending..<count])
            self.advance(to: result.logEndOffset)
            return result
        }
    }

    /// Validates all complete batches. Returns the total size of those to append, and what compaction has left
    /// among them.
    private func checkReplicated(
        _ bytes: ByteSlice, from base: Offset, leaderEpoch: LeaderEpoch?
    ) throws(LogError) -> (size: Int, gaps: CompactionGaps.Extent) {
        var scanner = LogEntryScanner(bytes)
        var expected = base
        var gaps = CompactionGaps.Extent(end: -1, spareHeadersEnd: 0)
        var size = 0
        var latestEpoch = self.epochs.latest ?? .unknown
        do {
            while let entry = try scanner.next() {
                guard case .batch(let batch) = entry else {
                    expected = try Self.checkLegacy(entry, expected: expected)
                    size = scanner.position
                    continue
                }
                let header = batch.header
                if let leaderEpoch, header.leaderEpoch >= 0 {
                    guard header.leaderEpoch >= latestEpoch, header.leaderEpoch <= leaderEpoch else { break }
                    latestEpoch = header.leaderEpoch
                }
                guard header.baseOffset >= expected, header.lastOffset >= header.baseOffset,
                    header.lastOffset.rawValue < .max
                else {
                    throw LogError(
                        .offsetsOutOfOrder, "batch at \(header.baseOffset) but the log ends at \(expected)")
                }
                guard batch.hasValidChecksum else {
                    throw LogError(.corruptBatch, "wrong checksum of the batch at \(header.baseOffset)")
                }
                // Detect an invalid marker before anything is appended.
                if header.isControl { _ = try TransactionEnd(header: header, records: batch.records) }
                if header.baseOffset > expected { gaps.end = header.baseOffset }
                if header.recordCount == 0 { gaps.spareHeadersEnd = header.nextOffset }
                expected = header.nextOffset
                size = scanner.position
            }
        } catch let error as LogError {
            throw error
        } catch {
            throw LogError(.corruptBatch, "\(error)")
        }
        return (size, gaps)
    }

    /// Validates a message of format 0 or 1, as in logs from before Kafka 0.11, and returns the offset after it.
    private static func checkLegacy(_ entry: LogEntry, expected: Offset) throws(LogError) -> Offset {
        guard case .legacy(let message) = entry else { preconditionFailure("batches are checked by the caller") }
        guard message.offset >= expected, message.offset < .init(.max) else {
            throw LogError(.offsetsOutOfOrder, "message at \(message.offset) but the log ends at \(expected)")
        }
        guard message.hasValidChecksum, message.magic == 0 || message.bytes.count >= StoredBatch.legacyFrontSize else {
            throw LogError(.corruptBatch, "wrong length or checksum of the message at \(message.offset)")
        }
        return message.offset + 1
    }

    /// The header of the validated entry at `position`. A message of an old format is treated as a batch with one
    /// record.
    private static func header(in bytes: ByteSlice, at position: Int) -> RecordBatchHeader {
        let start = bytes.pointer + position
        let magic = start.load(fromByteOffset: 16, as: Int8.self)
        guard magic != RecordBatchHeader.currentMagic else { return RecordBatchHeader(reading: start) }
        let offset = Int64(bigEndian: start.loadUnaligned(as: Int64.self))
        let length = Int(Int32(bigEndian: start.loadUnaligned(fromByteOffset: 8, as: Int32.self)))
        let end = position + RecordBatchHeader.lengthPrefixSize + length
        return LegacyEntry(offset: Offset(offset), magic: magic, bytes: bytes[position..<end]).header
    }

    /// Updates indexes and states for a batch that is about to be written to the active segment.
    ///
    /// - Parameter endOffset: the end of the batch before.
    private func note(
        _ header: RecordBatchHeader, records: ByteSlice, after endOffset: Offset, now: Timestamp
    ) throws(LogError) {
        if self.epochs.noteBatch(of: header.leaderEpoch, after: endOffset) { try self.writeEpochs() }
        if self.isLatestEpochUnwritten { try self.writeEpochs() }
        try self.producers.append(header, records: records, to: self.active, through: self.changes)
        try LogError.storage { () throws(FileSystemError) in
            try self.active.appended(header, configuration: self.configuration, through: self.changes)
        }
        self.active.modified = now
    }

    /// The header is encoded on the stack, because the buffer of a request is never changed.
    private func write(_ header: RecordBatchHeader, records: ByteSlice) throws(LogError) {
        var front: (UInt64, UInt64, UInt64, UInt64, UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0, 0, 0, 0, 0)
        try withUnsafeMutablePointer(to: &front) { start throws(LogError) in
            header.write(to: UnsafeMutableRawPointer(start))
            try self.write(UnsafeRawBufferPointer(start: start, count: RecordBatchHeader.size), records)
        }
    }

    private func write(replicated bytes: ByteSlice) throws(LogError) {
        try self.write(UnsafeRawBufferPointer(start: nil, count: 0), bytes)
    }

    private func advance(to endOffset: Offset) {
        precondition(endOffset >= self.logEndOffset)
        self.unflushedRecords += endOffset - self.logEndOffset
        self.logEndOffset = endOffset
        self.producers.table.advance(to: endOffset)
    }

    /// Records that `epoch` begins at the log end offset. Called when a replica becomes leader.
    ///
    /// The epoch file is written before the next batch, so that thousands of partitions can change their leader without
    /// file operations. Until then the epoch survives no restart, which drops epochs without records in any case.
    package func assignEpochAtEnd(_ epoch: LeaderEpoch) throws(LogError) {
        try self.changing { () throws(LogError) in
            if self.epochs.assign(epoch, at: self.logEndOffset) { self.isLatestEpochUnwritten = true }
        }
    }

    /// Replaces the epoch file in the page cache.
    func writeEpochs() throws(LogError) {
        self.isLatestEpochUnwritten = false
        self.areEpochsChanged = true
        self.isFolderChanged = true
        let (path, bytes) = (
            "\(self.folder)/\(LeaderEpochCheckpoint.name)", LeaderEpochCheckpoint.encode(self.rankingEpochs)
        )
        try self.changeFiles { [fileSystem] () throws(FileSystemError) in
            try fileSystem.replaceContents(of: path, with: bytes, durable: false)
        }
    }

    /// Closes the active segment and creates a new one at `offset`.
    ///
    /// Both survive kill -9 once `changes` are settled. A later flush makes them durable, and writes the
    /// snapshot of the producer states. A crash before it loses none of them; see `ProducerStates.snapshotDue`.
    func roll(at offset: Offset, now: Timestamp) throws(LogError) {
        precondition(offset >= self.logEndOffset && offset > self.active.baseOffset)
        try self.leaveJournal()
        try LogError.storage { () throws(FileSystemError) in try self.active.close(through: self.changes) }
        self.producers.snapshotDue(at: offset)
        try self.beginSegment(at: offset, now: now)
    }

    /// Creates an empty active segment.
    func beginSegment(at offset: Offset, now: Timestamp) throws(LogError) {
        let segment = LogSegment.new(
            folder: self.folder, baseOffset: offset, configuration: self.configuration, now: now,
            random: &self.random, cache: self.cache)
        self.isFolderChanged = true
        try LogError.storage { () throws(FileSystemError) in try self.changes.create(segment.log) }
        self.segments.append(segment)
    }
}
