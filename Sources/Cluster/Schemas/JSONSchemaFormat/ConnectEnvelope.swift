package import Core
import Wire

/// The schema of the records that Connect's `JsonConverter` writes as `{"schema":{...},"payload":...}`.
///
/// Only the converter's own layout is recognized, so the first bytes of a record rule out other JSON.
package struct ConnectEnvelope: Sendable {
    /// The bytes before the value of the payload.
    private let head: ByteSlice
    /// Describes the whole record.
    private let schema: JSONSchema
    /// The JSON Schema of the payload.
    private let payloadText: String

    /// The last byte belongs to the schema.
    private static let opening = Array(#"{"schema":{"#.utf8)
    private static let separator = Array(#","payload":"#.utf8)
    /// The schema is parsed into a tree. Debezium needs about this size for a table of 1,000 columns.
    private static let schemaBytesMax = 256 << 10
    private static let jsonTypes: [String: String] = [
        "int8": "integer", "int16": "integer", "int32": "integer", "int64": "integer", "float": "number",
        "double": "number", "boolean": "boolean", "string": "string", "bytes": "string", "array": "array",
        "struct": "object",
    ]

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
            let payload = Self.translated(connect).compact
            self.schema = try JSONSchema(#"{"properties":{"payload":\#(payload)}}"#, imports: [], isNew: false)
            self.payloadText = payload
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

    /// Parses the schema of the payload.
    package func payloadSchema() throws(SchemaError) -> JSONSchema {
        try JSONSchema(self.payloadText, imports: [], isNew: false)
    }

    /// What a record with this schema has before its last brace. It may not be JSON.
    package func payload(of record: ByteSlice) throws(SchemaError) -> ByteSlice {
        let end: Int? = record.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) -> Int? in
            guard let last = bytes.lastIndex(where: { !$0.isJSONSpace }) else { return nil }
            return bytes[last] == UInt8(ascii: "}") ? last : nil
        }
        guard let end else { throw SchemaError(.invalidData, "the JSON ends within its payload") }
        return record[self.head.count..<end]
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

    /// A Connect schema as a JSON Schema, with the keywords of Confluent's converter. It describes no nulls.
    private static func translated(_ connect: ExactJSON) -> ExactJSON {
        let type: String = connect["type"]?.string ?? ""
        // A map with other keys than strings is an array of pairs, and gets no type.
        let jsonType: String? = connect["keys"]?["type"]?.string == "string" ? "object" : Self.jsonTypes[type]
        let fields: [ExactJSON.Member]? = connect["fields"]?.elements?.compactMap { field -> ExactJSON.Member? in
            field["field"]?.string.map { ExactJSON.Member($0, Self.translated(field)) }
        }
        var members: [ExactJSON.Member] = []
        func add(_ keyword: String, _ value: ExactJSON?) {
            if let value { members.append(ExactJSON.Member(keyword, value)) }
        }
        add("type", jsonType.map { ExactJSON.text($0) })
        add("title", connect["name"])
        add("connect.type", connect["type"])
        add("connect.parameters", connect["parameters"])
        add("items", connect["items"].map { Self.translated($0) })
        add("additionalProperties", connect["values"].map { Self.translated($0) })
        add("properties", fields.map { ExactJSON.object($0) })
        return .object(members)
    }
}
