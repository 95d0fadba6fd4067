import Core
import Log
import Metadata
import TestSupport
import Testing
import Wire

@testable import TableService
@testable import Tables

@Suite struct RoundRowsTests {
    private let hash = KeyHash(secret: (1, 2))

    /// Each letter is a key. A capital is the tombstone of its small letter.
    private func batch(_ keys: String, at offset: Offset, producer: ProducerID? = nil) throws -> [UInt8] {
        let records = keys.utf8.map { (letter: UInt8) -> (UInt8, UInt8?) in
            (letter | 0x20, letter < 0x60 ? nil : letter)
        }
        return try StoredBatches.records(at: offset, records, transactionOf: producer).array
    }

    private func chunk(_ batches: [UInt8]..., aborted: [AbortedTransaction] = []) -> LogChunk {
        LogChunk(bytes: ByteSlice(batches.flatMap { $0 }), aborted: AbortedRecords(aborted))
    }

    /// A round over two partitions. The second is new to the table.
    private func round(
        isKeyed: Bool = false, by column: KafkaColumn = .partition, bytesMax: Int = 1 << 20,
        from start: TablePosition = TablePosition(offset: 0, epoch: .unknown), epoch: LeaderEpoch = 1
    ) throws -> (
        RoundRows, OutputFiles
    ) {
        var log = PartitionCursor.Log(leaderEpoch: epoch, offsets: Offset(0)..<Offset(5000), epochEnds: [:])
        log.stableEnd = 5000
        let cursors = [
            PartitionCursor(0, from: start, to: 5000, in: log),
            PartitionCursor(1, from: nil, to: 5000, in: log),
        ]
        let translator = try RowTranslator(
            columns: TableColumns(), mode: isKeyed ? .upsert : .append, values: .bytes, bytesMax: bytesMax
        ) { _ in .bytes }
        let field = PartitionSpec.Field(sourceID: column.rawValue, id: 1000, name: "part", transform: .identity)
        let output = OutputFiles(table: .zero, generation: 1, seed: 1)
        let rows = RoundRows(
            cursors, translator: translator, spec: PartitionSpec(id: 1, fields: [field]),
            hash: isKeyed ? self.hash : nil,
            output: output, partitionCount: 2)
        return (rows, output)
    }

    private func offsets(in files: [OutputFiles.Finished], without deleted: [Int] = []) throws -> [Int64] {
        let buffer = try RowBuffer(fields: [KafkaColumn.offset.field])
        for file in files {
            let reader = try ParquetReader(file.bytes)
            for group in 0..<reader.groupCount {
                try reader.read(group: group, into: buffer, without: deleted, isProjection: true)
            }
        }
        var offsets: [Int64] = []
        for row in 0..<buffer.rowCount {
            if case .long(let offset)? = buffer.columns[0].value(row: row) { offsets.append(offset) }
        }
        return offsets
    }

    @Test("aborted records get no rows, a second read repeats none, and damage stops the cursor") func committedOnly()
        throws
    {
        let (rows, output) = try self.round()
        var damaged = try self.batch("f", at: 6)
        damaged[damaged.count - 2] ^= 1
        let abort = AbortedTransaction(producerID: 7, firstOffset: 2, lastOffset: 5, lastStableOffset: 4)
        let chunk = try self.chunk(
            self.batch("ab", at: 0), self.batch("cd", at: 2, producer: 7), self.batch("e", at: 4, producer: 8), damaged,
            aborted: [abort])
        let stops = try [rows.take(chunk, at: 0), rows.take(chunk, at: 0)]
        try rows.flush()
        let found = try self.offsets(in: output.take())
        #expect(stops == [.damaged, .damaged])
        #expect(found == [0, 1, 4])
        #expect(rows.cursors[0].offset.rawValue == 5)
    }

    @Test("compacted records count as skipped, unless they are older than the table", arguments: [1, 1_000_000])
    func compacted(bytesMax: Int) throws {
        let (rows, _) = try self.round(bytesMax: bytesMax)
        let abort = AbortedTransaction(producerID: 7, firstOffset: 6, lastOffset: 9, lastStableOffset: 10)
        let chunk = try self.chunk(self.batch("ab", at: 3), self.batch("cd", at: 6, producer: 7), aborted: [abort])
        for index in 0..<2 { _ = try rows.take(chunk, at: index) }
        let counts: [Int64] = rows.cursors.compactMap { $0.range?.skippedCount }
        #expect(counts == [4, 0])
        var later = try self.chunk(self.batch("e", at: 11))
        later.compactedEnd = 11
        _ = try rows.take(later, at: 1)
        #expect(rows.cursors[1].range?.skippedCount == 3)
    }

    @Test("keys from before a topic grew are noticed, but not those that librdkafka has placed") func movedKeys() throws
    {
        let (rows, _) = try self.round(isKeyed: true)
        _ = try rows.take(self.chunk(self.batch("abcdefghijklmnopqrstuvwxyz", at: 0)), at: 0)
        _ = try rows.take(self.chunk(self.batch("abchijkpqrsxyz", at: 0)), at: 1)
        try rows.flush()
        let found: [Bool] = rows.ranges.map { $0.hasMovedKeys }
        #expect(found == [true, false])
    }

    @Test("other records with the same offsets and epoch are reported after a restore", arguments: ["ab", "ax"])
    func rivalLog(keys: String) throws {
        func recovered(_ letters: String) throws -> LogChunk {
            var bytes = try self.batch(letters, at: 0)
            // Makes the leader epoch 131,073.
            bytes[13] = 2
            return self.chunk(bytes)
        }
        let (before, _) = try self.round(epoch: 131_073)
        _ = try before.take(recovered("ab"), at: 0)
        let (after, _) = try self.round(from: before.ranges[0].end, epoch: 231_073)
        let isDone = try after.verify(recovered(keys), at: 0)
        #expect(isDone)
        #expect(after.cursors[0].range?.divergedCount == 0)
        let expected: Int64 = keys == "ab" ? 0 : 2
        #expect(after.cursors[0].range?.doubtedCount == expected)
    }

    @Test("a cut finds the rows of its partition from its offset on") func cutRows() throws {
        let (rows, output) = try self.round(by: .epoch)
        for index in 0..<2 { _ = try rows.take(self.chunk(self.batch("abcd", at: 0)), at: index) }
        try rows.flush()
        let file = try #require(output.take().first)
        let cut = TableCut(partition: 1, offset: 2, keptEpoch: nil)
        let found: [Int] = try RowRemoval.rows(in: file.bytes, removedBy: [1: cut])
        #expect(found == [6, 7])
        #expect(cut.mayConcern(file.file))
        #expect(!TableCut(partition: 1, offset: 4, keptEpoch: nil).mayConcern(file.file))
    }

    @Test("a full round ends within a batch, after its last row") func full() throws {
        let (rows, output) = try self.round(bytesMax: 1)
        let stop = try rows.take(self.chunk(self.batch(String(repeating: "a", count: 30), at: 0)), at: 0)
        try rows.flush()
        let found = try self.offsets(in: output.take())
        #expect(stop == .full)
        #expect(found == Array(Int64(0)..<16))
        #expect(rows.cursors[0].offset.rawValue == 16)
    }

    @Test("a backfill over too many table partitions is shortened") func manyPartitions() throws {
        let (rows, output) = try self.round(by: .offset)
        _ = try rows.take(self.chunk(self.batch(String(repeating: "a", count: 1005), at: 0)), at: 0)
        _ = try rows.take(self.chunk(self.batch("a", at: 0)), at: 1)
        try rows.flush()
        let counts: [Int64] = output.take().map(\.file.rowCount)
        let ends: [Int64] = rows.cursors.map(\.offset.rawValue)
        #expect(counts == [Int64](repeating: 1, count: 1000))
        #expect(ends == [1000])
    }

    @Test("only the last row of a key stays, within a row group and across them", arguments: [1, 1_000_000])
    func upserts(bytesMax: Int) throws {
        let (rows, output) = try self.round(isKeyed: true, bytesMax: bytesMax)
        _ = try rows.take(self.chunk(self.batch("abcaBCcD", at: 0)), at: 0)
        try rows.flush()
        let files = output.take()
        let replaced: [Int] = rows.changes[0]?.replaced[files[0].file.key] ?? []
        let found = try self.offsets(in: files, without: replaced.sorted())
        #expect(found == [3, 6])
    }

    @Test("a truncation deletes the earlier rows of its round") func truncation() throws {
        let (rows, output) = try self.round(isKeyed: true, bytesMax: 1)
        _ = try rows.take(self.chunk(self.batch("aba", at: 0)), at: 0)
        try rows.flush()
        rows.changes[0]?.truncate()
        _ = try rows.take(self.chunk(self.batch("bcc", at: 3)), at: 0)
        try rows.flush()
        let replaced: [Int] = rows.changes[0]?.replaced[output.take()[0].file.key] ?? []
        #expect(replaced == [0, 1, 2, 4])
    }

    @Test("changed keys are found in an older file, also if the index has no room", arguments: [0, 1000])
    func olderFiles(indexBytes: Int) throws {
        let (first, output) = try self.round(isKeyed: true, bytesMax: 1)
        _ = try first.take(self.chunk(self.batch("abcd", at: 0)), at: 0)
        try first.flush()
        let older = output.take()[0]
        let (second, _) = try self.round(isKeyed: true)
        _ = try second.take(self.chunk(self.batch("Dbe", at: 4)), at: 0)
        _ = try second.take(self.chunk(self.batch("a", at: 0)), at: 1)
        try second.flush()

        let index = KeyIndex(hash: self.hash, bytesMax: indexBytes)
        let partition = TopicIDPartition(topicID: .zero, partition: 0)
        index.keep(partitions: [partition])
        var found: [Int] = []
        try index.read(older.bytes, of: older.file, in: partition) { hashes, firstRow in
            found += second.changes[0]?.rows(among: hashes, from: firstRow) ?? []
        }
        let isKept = index.hashes(of: older.file.key, in: partition) != nil
        #expect(found == [1, 3])
        #expect(isKept == (indexBytes > 0))
        index.keep([older.file.key], of: partition, schemaIDs: nil)
        #expect((index.hashes(of: older.file.key, in: partition) != nil) == isKept)
        index.keep([older.file.key], of: partition, schemaIDs: [1])
        #expect(index.hashes(of: older.file.key, in: partition) == nil)

        let former = OutputFiles.Deletes(file: older.file.key, rows: [0, 1])
        #expect(try output.delete([1], of: older.file, besides: former, at: .directory).isEmpty)
        #expect(try output.delete([2, 3], of: older.file, besides: former, at: .directory).count == 2)
        #expect(try output.delete(found, of: older.file, besides: former, at: .directory).count == 1)
        let deleted = try OutputFiles.deletedRows(in: output.take()[0].bytes, of: older.file)
        #expect(deleted == [0, 1, 3])
    }
}
