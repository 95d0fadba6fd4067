import Core
import Log
import TestSupport
import Testing
import Wire

@Suite("Producer snapshots")
struct ProducerSnapshotFileTests {
    /// The producer state after all batches of a segment, and its aborted transactions.
    private func replay(_ name: String, into table: inout ProducerStateTable) throws -> [AbortedTransaction] {
        var aborted: [AbortedTransaction] = []
        for batch in RecordBatchSequence(try ProducerGolden.bytes(name)) {
            let end = try TransactionEnd(header: batch.header, records: batch.records)
            if let transaction = table.update(batch.header, end: end) { aborted.append(transaction) }
        }
        return aborted
    }

    @Test("have the same bytes as in Kafka in the last row of each producer")
    func replayedSegments() throws {
        var table = ProducerStateTable()
        #expect(try self.replay("00000000000000000000.log", into: &table) == [])
        #expect(table.endOffset == 6)
        #expect(try table.lastSnapshotRows() == (try ProducerGolden.bytes("00000000000000000006.snapshot")))
        let aborted = try self.replay("00000000000000000006.log", into: &table)
        #expect(table.endOffset == 13)
        #expect(try table.lastSnapshotRows() == (try ProducerGolden.bytes("00000000000000000013.snapshot")))
        #expect(
            aborted == [
                AbortedTransaction(producerID: 14, firstOffset: 3, lastOffset: 7, lastStableOffset: 8),
                AbortedTransaction(producerID: 13, firstOffset: 8, lastOffset: 10, lastStableOffset: 11),
            ])
        #expect(table.firstUndecidedOffset == 11)
        #expect(table.firstUnstableOffset == 0)
        table.highWatermarkAdvanced(to: 13)
        #expect(table.firstUnstableOffset == 11)
    }

    @Test("restore the state")
    func continued() throws {
        let entries = try ProducerSnapshotFile.decode(try ProducerGolden.bytes("00000000000000000006.snapshot"))
        var table = ProducerStateTable(entries, endOffset: 6)
        #expect(table.firstUndecidedOffset == 0)
        _ = try self.replay("00000000000000000006.log", into: &table)
        #expect(try table.lastSnapshotRows() == (try ProducerGolden.bytes("00000000000000000013.snapshot")))
    }

    @Test("that are truncated or corrupt are rejected")
    func damage() throws {
        let whole = try ProducerGolden.bytes("00000000000000000013.snapshot").array
        for position in 0..<whole.count {
            #expect(throws: LogError(.corruptFile, "")) {
                try ProducerSnapshotFile.decode(ByteSlice(Array(whole[..<position])))
            }
            var flipped = whole
            flipped[position] ^= 0x10
            #expect(throws: LogError(.corruptFile, "")) { try ProducerSnapshotFile.decode(ByteSlice(flipped)) }
        }
        #expect(throws: LogError(.corruptFile, "")) { try ProducerSnapshotFile.decode(ByteSlice(whole + [0])) }
    }

    @Test("have no row that expires after the last row of its producer", arguments: [false, true])
    func earlierRows(isTransactional: Bool) throws {
        var table = ProducerStateTable()
        let times: [Timestamp] = [100, 300, 200]
        for (index, time) in times.enumerated() {
            var header = BatchMaker.batch(
                producerID: 7, producerEpoch: 0, baseSequence: SequenceNumber(Int32(index)),
                isTransactional: isTransactional
            ).header
            (header.baseOffset, header.maxTimestamp) = (table.endOffset, time)
            _ = table.update(header, end: nil)
        }
        let entries = try ProducerSnapshotFile.decode(ProducerSnapshotFile.encode(table))
        // An open transaction does not expire.
        let expected: [Timestamp] = isTransactional ? times : [100, 200, 200]
        #expect(entries.count == 1)
        #expect(entries.first?.entry.batches.map(\.timestamp) == expected)
    }

    @Test("leave out the oldest earlier batches at the limit of rows")
    func rowLimit() throws {
        var table = ProducerStateTable()
        for producer: ProducerID in [7, 7, 8, 8, 8] {
            var header = BatchMaker.batch(producerID: producer, producerEpoch: 0, baseSequence: 0).header
            header.baseOffset = table.endOffset
            _ = table.update(header, end: nil)
        }
        let cases: [(Int, [Offset])] = [(1, [1, 4]), (3, [1, 3, 4]), (5, [0, 1, 2, 3, 4])]
        for (rowsMax, expected) in cases {
            let entries = try ProducerSnapshotFile.decode(ProducerSnapshotFile.encode(table, rowsMax: rowsMax))
            let offsets: [Offset] = entries.flatMap { $0.entry.batches.map(\.lastOffset) }
            #expect(offsets == expected)
        }
    }

    @Test("are read back with more producers than the limit of rows", .enabled(if: isThorough))
    func manyProducers() throws {
        let ids: [ProducerID] = (0...ByteReader.arrayCountMax).map { ProducerID(Int64($0)) }
        let entry = ProducerEntry(epoch: 0, lastTimestamp: 0)
        let table = ProducerStateTable(ids.map { (id: $0, entry: entry) }, endOffset: 0)
        let count = try ProducerSnapshotFile.decode(ProducerSnapshotFile.encode(table)).count
        #expect(count == ByteReader.arrayCountMax + 1)
    }

    @Test("limit the count of rows only by the size of the file")
    func countBeyondFile() {
        let error = #expect(throws: LogError.self) {
            _ = try ProducerSnapshotFile.decode(ByteSlice([0, 1, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff]))
        }
        #expect(error?.message.contains("truncated") == true)
    }

    @Test("can be empty")
    func empty() throws {
        let bytes = ProducerSnapshotFile.encode(ProducerStateTable(endOffset: 40))
        #expect(bytes.array == [0, 1, 0x48, 0x67, 0x4b, 0xc7, 0, 0, 0, 0])
        #expect(try ProducerSnapshotFile.decode(bytes).isEmpty)
    }
}

extension ProducerStateTable {
    /// The snapshot of the table, reduced to the rows that Kafka keeps.
    func lastSnapshotRows() throws -> ByteSlice {
        var entries = try ProducerSnapshotFile.decode(ProducerSnapshotFile.encode(self))
        for index in entries.indices {
            let entry = entries[index].entry
            entries[index].entry = ProducerEntry(
                epoch: entry.epoch, batch: entry.batches.last, lastTimestamp: entry.lastTimestamp,
                coordinatorEpoch: entry.coordinatorEpoch, transactionFirstOffset: entry.transactionFirstOffset)
        }
        return ProducerSnapshotFile.encode(ProducerStateTable(entries, endOffset: self.endOffset))
    }
}
