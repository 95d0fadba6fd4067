import API
import Core
import Schemas
import Wire

/// A record in a produce request of REST v3.
///
/// It is read without the declarations of `Input.object`, which box every member.
struct NewRecord: Sendable {
    /// The name that a batch gives its entry; empty in a stream.
    var id = ""
    var partition: PartitionIndex?
    var key: Payload?
    var value: Payload?
    var headers: [RecordHeader] = []
    var timestamp: Timestamp?

    /// A key or a value that is not null.
    struct Payload: Sendable {
        var format: Format
        var bytes: [UInt8]
        /// Set while the bytes are JSON that a schema has yet to encode.
        var choice: SchemaChoice?
        /// The `data` as it was written, while `DefaultType` has yet to choose its type. Until then, the format is
        /// `binary` if the data is valid Base64.
        var untypedJSON: [UInt8]?
        var schemaID: Int32?
        var origin: SchemaOrigin?
    }

    enum Format: String, CaseIterable, Sendable {
        case binary = "BINARY"
        case string = "STRING"
        case json = "JSON"
        case avro = "AVRO"
        case protobuf = "PROTOBUF"
        case jsonSchema = "JSONSCHEMA"
    }

    /// At least the size in a batch.
    var size: Int {
        let headers = self.headers.reduce(0) { $0 + 10 + $1.key.count + ($1.value?.count ?? 0) }
        return 40 + (self.key?.bytes.count ?? 0) + (self.value?.bytes.count ?? 0) + headers
    }

    func append(to builder: inout RecordBatchBuilder, now: Timestamp) {
        let timestamp = self.timestamp ?? now
        guard self.headers.isEmpty else {
            return builder.append(
                timestamp: timestamp, key: self.key.map { ByteSlice($0.bytes) },
                value: self.value.map { ByteSlice($0.bytes) }, headers: self.headers)
        }
        (self.key?.bytes ?? []).withUnsafeBytes { key in
            (self.value?.bytes ?? []).withUnsafeBytes { value in
                builder.append(
                    timestamp: timestamp, key: self.key == nil ? nil : key, value: self.value == nil ? nil : value)
            }
        }
    }
}

// MARK: - JSON

extension NewRecord {
    static let input = Input(schema: .object(name: "ProduceRequest", Self.properties, isClosed: true)) {
        reader throws(APIError) in try NewRecord(from: &reader, hasID: false)
    }

    /// An invalid entry of a batch fails alone, if it is JSON and has an id under which the failure can be reported.
    static let entry = Input<(id: String, record: Result<NewRecord, APIError>)>(
        schema: .object(name: "ProduceBatchEntry", [.init("id", Self.entryID.schema)] + Self.properties, isClosed: true)
    ) { reader throws(APIError) in
        let start = reader
        do throws(APIError) {
            let record = try NewRecord(from: &reader, hasID: true)
            return (record.id, .success(record))
        } catch {
            var id: String?
            reader = start
            try reader.members { name, reader throws(APIError) in
                if name == "id" { id = try Self.entryID.read(&reader) } else { try reader.skip() }
            }
            guard let id else { throw error }
            return (id, .failure(error))
        }
    }

    private static let entryID = Input<String>.text(1...80)
    private static let partitionID = Input<PartitionIndex>.partition.orNull
    private static let time = Input<Timestamp>.time.orNull
    private static let format = Input<Format>.cases().orNull
    private static let number = Input<Int32>.int32(0...Int32.max).orNull
    private static let text = Input<String>.text(1...SchemaLimits.textBytesMax).map { ExactText($0) }.orNull
    private static let strategy = Input<SchemaChoice.Strategy>.cases().orNull
    private static let headerList = Self.header.list(0...1000).orNull

    private static let base64 = Input(schema: .type("string", ["format": .string("byte")])) {
        reader throws(APIError) in try Self.decoded(try reader.stringBytes())
    }

    private static let header = Input<RecordHeader>.object("ProduceHeader") { o in
        let name = o.field("name", .string)
        let value = o.field("value", optional: Self.base64, "In Base64.")
        return { RecordHeader(key: ByteSlice(Array($0[name].utf8)), value: $0[value].map { ByteSlice($0) }) }
    }

    private static var properties: [Schema.Property] {
        let payload = Schema.object(
            name: "ProduceData",
            [
                .init(
                    "type", Self.format.schema, isRequired: false,
                    summary: "Default: the type of the named schema or of the topic's subject, or else BINARY."),
                .init("data", .anything, isRequired: false, summary: "Base64, a string, or any JSON; or null."),
                .init("schema_id", Self.number.schema, isRequired: false),
                .init(
                    "subject", Self.text.schema, isRequired: false, summary: "Default: the topic with -key or -value."),
                .init("schema_version", Self.number.schema, isRequired: false, summary: "Default: the latest."),
                .init(
                    "schema", Self.text.schema, isRequired: false, summary: "It is registered if the subject lacks it."),
                .init("subject_name_strategy", Self.strategy.schema, isRequired: false),
                .init("message", Self.text.schema, isRequired: false, summary: "Of Protobuf; default: the first."),
            ], isClosed: true)
        return [
            .init("partition_id", Self.partitionID.schema, isRequired: false, summary: "Default: by the key."),
            .init("key", .nullable(payload), isRequired: false), .init("value", .nullable(payload), isRequired: false),
            .init("headers", Self.headerList.schema, isRequired: false),
            .init("timestamp", Self.time.schema, isRequired: false, summary: "Default: now."),
        ]
    }

    private init(from reader: inout BodyReader, hasID: Bool) throws(APIError) {
        var (record, seen) = (NewRecord(), SeenMembers())
        try reader.members { name, reader throws(APIError) in
            switch name {
            case "value": record.value = try seen.once(0, try Self.payload(&reader))
            case "key": record.key = try seen.once(1, try Self.payload(&reader))
            case "partition_id": record.partition = try seen.once(2, try Self.partitionID.read(&reader))
            case "headers": record.headers = try seen.once(3, try Self.headerList.read(&reader)) ?? []
            case "timestamp": record.timestamp = try seen.once(4, try Self.time.read(&reader))
            case "id" where hasID: record.id = try seen.once(5, try Self.entryID.read(&reader))
            default:
                throw .invalid("is not a known field; the fields are partition_id, key, value, headers, timestamp")
            }
        }
        guard !hasID || !record.id.isEmpty else { throw .invalid("is required", field: "id") }
        self = record
    }

    private static func payload(_ reader: inout BodyReader) throws(APIError) -> Payload? {
        guard try !reader.takeNull() else { return nil }
        var (format, payload, early, seen) = (Format?.none, Payload?.none, [UInt8]?.none, SeenMembers())
        var choice = SchemaChoice()
        try reader.members { name, reader throws(APIError) in
            switch name {
            case "type": format = try seen.once(0, try Self.format.read(&reader))
            case "data":
                try seen.once(1, ())
                // Data before its type is kept as it is written.
                if let format { payload = try Self.data(&reader, format) } else { early = try reader.raw() }
            case "schema_id": choice.id = try seen.once(2, try Self.number.read(&reader))
            case "subject": choice.subject = try seen.once(3, try Self.text.read(&reader))
            case "schema_version": choice.version = try seen.once(4, try Self.number.read(&reader))
            case "schema": choice.text = try seen.once(5, try Self.text.read(&reader))
            case "subject_name_strategy": choice.strategy = try seen.once(6, try Self.strategy.read(&reader))
            case "message": choice.message = try seen.once(7, try Self.text.read(&reader))
            default:
                throw .invalid(
                    "is not a known field; the fields are type, data, schema_id, subject, schema_version, schema, "
                        + "subject_name_strategy, message")
            }
        }
        let namesSchema = choice != SchemaChoice()
        guard !namesSchema || format == nil || format?.schemaFormat != nil else {
            throw .invalid("must be AVRO, PROTOBUF or JSONSCHEMA with a schema", field: "type")
        }
        guard seen.contains(1) || !namesSchema && format?.schemaFormat == nil else {
            throw .invalid("is required with a schema", field: "data")
        }
        // The text of a schema overrides a version, and a subject overrides a strategy.
        if choice.text != nil { choice.version = nil }
        if choice.subject != nil { choice.strategy = nil }
        if let early {
            if format == nil, !namesSchema { return Self.untyped(early) }
            var again = BodyReader(early)
            do { payload = try Self.data(&again, format ?? .json) } catch {
                throw error.inside("data")
            }
        }
        choice.format = format?.schemaFormat
        if namesSchema || choice.format != nil { payload?.choice = choice }
        return payload
    }

    static func untyped(_ json: [UInt8]) -> Payload? {
        var reader = BodyReader(json)
        do {
            var payload = try Self.data(&reader, .binary)
            payload?.untypedJSON = json
            return payload
        } catch {
            return Payload(format: .json, bytes: json, untypedJSON: json)
        }
    }

    static func data(_ reader: inout BodyReader, _ format: Format) throws(APIError) -> Payload? {
        guard try !reader.takeNull() else { return nil }
        switch format {
        case .binary: return Payload(format: format, bytes: try Self.decoded(try reader.stringBytes()))
        case .string: return Payload(format: format, bytes: try reader.stringBytes())
        case .json, .avro, .protobuf, .jsonSchema: return Payload(format: format, bytes: try reader.raw())
        }
    }

    private static func decoded(_ text: [UInt8]) throws(APIError) -> [UInt8] {
        guard let bytes = Base64.decode(text) else { throw .invalid("must be Base64 with padding") }
        return bytes
    }
}

/// The members of an object that were read.
private struct SeenMembers {
    private var bits: UInt8 = 0

    func contains(_ member: UInt8) -> Bool { self.bits & (1 << member) != 0 }

    mutating func once<Value>(_ member: UInt8, _ value: Value) throws(APIError) -> Value {
        guard !self.contains(member) else { throw .invalid("occurs twice") }
        self.bits |= 1 << member
        return value
    }
}
