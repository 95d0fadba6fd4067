import Core
import Metadata
import Schemas
import Tables
import Wire

/// Reads the files of Iceberg tables, and turns payloads into rows.
enum TableReader {
    private enum Kind: UInt8 { case parquet, manifest, manifestList, metadata, fileEntry, columns, shape }

    /// A valid input of each kind.
    private static let samples: [[UInt8]] = TableReader.required { try TableReader.makeSamples() }

    /// Shape: a byte for the `Kind`, then changes to a valid input: a position in two bytes, and the new byte.
    /// If the first byte is 128 or more, the input itself follows.
    static func read(_ input: ByteSlice) {
        guard let (choice, rest) = input.choiceAndRest, let kind = Kind(rawValue: choice & 7) else { return }
        let changes = rest.array
        var bytes = changes
        if choice < 128 {
            bytes = Self.samples[Int(kind.rawValue)]
            for end in stride(from: 2, to: changes.count, by: 3) {
                let position: Int = Int(changes[end - 2]) * 256 + Int(changes[end - 1])
                bytes[position % bytes.count] = changes[end]
            }
        }
        do {
            try Self.read(bytes, as: kind)
        } catch {
            precondition(choice >= 128 || !changes.isEmpty, "a valid input is refused: \(error)")
        }
    }

    /// Translates the payloads with each schema in turn, as the schemas of one table.
    static func translate(_ payloads: [[UInt8]], with schemas: [AnySchema]) {
        Self.required {
            for mode in [TableConfig.Mode.append, .debezium] {
                var columns = TableColumns()
                for schema in schemas {
                    let file = try Self.file(of: Self.rows(of: payloads, schema, mode, &columns).rows)
                    precondition(file.rowCount == payloads.count, "each record gives one row")
                    let again = try Self.rewritten(ParquetReader(file.bytes))
                    precondition(again == file.bytes, "a merge keeps all values")
                }
            }
        }
    }

    private static func read(_ bytes: [UInt8], as kind: Kind) throws {
        switch kind {
        case .parquet:
            let reader = try ParquetReader(RepairedChecksums.ofParquet(bytes))
            // A valid file of a few bytes can have millions of null rows.
            if reader.rowCount < 10_000 { _ = try Self.rewritten(reader) }
        case .manifest:
            for entry in try ManifestFile.entries(in: RepairedChecksums.ofManifest(bytes)) { _ = entry.file.encoded }
        case .manifestList: _ = try ManifestFile.list(in: RepairedChecksums.ofManifest(bytes))
        case .metadata: _ = try TableMetadata(encoded: ByteSlice(bytes)).encoded
        case .fileEntry: _ = try TableFile(encoded: ByteSlice(bytes)).encoded
        case .columns, .shape:
            var columns = try TableColumns(encoded: kind == .columns ? bytes : Self.samples[Int(Kind.columns.rawValue)])
            columns.add(try RowShape(encoded: kind == .shape ? bytes : Self.samples[Int(Kind.shape.rawValue)]))
            let fields = columns.fields
            Self.required { _ = try RowBuffer(fields: fields) }
        }
    }

    private static func rows(
        of payloads: [[UInt8]], _ schema: AnySchema, _ mode: TableConfig.Mode, _ columns: inout TableColumns
    ) throws -> (rows: RowBuffer, shape: [UInt8]) {
        let scratch = CompressionScratch()
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        for payload in payloads { builder.append(timestamp: 1, key: ByteSlice.empty, value: ByteSlice(payload)) }
        let bytes = try builder.finish(scratch: scratch)
        let batch = try RecordBatchView(at: bytes ?? ByteSlice.empty)
        var added: [RowShape] = []
        while true {
            let translator = try RowTranslator(
                columns: columns, mode: mode, values: .latest, bytesMax: Int.max, lookup: { _ in .schema(schema) })
            let stop = try translator.append(batch, partition: 0, from: 0, scratch: scratch)
            guard case .needsColumns(let shape)? = stop?.cause else {
                return (translator.rows, added.last?.encoded ?? [])
            }
            precondition(shape != added.last, "no schema stops a table")
            added.append(shape)
            columns.add(try RowShape(encoded: shape.encoded))
            columns = try TableColumns(encoded: columns.encoded)
        }
    }

    private static func file(of rows: RowBuffer) throws -> ParquetFile {
        let writer = ParquetWriter(fields: rows.fields)
        try writer.write(rows)
        return writer.finish()
    }

    private static func rewritten(_ reader: ParquetReader) throws -> ByteSlice {
        let rows = try RowBuffer(fields: reader.fields)
        for group in 0..<reader.groupCount { try reader.read(group: group, into: rows) }
        return try Self.file(of: rows).bytes
    }

    private static func makeSamples() throws -> [[UInt8]] {
        func key(_ kind: TableKey.Kind) -> TableKey { TableKey(table: .zero, kind: kind, generation: 1, id: .zero) }
        let text = """
            {"type":"record","name":"R","fields":[
            {"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":30}},
            {"name":"m","type":{"type":"map","values":{"type":"array","items":["null","boolean","string"]}}}]}
            """
        let schema = try AnySchema(.avro, text, imports: [], isNew: true)
        let payloads: [[UInt8]] = [[2, 7, 2, 2, 107, 6, 0, 2, 1, 4, 2, 120, 0, 0], [2, 7, 0], [9]]
        var columns = TableColumns()
        let (rows, shape) = try Self.rows(of: payloads, schema, .append, &columns)
        let parquet = try Self.file(of: rows)
        var table = TableMetadata(id: .zero, location: .directory, fields: rows.fields, timestampMs: 1)
        table.evolve(fields: rows.fields, terms: try PartitionTerm.parse("day(_kafka_timestamp), d"))
        let file = TableFile(key: key(.rows), partition: table.spec.split(rows)[0].partition, file: parquet)
        let entry = ManifestEntry(status: .added, snapshotID: 1, sequenceNumber: 1, fileSequenceNumber: 1, file: file)
        let written = try ManifestFile.write(
            [entry], key: key(.manifest), snapshotID: 1, sequenceNumber: 1, table: table)
        let snapshot = TableSnapshot(
            id: 1, parentID: nil, sequenceNumber: 1, timestampMs: 1, manifestList: key(.manifestList), schemaID: 0,
            operation: .append, summary: [:])
        table.add(snapshot)
        let list = ManifestFile.writeList([written.manifest], of: snapshot, location: .directory)
        return [
            parquet.bytes.array, written.bytes.array, list.array, table.encoded.array, file.encoded.array,
            columns.encoded, shape,
        ]
    }

    private static func required<Value>(_ body: () throws -> Value) -> Value {
        do { return try body() } catch { preconditionFailure("a table refuses what it has accepted before: \(error)") }
    }
}
