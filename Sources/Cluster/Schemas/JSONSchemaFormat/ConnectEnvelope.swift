package import Core
import Wire

/// The schema of the records that Connect's `JsonConverter` writes as `{"schema":{...},"payload":...}`.
///
/// Only the converter's own layout is recognized, so the first bytes of a record rule out other JSON.
package struct ConnectEnvelope: Sendable {
    /// The bytes before the value of the payload.
    private let head: ByteSlice
    /// Describes where the whole record has a `LogicalType`.
    private let schema: JSONSchema

    /// The last byte belongs to the schema.
    private static let opening = Array(#"{"schema":{"#.utf8)
    private static let separator = Array(#","payload":"#.utf8)
    /// The schema is parsed into a tree. Debezium needs about this size for a table of 1,000 columns.
    private static let schemaBytesMax = 256 << 10

    /// Nil if the record has another layout, or if its schema is malformed or too large.
    package init?(of record: ByteSlice) {
        guard record.withUnsafeBytes({ Self.mayEnclose($0) }) else { return nil }
        let start = Self.opening.count - 1
        let window = record[start..<min(record.count, start + Self.schemaBytesMax)]
        var reader = JSONReader<SyntaxError>(window.array, dialect: .deep)
        do {
            let text = try reader.raw()
            let head: [UInt8] = record[0..<start].array + text + Self.separator
            guard record.withUnsafeBytes({ $0.starts(with: head) }) else { return nil }
            let connect = try ExactJSON(text, else: .invalidSchema)
            guard connect["type"]?.string != nil else { return nil }
            let payload = Self.translated(connect) ?? .object([])
            self.schema = try JSONSchema(#"{"properties":{"payload":\#(payload.compact)}}"#, imports: [], isNew: false)
            self.head = ByteSlice(head)
        } catch {
            return nil
        }
    }

    /// Whether a record begins as an envelope does.
    package static func mayEnclose(_ record: UnsafeRawBufferPointer) -> Bool { record.starts(with: Self.opening) }

    /// Throws if the record has the layout of an envelope, but a schema that is too large to be parsed.
    package static func checkSchemaSize(of record: ByteSlice) throws(SchemaError) {
        guard record.count > Self.schemaBytesMax, record.withUnsafeBytes({ Self.mayEnclose($0) }) else { return }
        let rest = record[(Self.opening.count - 1)..<record.count].array
        var reader = JSONReader<SyntaxError>(rest, dialect: .deep)
        let size: Int
        // A record that is not JSON is not an envelope.
        do { size = try reader.raw().count } catch { return }
        guard size > Self.schemaBytesMax, rest.dropFirst(size).starts(with: Self.separator) else { return }
        throw SchemaError(.tooLarge, "its Connect schema exceeds \(Self.schemaBytesMax >> 10) KiB")
    }

    /// Whether a record has this schema.
    package func encloses(_ record: ByteSlice) -> Bool {
        record.count >= self.head.count && record[0..<self.head.count] == self.head
    }

    /// Whether a record with this schema fulfils a condition.
    ///
    /// - Throws: if the record is not JSON, or exceeds `SchemaLimits`.
    package func holds(_ condition: FieldCondition, in record: ByteSlice) throws(SchemaError) -> Bool {
        try self.schema.holds(condition, in: record)
    }

    /// The record as `{"payload":...}` with readable values, which the schema would no longer describe. Nil if the record
    /// has another schema, is not JSON, or exceeds `SchemaLimits`.
    package func readable(_ record: ByteSlice) -> [UInt8]? {
        guard self.encloses(record), record.count <= SchemaLimits.outputBytesMax else { return nil }
        let json = Array(#"{"payload":"#.utf8) + record[self.head.count..<record.count].array
        var writer = JSONWriter()
        do { try self.schema.decode(ByteSlice(json), as: .first, style: .readable, into: &writer) } catch { return nil }
        return writer.bytes
    }

    /// A JSON Schema with only the logical types of a Connect schema; nil if the Connect schema has none.
    private static func translated(_ connect: ExactJSON) -> ExactJSON? {
        let titled = ExactJSON.object([
            ExactJSON.Member("title", connect["name"] ?? .null),
            ExactJSON.Member("connect.parameters", connect["parameters"] ?? .null),
        ])
        if LogicalType(titleOf: titled) != nil { return titled }
        for (name, keyword) in [("items", "items"), ("values", "additionalProperties")] {
            guard let part = connect[name], let schema = Self.translated(part) else { continue }
            return ExactJSON.object([ExactJSON.Member(keyword, schema)])
        }
        var properties: [ExactJSON.Member] = []
        for field in connect["fields"]?.elements ?? [] {
            guard let name = field["field"]?.string, let schema = Self.translated(field) else { continue }
            properties.append(ExactJSON.Member(name, schema))
        }
        return properties.isEmpty ? nil : ExactJSON.object([ExactJSON.Member("properties", .object(properties))])
    }
}
