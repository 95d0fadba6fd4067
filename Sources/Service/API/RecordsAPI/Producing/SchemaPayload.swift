import Administration
import Client
import Core
import Metadata
import Schemas
import Serving
import Synchronization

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
    /// Whether the request has nothing but `data`, which stays BINARY if it is Base64 that the schema does not encode.
    var isImplied = false
}

/// Encodes the JSON of one request's records with their schemas.
///
/// A request waits for its turn with only the ids of its schemas. It parses them in the turn, and keeps none afterwards.
final class PayloadEncoder: Sendable {
    private typealias Found = (key: SchemaKey, registry: Registry)

    private struct Parsed {
        let id: Int32
        let schema: AnySchema
        let message: MessagePath
        let origin: SchemaOrigin?
    }

    private struct Key: Hashable {
        let choice: SchemaChoice
        let isKey: Bool
    }

    private let access: RegistryAccess
    private let topic: String
    private let call: Call
    /// The memory that the request has claimed for records that are larger than their JSON.
    private let reservedBytes = Mutex(0)

    /// Of the records of one call. Defaults can make a record far larger than its JSON, and a validation can be slow.
    private static let bytesMax = 32 << 20
    private static let timeMax = Interval.seconds(10)
    private static let schemasMax = 64
    /// Records that grow by this much need no claim.
    private static let unreservedBytesMax = 256 << 10
    private static let limitedJSON = Input<[UInt8]>.rawJSON.limited(toValues: SchemaLimits.valuesMax)

    init(_ access: RegistryAccess, topic: String, _ call: Call) {
        self.access = access
        self.topic = topic
        self.call = call
    }

    /// Encodes the payloads that need it. A record that does not fit its schema fails alone.
    func encode(_ items: [Result<NewRecord, APIError>]) async throws -> [Result<NewRecord, APIError>] {
        // A stream asks again for its next records, because the answers change.
        var schemas: [Key: Result<Found, APIError>] = [:]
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
        let encoded = try await self.call.compute { [schemas] in self.encode(items, with: schemas) }
        do throws(APIError) {
            try await self.reserve(encoded.growth)
            return encoded.items
        } catch {
            return items.map { _ in .failure(error) }
        }
    }

    /// Claims the memory that records have gained by encoding. A stream uses its claim again for its next records.
    private func reserve(_ growth: Int) async throws(APIError) {
        let missing = growth - self.reservedBytes.withLock { $0 }
        guard missing > Self.unreservedBytesMax else { return }
        try await self.call.exchange.reserveResponse(missing)
        self.reservedBytes.withLock { $0 += missing }
    }

    private func encode(_ items: [Result<NewRecord, APIError>], with schemas: [Key: Result<Found, APIError>])
        -> (items: [Result<NewRecord, APIError>], growth: Int)
    {
        let deadline = self.call.admin.cluster.now + Self.timeMax
        let claim = SchemaClaim(on: self.access.catalog, for: self.call.caller.account)
        var kept: [Key: Result<Parsed, any Error>] = [:]
        var byteCount = 0
        var growth = 0
        func parse(_ outcome: Result<Found, APIError>, for key: Key) -> Result<Parsed, any Error> {
            let parsed = Result<Parsed, any Error> {
                try self.parse(try outcome.get(), as: key.choice, isKey: key.isKey)
            }
            if case .success(let found) = outcome, claim.covers(found.key, in: found.registry) { kept[key] = parsed }
            return parsed
        }
        func encode(_ payload: inout NewRecord.Payload?, isKey: Bool) throws(APIError) {
            guard let choice = payload?.choice, let json = payload?.bytes else { return }
            let key = Key(choice: choice, isKey: isKey)
            guard byteCount <= Self.bytesMax, self.call.admin.cluster.now < deadline,
                let known = kept[key] ?? schemas[key].map({ parse($0, for: key) })
            else {
                throw APIError(
                    status: 413,
                    "the records before this one take over 32 MiB, 10 s or 64 schemas to encode; send fewer at a time")
            }
            do {
                let parsed = try known.get()
                let bytes = try parsed.schema.encode(try Self.tree(of: json), as: parsed.message, id: parsed.id)
                byteCount += bytes.count
                growth += bytes.count - json.count
                payload = NewRecord.Payload(format: .init(parsed.schema.format), bytes: bytes, schemaID: parsed.id)
                payload?.origin = parsed.origin
            } catch {
                let mayBeBinary = choice.isImplied && (error as? SchemaError)?.code != .ambiguous
                guard mayBeBinary, let plain = NewRecord.untyped(json), plain.format == .binary else {
                    throw APIError(error).inside(isKey ? "key" : "value")
                }
                payload = NewRecord.Payload(format: .binary, bytes: plain.bytes)
            }
        }
        let encoded: [Result<NewRecord, APIError>] = items.map { item in
            Result { () throws(APIError) in
                var record = try item.get()
                try encode(&record.key, isKey: true)
                try encode(&record.value, isKey: false)
                return record
            }
        }
        return (encoded, growth)
    }

    private func parse(_ found: Found, as choice: SchemaChoice, isKey: Bool) throws -> Parsed {
        let schema = try self.access.catalog.schema(found.key, in: found.registry)
        guard choice.format ?? schema.format == schema.format else {
            throw APIError.invalid(
                "differs from that of schema \(found.key.id), which is \(schema.format.rawValue)", field: "type")
        }
        let message = try Self.message(choice, in: schema)
        let subject = choice.chosenSubject(
            usually: self.usualSubject(choice, isKey: isKey), topic: self.topic,
            recordName: schema.parsed.recordName(of: message))
        let origin = subject.flatMap {
            SchemaOrigin(found.key, under: $0, number: choice.version, in: found.registry, self.call)
        }
        return Parsed(id: found.key.id, schema: schema, message: message, origin: origin)
    }

    private func usualSubject(_ choice: SchemaChoice, isKey: Bool) -> Subject {
        Subject(choice.subject?.text ?? self.topic + (isKey ? "-key" : "-value"))
    }

    private static func tree(of json: [UInt8]) throws -> ExactJSON {
        // A value takes two bytes with its comma, so shorter JSON needs no count.
        let isShort = json.count <= 2 * SchemaLimits.valuesMax
        return try ExactJSON(isShort ? json : try Self.limitedJSON.value(of: json), else: .invalidData)
    }

    private func outcome(of key: Key) async -> Result<Found, APIError> {
        do {
            try self.call.require(.write, on: .topic, self.topic)
            return .success(try await self.resolve(key.choice, isKey: key.isKey))
        } catch {
            return .failure(APIError(error))
        }
    }

    private func resolve(_ choice: SchemaChoice, isKey: Bool) async throws -> Found {
        let usual = self.usualSubject(choice, isKey: isKey)
        let id: Int32
        if let given = choice.id {
            guard choice.text == nil, choice.version == nil else {
                throw APIError.invalid("cannot be combined with schema or schema_version", field: "schema_id")
            }
            id = given
        } else if let text = choice.text {
            id = try await self.register(text.text, choice, usually: usual)
        } else {
            guard !choice.usesRecordName else {
                throw APIError.invalid("needs schema, schema_id or subject", field: "subject_name_strategy")
            }
            // `DefaultType` has asked the leader already, and Base64 must stay writable without a leader.
            let registry = choice.isImplied ? self.access.copy : try await self.access.current(self.call)
            let subject = registry.resolve(usual) { self.call.mayMean($0, in: registry) }
            try self.call.require(.describe, on: subject)
            let version = try registry.version(choice.version, of: subject)
            return (SchemaKey(version.id, in: subject.context), registry)
        }
        var found = try await self.access.findUnambiguous(.id(id), near: usual, self.call)
        if choice.id == nil, found.key.context != usual.context {
            // The id comes from the context of `usual`, and means another schema elsewhere.
            found = try await self.access.find(.id(id), near: usual.wholeContext, self.call)
        }
        // This broker may know the schema, but not yet the version that the request has registered.
        let mayLag = choice.text != nil && (choice.usesRecordName || !found.registry.has(id: id, under: usual))
        guard mayLag else { return found }
        return (found.key, try await self.access.current(self.call))
    }

    private func register(_ text: String, _ choice: SchemaChoice, usually usual: Subject) async throws -> Int32 {
        guard let format = choice.format else { throw APIError.invalid("is required with schema", field: "type") }
        let stored = StoredSchema(format: format, text: text)
        guard choice.usesRecordName else {
            return try await self.access.register(stored, under: usual, self.call)
        }
        let recordName: String? = try await self.call.compute {
            let schema = try AnySchema(format, text, imports: [], isNew: false)
            return schema.parsed.recordName(of: try Self.message(choice, in: schema))
        }
        guard let subject = choice.chosenSubject(usually: usual, topic: self.topic, recordName: recordName) else {
            throw APIError.invalid("needs a schema whose record has a name", field: "subject_name_strategy")
        }
        return try await self.access.register(stored, under: subject, self.call)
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
