import Core
import Log
import Metadata
import Testing
import Wire

@testable import TableService
@testable import Tables

@Suite struct IncompleteRowsTests {
    private let hash = KeyHash(secret: (1, 2))

    /// A change is a key, and then the letters of two columns or nothing for a tombstone. `_` is the placeholder.
    private func chunk(_ changes: [String]) throws -> LogChunk {
        let schema = #"{"type":"struct","fields":[{"type":"string","field":"a"},{"type":"string","field":"b"}]}"#
        var options = RecordBatchBuilder.Options()
        options.leaderEpoch = 1
        var builder = RecordBatchBuilder(options)
        for change in changes {
            let letters: [String] = change.map { String($0) }
            var value: ByteSlice?
            if letters.count == 3 {
                let text = #"{"schema":\#(schema),"payload":{"a":"\#(letters[1])","b":"\#(letters[2])"}}"#
                value = ByteSlice(Array(text.utf8))
            }
            builder.append(timestamp: 1, key: ByteSlice(Array(letters[0].utf8)), value: value)
        }
        let bytes = try builder.finish(scratch: CompressionScratch())
        return LogChunk(bytes: bytes ?? ByteSlice.empty, aborted: AbortedRecords([]))
    }

    private func round(_ changes: [String], bytesMax: Int = 1 << 20, compactedEnd: Offset = 0) throws
        -> (rows: RoundRows, output: OutputFiles)
    {
        var columns = TableColumns()
        let nodes: [ColumnNode] = ["a", "b"].map {
            ColumnNode(name: $0, form: .primitive(.string), keys: [ColumnNode.Key($0)])
        }
        columns.add(RowShape(nodes: nodes))
        let translator = try RowTranslator(
            columns: columns, mode: .upsert, values: .registry, bytesMax: bytesMax, placeholder: "_",
            lookup: { _ in .bytes })
        var log = PartitionCursor.Log(leaderEpoch: 1, offsets: Offset(0)..<Offset(100), epochEnds: [:])
        log.stableEnd = 100
        log.isKeyed = true
        log.compactedEnd = compactedEnd
        let field = PartitionSpec.Field(
            sourceID: KafkaColumn.partition.rawValue, id: 1000, name: "part", transform: .identity)
        let output = OutputFiles(table: .zero, generation: 1, seed: UInt64(changes.count))
        let rows = RoundRows(
            [PartitionCursor(0, from: nil, to: 100, in: log)], translator: translator,
            spec: PartitionSpec(id: 1, fields: [field]), hash: self.hash, output: output, partitionCount: 1)
        _ = try rows.take(self.chunk(changes), at: 0)
        try rows.flush()
        return (rows, output)
    }

    /// Writes the incomplete rows. They look like changes, with `-` for null and `!` for both the error and the bytes.
    private func completed(_ rows: RoundRows, from files: [OutputFiles.Finished]) throws -> [String] {
        let incomplete = try #require(rows.changes[0]?.incomplete)
        let output = OutputFiles(table: .zero, generation: 1, seed: 0)
        while let key = incomplete.nextFile {
            let file = try #require(files.first(where: { $0.file.key == key }))
            try incomplete.write(from: file.bytes, of: key, to: output)
        }
        try incomplete.writeRest(to: output)
        let reader = try ParquetReader(output.take()[0].bytes)
        let buffer = try RowBuffer(fields: reader.fields)
        for group in 0..<reader.groupCount { try reader.read(group: group, into: buffer) }
        var found: [String] = []
        for row in 0..<buffer.rowCount {
            var text = ""
            for index in [4, 8, 9] {
                text += buffer.columns[index].bytes(row: row).map { String(decoding: $0, as: UTF8.self) } ?? "-"
            }
            let hasError = buffer.columns[6].isSet(inRow: row)
            #expect(buffer.columns[7].isSet(inRow: row) == hasError)
            found.append(hasError ? text + "!" : text)
        }
        #expect(output.errorCount == found.count { $0.hasSuffix("!") })
        #expect(output.firstError?.hasPrefix("Debezium did not send") == (output.errorCount > 0 ? true : nil))
        return found.sorted()
    }

    @Test("each value comes from the latest row of its key that has it, but not from before a delete")
    func sameGroup() throws {
        let (rows, output) = try self.round(["1ab", "2cd", "1e_", "2", "1__", "2_f", "3g_", "4_h", "4ij"])
        let files = output.take()
        #expect(files.map(\.file.rowCount) == [1])
        #expect(try self.completed(rows, from: files) == ["1eb", "2-f!", "3g-!"])
        #expect(output.errorCount == 0)
    }

    @Test(
        "a rebuild learns of a value that compaction may have removed", arguments: [0, 50] as [Int64], ["1ab", "2ab"])
    func compacted(compactedEnd: Int64, first: String) throws {
        let (rows, output) = try self.round([first, "1_c"], compactedEnd: Offset(compactedEnd))
        _ = try self.completed(rows, from: output.take())
        let proposal = rows.finished(TableProposal(generation: 1, ranges: rows.ranges))
        let isLost: Bool = compactedEnd > 0 && first == "2ab"
        #expect(proposal.ranges.map(\.lacksRecords) == [isLost])
    }

    @Test("a value comes from an earlier row group, and the round ends after one with omissions")
    func earlierGroup() throws {
        let (rows, output) = try self.round(["1ab", "1cd", "2ef", "1_g", "2__"], bytesMax: 1)
        #expect(rows.cursors[0].offset.rawValue == 4)
        #expect(try self.completed(rows, from: output.take()) == ["1cg"])
    }

    @Test("a value comes from the committed row, unless the round has deleted it", arguments: [1, 1_000_000])
    func committed(bytesMax: Int) throws {
        let older = try self.round(["0xy", "1ab", "2cd"], bytesMax: bytesMax).output.take()
        for (changes, expected) in [(["1_e"], "1ae"), (["2", "2_f"], "2-f!")] {
            let rows = try self.round(changes, bytesMax: bytesMax).rows
            for (row, key) in ["0", "1", "2"].enumerated() {
                let hash = Array(key.utf8).withUnsafeBytes { self.hash.value(of: $0) }
                let place = OutputFiles.Place(file: older[0].file.key, row: row)
                rows.changes[0]?.incomplete?.noteCommitted(place, of: hash)
            }
            #expect(try self.completed(rows, from: older) == [expected])
        }
    }
}
