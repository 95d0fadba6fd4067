import ApusCore
import Authorization
import KafkaAdmin
import KafkaClient
import ManagementAPI
import ProtobufFormat
import SchemaAPI
import SchemaCatalog
import SchemaFormats
import SchemaLanguage
import SchemaRegistry

/// How a request names the schema of a key or a value.
struct SchemaChoice: Hashable, Sendable {
    enum Strategy: String, CaseIterable, Sendable {
        case topicName = "TOPIC_NAME"
        case recordName = "RECORD_NAME"
        case topicRecordName = "TOPIC_RECORD_NAME"
    }

    var format: SchemaFormat?
    var id: Int32?
    var subject: ExactText?
    var strategy: Strategy?
    var version: Int32?
    /// It is registered if the subject lacks it.
    var text: ExactText?
    /// The Protobuf message; by default the first.
    var message: ExactText?
}

/// Encodes the JSON of one request's records with their schemas.
struct PayloadEncoder: Sendable {
    private struct Resolved: Sendable {
        let id: Int32
        let schema: AnySchema
        let message: MessagePath
    }

    private struct Key: Hashable {
        let choice: SchemaChoice
        let isKey: Bool
    }

    private let access: RegistryAccess
    private let topic: String
    private let call: Call

    /// Of the records of one call. Defaults can make a record far larger than its JSON, and a validation can be slow.
    private static let bytesMax = 32 << 20
    private static let timeMax = Interval.seconds(10)
    private static let schemasMax = 64

    init(_ access: RegistryAccess, topic: String, _ call: Call) {
        self.access = access
        self.topic = topic
        self.call = call
    }

    /// Encodes the payloads that need it. A record that does not fit its schema fails alone.
    func encode(_ items: [Result<NewRecord, APIError>]) async throws -> [Result<NewRecord, APIError>] {
        // A stream asks again for its next records, because the answers change.
        var schemas: [Key: Result<Resolved, APIError>] = [:]
        for case .success(let record) in items {
            guard record.key?.choice != nil || record.value?.choice != nil else { continue }
            for case (let choice?, let isKey) in [(record.key?.choice, true), (record.value?.choice, false)] {
                let key = Key(choice: choice, isKey: isKey)
                guard schemas[key] == nil, schemas.count < Self.schemasMax else { continue }
                try Task.checkCancellation()
                schemas[key] = await self.outcome(of: key)
            }
        }
        guard !schemas.isEmpty else { return items }
        return try await self.call.compute { [schemas] in self.encode(items, with: schemas) }
    }

    private func encode(_ items: [Result<NewRecord, APIError>], with schemas: [Key: Result<Resolved, APIError>])
        -> [Result<NewRecord, APIError>]
    {
        let deadline = self.call.admin.cluster.now + Self.timeMax
        var byteCount = 0
        func encode(_ payload: inout NewRecord.Payload?, isKey: Bool) throws(APIError) {
            guard let choice = payload?.choice, let json = payload?.bytes else { return }
            guard byteCount <= Self.bytesMax, self.call.admin.cluster.now < deadline,
                let known = schemas[Key(choice: choice, isKey: isKey)]
            else {
                throw APIError(
                    status: 413,
                    "the records before this one take over 32 MiB, 10 s or 64 schemas to encode; send fewer at a time")
            }
            do {
                let resolved = try known.get()
                let bytes = try resolved.schema.encode(
                    try ExactJSON(json, else: .invalidData), as: resolved.message, id: resolved.id)
                byteCount += bytes.count
                payload = NewRecord.Payload(format: .init(resolved.schema.format), bytes: bytes, schemaID: resolved.id)
            } catch {
                throw APIError(error).inside(isKey ? "key" : "value")
            }
        }
        return items.map { item in
            Result { () throws(APIError) in
                var record = try item.get()
                try encode(&record.key, isKey: true)
                try encode(&record.value, isKey: false)
                return record
            }
        }
    }

    private func outcome(of key: Key) async -> Result<Resolved, APIError> {
        do {
            try self.call.require(.write, on: .topic, self.topic)
            return .success(try await self.resolve(key.choice, isKey: key.isKey))
        } catch {
            return .failure(APIError(error))
        }
    }

    private func resolve(_ choice: SchemaChoice, isKey: Bool) async throws -> Resolved {
        let usual = Subject(choice.subject?.text ?? self.topic + (isKey ? "-key" : "-value"))
        let id: Int32
        if let given = choice.id {
            guard choice.text == nil, choice.version == nil else {
                throw APIError.invalid("cannot be combined with schema or schema_version", field: "schema_id")
            }
            id = given
        } else if let text = choice.text {
            id = try await self.register(text.text, choice, usually: usual)
        } else {
            guard choice.subject != nil || choice.strategy ?? .topicName == .topicName else {
                throw APIError.invalid("needs schema, schema_id or subject", field: "subject_name_strategy")
            }
            try self.call.require(.describe, on: usual)
            id = try await self.access.current(self.call).version(choice.version, of: usual).id
        }
        let (key, registry) = try await self.access.find(.id(id), near: usual, self.call)
        let schema = try self.access.catalog.schema(key, in: registry)
        guard choice.format ?? schema.format == schema.format else {
            throw APIError.invalid(
                "differs from that of schema \(id), which is \(schema.format.rawValue)", field: "type")
        }
        return Resolved(id: id, schema: schema, message: try Self.message(choice, in: schema))
    }

    private func register(_ text: String, _ choice: SchemaChoice, usually usual: Subject) async throws -> Int32 {
        guard let format = choice.format else { throw APIError.invalid("is required with schema", field: "type") }
        let stored = StoredSchema(format: format, text: text)
        guard choice.subject == nil, let strategy = choice.strategy, strategy != .topicName else {
            return try await self.access.register(stored, under: usual, self.call)
        }
        let schema = try await self.call.compute { try AnySchema(format, text, imports: [], isNew: false) }
        guard let name = schema.parsed.recordName(of: try Self.message(choice, in: schema)) else {
            throw APIError.invalid("needs a schema whose record has a name", field: "subject_name_strategy")
        }
        return try await self.access.register(
            stored, under: Subject(strategy == .recordName ? name : "\(self.topic)-\(name)"), self.call)
    }

    private static func message(_ choice: SchemaChoice, in schema: AnySchema) throws(APIError) -> MessagePath {
        guard let name = choice.message else { return .first }
        guard case .protobuf(let file) = schema, let path = file.path(ofMessage: name.text) else {
            throw .invalid("is not a message of a Protobuf schema", field: "message")
        }
        return path
    }
}

extension NewRecord.Format {
    init(_ format: SchemaFormat) {
        self =
            switch format {
            case .avro: .avro
            case .protobuf: .protobuf
            case .json: .jsonSchema
            }
    }

    /// Nil for those without a schema.
    var schemaFormat: SchemaFormat? { SchemaFormat.allCases.first { Self($0) == self } }
}
