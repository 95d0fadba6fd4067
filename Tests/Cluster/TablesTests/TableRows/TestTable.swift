import Core
import Metadata
import Schemas
import Tables
import Testing
import Wire

/// Plays the registry, the leader and the coordinator. Schemas and values have single quotes in place of double quotes.
final class TestTable {
    var mode = TableConfig.Mode.append
    var values = TableConfig.Values.registry
    var hasOnePartition = false
    var placeholder: String?
    var unframed = SchemaLookup.bytes
    private(set) var columns: TableColumns
    private(set) var schemas: [AnySchema] = []
    private var records: [(key: ByteSlice?, value: ByteSlice?, headers: [RecordHeader])] = []

    init(_ mapping: TableColumns.Mapping = .first) { self.columns = TableColumns(mapping: mapping) }

    init(continuing columns: TableColumns) { self.columns = columns }

    /// The columns of the values, as in `a:int b:list(element:string)`.
    var outline: String { Self.outline(of: Array(self.columns.fields.dropFirst(8))) }

    /// Registers a schema, and adds records of it.
    func add(_ format: SchemaFormat, _ text: String, _ values: String...) throws {
        let schema = try AnySchema(format, String(decoding: Self.quoted(text), as: UTF8.self), imports: [], isNew: true)
        self.schemas.append(schema)
        for value in values {
            let json = try ExactJSON(Self.quoted(value), else: .invalidData)
            self.add(raw: try schema.encode(json, as: .first, id: Int32(self.schemas.count)))
        }
    }

    /// Adds a record of the last schema.
    func add(payload: [UInt8]) {
        let prefix: [UInt8] = [0, 0, 0, 0, UInt8(self.schemas.count)]
        self.add(raw: prefix + payload)
    }

    func add(raw: [UInt8]?, key: [UInt8]? = [107], headers: [RecordHeader] = []) {
        self.records.append((key.map { ByteSlice($0) }, raw.map { ByteSlice($0) }, headers))
    }

    func translate(from start: Offset = 0, bytesMax: Int = 64 << 20) throws -> (RowTranslator, RowTranslator.Stop?) {
        let scratch = CompressionScratch()
        var options = RecordBatchBuilder.Options()
        options.leaderEpoch = 7
        var builder = RecordBatchBuilder(options)
        for record in self.records {
            builder.append(timestamp: 5, key: record.key, value: record.value, headers: record.headers)
        }
        let bytes = try builder.finish(scratch: scratch)
        let batch = try RecordBatchView(at: bytes ?? ByteSlice.empty)
        var added: Set<RowShape> = []
        while true {
            let translator = try RowTranslator(
                columns: self.columns, mode: self.mode, values: self.values, bytesMax: bytesMax,
                hasOnePartition: self.hasOnePartition, placeholder: self.placeholder, lookup: { self.lookUp($0) },
                keyLookup: { self.lookUp($0) })
            let stop = try translator.append(batch, partition: 3, from: start, scratch: scratch)
            guard case .needsColumns(let shape)? = stop?.cause else { return (translator, stop) }
            let isNew = added.insert(shape).inserted
            try #require(isNew)
            self.columns.add(try RowShape(encoded: shape.encoded))
            self.columns = try TableColumns(encoded: self.columns.encoded)
        }
    }

    /// Compares the columns of the values, and the Kafka columns in `with`. Equal rows give equal files.
    func expect(
        _ rows: [String], with kafka: [KafkaColumn] = [.error], at location: SourceLocation = #_sourceLocation
    ) throws {
        let actual = try self.translate().0.rows
        let reader = try ParquetReader(Self.file(of: actual))
        var fields: [ColumnField] = kafka.map(\.field)
        fields += actual.fields.dropFirst(8)
        for field in fields {
            let found = try RowBuffer(fields: [field])
            try reader.read(group: 0, into: found, isProjection: true)
            let wanted = try RowBuffer(fields: [field])
            for row in rows {
                wanted.beginRow()
                try Self.set(ExactJSON(Self.quoted(row), else: .invalidData)[field.name], in: wanted.columns[0])
                try wanted.endRow()
            }
            let isEqual = try Self.file(of: found) == Self.file(of: wanted)
            #expect(isEqual, "\(field.name) differs; errors: \(actual.texts(.error))", sourceLocation: location)
        }
    }

    static func quoted(_ text: String) -> [UInt8] { text.utf8.map { $0 == 0x27 ? 0x22 : $0 } }

    private func lookUp(_ name: SchemaFrame.Name?) -> SchemaLookup {
        guard case .id(let id)? = name else { return self.unframed }
        guard id > 0 else { return .refused("no such id") }
        return Int(id) <= self.schemas.count ? .schema(self.schemas[Int(id) - 1]) : .pending
    }

    private static func file(of rows: RowBuffer) throws -> ByteSlice {
        let writer = ParquetWriter(fields: rows.fields)
        try writer.write(rows)
        return writer.finish().bytes
    }

    private static func set(_ value: ExactJSON?, in column: Column) throws {
        guard let value, value != ExactJSON.null else { return }
        let text = value.string ?? value.compact
        switch column.field.type {
        case .boolean: column.setBoolean(text == "true")
        case .int, .date: column.setInt(Int32(text) ?? .min)
        case .long, .time, .timestamp, .timestamptz: column.setLong(Int64(text) ?? .min)
        case .float: column.setFloat(Float(text) ?? .nan)
        case .double: column.setDouble(Double(text) ?? .nan)
        case .decimal: try column.setDecimal(Int128(text) ?? Int128.max)
        case .string, .binary, .fixed: try Array(text.utf8).withUnsafeBytes { try column.setBytes($0) }
        case .structure:
            column.open()
            for child in column.children { try Self.set(value[child.field.name], in: child) }
        case .list, .map:
            column.open()
            for element in value.elements ?? [] {
                column.addElement()
                try Self.set(element, in: column.children[0])
            }
            for member in value.members ?? [] {
                column.addElement()
                try Self.set(ExactJSON.string(member.name), in: column.children[0])
                try Self.set(member.value, in: column.children[1])
            }
        }
    }

    private static func outline(of fields: [ColumnField]) -> String {
        let parts = fields.map { field -> String in
            let inner = Self.outline(of: field.type.children)
            switch field.type {
            case .structure: return "\(field.name):(\(inner))"
            case .list: return "\(field.name):list(\(inner))"
            case .map: return "\(field.name):map(\(inner))"
            case .decimal(let precision, let scale): return "\(field.name):decimal(\(precision),\(scale))"
            default: return "\(field.name):\(field.type)"
            }
        }
        return parts.joined(separator: " ")
    }
}

extension RowTranslator {
    var errorCount: Int { self.rows.texts(.error).count { $0 != "-" } }
}

extension RowBuffer {
    /// The values of a column of strings or bytes, with `-` for null.
    func texts(_ column: KafkaColumn) -> [String] {
        (0..<self.rowCount).map { row -> String in
            guard let bytes = self.column(id: column.rawValue)?.bytes(row: row) else { return "-" }
            return String(decoding: bytes, as: UTF8.self)
        }
    }
}

/// A record of Avro with these names and types.
func avroRecord(_ fields: KeyValuePairs<String, String>, named name: String = "R") -> String {
    let list: [String] = fields.map { "{'name':'\($0.key)','type':\($0.value)}" }
    return "{'type':'record','name':'\(name)','fields':[\(list.joined(separator: ","))]}"
}
