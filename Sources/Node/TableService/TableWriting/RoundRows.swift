import Core
import Log
import Tables
import Wire

/// Turns the batches of one round into files, one partition after the other. It does no I/O.
///
/// After `flush`, the files and the incomplete rows have exactly the committed records that the cursors have passed.
final class RoundRows {
    private(set) var cursors: [PartitionCursor]
    /// Empty unless the table is keyed.
    private(set) var changes: [PartitionIndex: KeyChanges] = [:]
    /// The round takes no more records.
    private(set) var isFull = false
    private(set) var recordCount = 0
    private let output: OutputFiles
    private let hash: KeyHash?
    /// Nil if keys are compared by their bytes.
    let keyValues: KeyValues?
    private let scratch = CompressionScratch()
    private var translator: RowTranslator
    private var spec: PartitionSpec
    private var groupCount = 0
    private var skippedTruncationCounts: [PartitionIndex: Int] = [:]
    /// Of the topic.
    private let partitionCount: Int
    private var withMovedKeys: Set<PartitionIndex> = []

    /// The memory for the rows of a row group.
    static let groupBytesMax = 16 << 20
    /// A round ends when it has reached one of these, which limit its memory and its time.
    private static let fileBytesMax = 24 << 20
    private static let groupCountMax = 16
    private static let keyCountMax = 500_000
    /// Growth moves at least half of all keys, so a sample of each row group finds it.
    private static let sampleCount = 64
    /// The table partitions of a row group. With fewer, a table with some hundred buckets would get a few rows in each commit.
    static let partitionCountMax = 1000

    /// - Parameter hash: nil unless the table is keyed.
    init(
        _ cursors: [PartitionCursor], translator: RowTranslator, spec: PartitionSpec, hash: KeyHash?,
        keyValues: KeyValues? = nil, output: OutputFiles, partitionCount: Int
    ) {
        self.partitionCount = partitionCount
        self.cursors = cursors
        self.translator = translator
        self.spec = spec
        self.hash = hash
        self.keyValues = keyValues
        self.output = output
    }

    /// What the files cover after `flush`. A truncation without effect counts as skipped, which raises a finding.
    var ranges: [TableRange] {
        self.cursors.compactMap { (cursor: PartitionCursor) -> TableRange? in
            guard var range = cursor.range else { return nil }
            let count = Int64(self.skippedTruncationCounts[cursor.partition] ?? 0)
            range.skippedCount = range.skippedCount.addingClamped(count)
            range.hasMovedKeys = self.withMovedKeys.contains(cursor.partition)
            return range
        }
    }

    /// Adds what is known only when the incomplete rows are written.
    func finished(_ proposal: TableProposal) -> TableProposal {
        var finished = proposal
        finished.firstError = self.output.firstError
        for (index, range) in proposal.ranges.enumerated() {
            // Compaction may have removed the record that had the unchanged value.
            guard self.changes[range.partition]?.incomplete?.lacksValues == true else { continue }
            let cursor: PartitionCursor? = self.cursors.first { $0.partition == range.partition }
            if cursor?.isCompacted == true { finished.ranges[index].lacksRecords = true }
        }
        return finished
    }

    /// Continues with more columns.
    func use(_ translator: RowTranslator, spec: PartitionSpec) throws {
        try self.flush()
        self.output.close()
        self.translator = translator
        self.spec = spec
    }

    /// Shows the cursor at `index` the chunk that was read for its `unverified` batch. False if it must wait.
    func verify(_ chunk: LogChunk, at index: Int) -> Bool {
        var scanner = LogEntryScanner(chunk.bytes)
        var found: TableBatch?
        do throws(RecordError) {
            while found != self.cursors[index].unverified, let entry = try scanner.next() {
                let batch: RecordBatchView = try entry.asBatch(scratch: self.scratch)
                found = Self.fingerprint(of: batch.header)
            }
        } catch {
            // A damaged batch proves nothing, so it is reported like a missing one.
            found = nil
        }
        self.cursors[index].verify(found: found)
        return self.cursors[index].unverified == nil
    }

    /// Reads the chunk from the cursor at `index` on. After a stop for a schema or for columns, pass the same chunk again.
    func take(_ chunk: LogChunk, at index: Int) throws -> TranslationRound.Stop {
        guard !self.isFull else { return .full }
        self.cursors[index].noteCompaction(upTo: chunk.compactedEnd)
        var scanner = LogEntryScanner(chunk.bytes)
        while !self.cursors[index].isAtEnd {
            let batch: RecordBatchView
            do throws(RecordError) {
                guard let entry = try scanner.next() else { break }
                batch = try entry.asBatch(scratch: self.scratch)
            } catch {
                return .damaged
            }
            let header = batch.header
            guard header.nextOffset > self.cursors[index].offset else { continue }
            guard header.baseOffset < self.cursors[index].endOffset else { break }
            guard batch.hasValidChecksum, header.baseOffset < header.nextOffset else {
                return .damaged
            }
            self.cursors[index].noteBatch(Self.fingerprint(of: header))
            if header.isTransactional, !header.isControl { self.cursors[index].noteTransaction() }
            if header.isControl || chunk.aborted.transaction(of: header) != nil {
                let count: Int64 = header.nextOffset - header.baseOffset
                self.cursors[index].advance(to: header.nextOffset, epoch: header.leaderEpoch, foundCount: count)
            } else if let stop = try self.append(batch, at: index) {
                return stop
            }
        }
        return .end
    }

    /// Nil if the whole batch is done.
    private func append(_ batch: RecordBatchView, at index: Int) throws -> TranslationRound.Stop? {
        let (header, partition) = (batch.header, self.cursors[index].partition)
        var start = max(self.cursors[index].offset, header.baseOffset)
        while true {
            let rowCount = self.translator.rows.rowCount
            let stopped: RowTranslator.Stop?
            do throws(RecordError) {
                stopped = try self.translator.append(
                    batch, partition: partition, from: start, scratch: self.scratch)
            } catch {
                // The checksum is right, so every replica has these bytes, and the table would wait forever.
                let readCount = Int64(self.translator.rows.rowCount - rowCount)
                let first = start + min(readCount, header.lastOffset - start)
                self.cursors[index].skip(first..<header.nextOffset, epoch: header.leaderEpoch)
                return nil
            }
            let count = Int64(self.translator.rows.rowCount - rowCount)
            guard let stop = stopped else {
                self.cursors[index].advance(to: header.nextOffset, epoch: header.leaderEpoch, foundCount: count)
                return nil
            }
            guard stop.offset >= start, stop.offset < header.nextOffset else { throw Self.invalidOffset }
            if stop.offset > start {
                self.cursors[index].advance(to: stop.offset, epoch: header.leaderEpoch, foundCount: count)
            }
            start = stop.offset
            switch stop.cause {
            case .needsSchema: return .needsSchema
            case .needsColumns(let shape): return .needsColumns(shape)
            case .full:
                try self.flush()
                if self.isFull { return .full }
            }
        }
    }

    /// Moves the rows to the files.
    func flush() throws {
        let buffer = self.translator.rows
        guard buffer.rowCount > 0 else { return }
        var parts = self.spec.split(buffer)
        if parts.count > Self.partitionCountMax {
            let end = parts[Self.partitionCountMax].rows[0]
            try self.shorten(after: end - 1)
            parts = self.spec.split(buffer, rows: Array(0..<end))
        }
        let deletes = Set(self.translator.deletes)
        let omissions: [Int: RowTranslator.Omission] = self.translator.omissions
        var held: RowBuffer?
        if !omissions.isEmpty {
            // The round ends, so that it holds only one row group until the former rows are found.
            self.isFull = true
            held = try RowBuffer(fields: buffer.fields)
            try held?.append(from: buffer)
        }
        for part in parts {
            self.recordCount += part.rows.count
            guard let hash = self.hash else {
                try self.output.write(buffer, rows: part.rows, to: part.partition)
                continue
            }
            guard let partition = part.partition.kafkaPartition else {
                throw TableWait("a keyed table must be partitioned by _kafka_partition")
            }
            if self.hasMovedKeys(part.rows, in: partition) { self.withMovedKeys.insert(partition) }
            let changes = self.changes[partition] ?? KeyChanges(hash: hash, values: self.keyValues)
            precondition(changes.incomplete == nil, "no row group follows one with omissions")
            changes.incomplete = held.map { IncompleteRows($0, omissions: omissions, partition: part.partition) }
            self.changes[partition] = changes
            let skipped: Set<Int> = self.translator.skippedTruncations.intersection(part.rows)
            self.skippedTruncationCounts[partition, default: 0] += skipped.count
            var rows = part.rows
            if let truncation = self.translator.truncation {
                changes.truncate()
                rows.removeAll { $0 <= truncation }
            }
            try changes.add(rows, keys: self.column(.key), deletes: deletes) {
                try self.output.write(buffer, rows: $0, to: part.partition)
            }
        }
        self.translator.removeAll()
        self.groupCount += 1
        let keyCount: Int = self.changes.values.reduce(0) { $0 + $1.count }
        if self.groupCount >= Self.groupCountMax || keyCount >= Self.keyCountMax { self.isFull = true }
        if self.output.count > OutputFiles.openCountMax || self.output.byteCount >= Self.fileBytesMax {
            self.isFull = true
        }
    }

    /// Compares with the default partitioners of Java and librdkafka. The metadata does not say whether a topic has grown.
    private func hasMovedKeys(_ rows: [Int], in partition: PartitionIndex) -> Bool {
        var fitsMurmur = true
        var fitsCRC = true
        for index in stride(from: 0, to: rows.count, by: rows.count / Self.sampleCount + 1) {
            guard let key = self.column(.key).bytes(row: rows[index]), !key.isEmpty else { continue }
            let chosen = KeyPartitioner.partition(of: ByteSlice(copying: key), count: self.partitionCount)
            if chosen != partition { fitsMurmur = false }
            if Int(CRC32.checksum(of: key)) % self.partitionCount != Int(partition.rawValue) { fitsCRC = false }
        }
        return !fitsMurmur && !fitsCRC
    }

    /// Ends the round with a row. The cursors after its partition have no rows in files yet.
    private func shorten(after row: Int) throws {
        guard case .int(let partition)? = self.column(.partition).value(row: row),
            case .long(let offset)? = self.column(.offset).value(row: row),
            case .int(let epoch)? = self.column(.epoch).value(row: row),
            let index = self.cursors.firstIndex(where: { $0.partition.rawValue == partition }),
            self.cursors[index].hasPassed(Offset(offset))
        else { throw Self.invalidOffset }
        self.cursors[index].shorten(after: Offset(offset), epoch: LeaderEpoch(epoch))
        self.cursors.removeSubrange((index + 1)...)
        self.isFull = true
    }

    private func column(_ column: KafkaColumn) -> Column { self.translator.rows.columns[Int(column.rawValue) - 1] }

    private static func fingerprint(of header: RecordBatchHeader) -> TableBatch {
        TableBatch(offset: header.baseOffset, epoch: header.leaderEpoch, crc: header.crc)
    }

    private static var invalidOffset: TableWait { TableWait("a record has an offset outside of its batch") }
}

extension TablePartition {
    /// The partition of the topic whose rows a keyed table has here.
    var kafkaPartition: PartitionIndex? {
        guard self.values.count == 1, case .long(let value)? = self.values[0] else { return nil }
        return Int32(exactly: value).map { PartitionIndex($0) }
    }
}
