import API
import Administration
import Client
import Core
import Networking
import Schemas
import Serving
import Synchronization

/// Encodes the JSON of one request's records with their schemas.
///
/// A request waits for its turn with only the ids of its schemas. It parses them in the turn, and keeps none afterwards.
final class PayloadEncoder: Sendable {
    private let resolver: SchemaResolver
    /// The memory that the request has claimed for records that are larger than their JSON.
    private let reservedBytes = Mutex(0)

    /// Of the records of one call.
    private static let schemasMax = 64
    /// Records that grow by this much need no claim.
    private static let unreservedBytesMax = 256 << 10

    init(_ access: RegistryAccess, topic: String, _ call: Call) {
        self.resolver = SchemaResolver(access: access, topic: topic, call: call)
    }

    /// Encodes the payloads that need it. A record that does not fit its schema fails alone.
    func encode(_ items: [Result<NewRecord, APIError>]) async throws -> [Result<NewRecord, APIError>] {
        guard items.contains(where: Self.namesSchema) else { return items }
        // The rights to a popular schema may depend on thousands of subjects.
        let schemas = await awayFromLoop { await self.findSchemas(of: items) }
        try Task.checkCancellation()
        let (encoded, growth) = try await self.resolver.call.compute {
            var pass = EncodingPass(schemas, self.resolver)
            let encoded = items.map { item in item.flatMap { pass.encode($0) } }
            return (encoded, pass.growth)
        }
        do throws(APIError) {
            try await self.reserve(growth)
            return encoded
        } catch {
            return items.map { _ in .failure(error) }
        }
    }

    private static func namesSchema(_ item: Result<NewRecord, APIError>) -> Bool {
        guard case .success(let record) = item else { return false }
        return record.key?.choice != nil || record.value?.choice != nil
    }

    /// A stream asks again for its next records, because the answers change. Stops early if the task is cancelled.
    private func findSchemas(of items: [Result<NewRecord, APIError>]) async -> EncodingPass.FoundSchemas {
        var schemas: EncodingPass.FoundSchemas = [:]
        for case .success(let record) in items.lazy.filter(Self.namesSchema) {
            for case (let choice?, let isKey) in [(record.key?.choice, true), (record.value?.choice, false)] {
                let query = SchemaResolver.Query(choice: choice, isKey: isKey)
                guard schemas[query] == nil, schemas.count < Self.schemasMax, !Task.isCancelled else { continue }
                do {
                    schemas[query] = .success(try await self.resolver.find(query))
                } catch {
                    schemas[query] = .failure(APIError(error))
                }
            }
        }
        return schemas
    }

    /// Claims the memory that records have gained by encoding. A stream uses its claim again for its next records.
    private func reserve(_ growth: Int) async throws(APIError) {
        let missing = growth - self.reservedBytes.withLock { $0 }
        guard missing > Self.unreservedBytesMax else { return }
        try await self.resolver.call.exchange.reserveResponse(missing)
        self.reservedBytes.withLock { $0 += missing }
    }
}

/// Encodes the records of one call, within limits on their size and on the time.
private struct EncodingPass {
    typealias FoundSchemas = [SchemaResolver.Query: Result<SchemaResolver.Found, APIError>]

    private let found: FoundSchemas
    private let resolver: SchemaResolver
    private let deadline: Instant
    private let claim: SchemaClaim
    /// The schemas that the claim covers. The others are parsed for each payload.
    private var kept: [SchemaResolver.Query: Result<SchemaResolver.Parsed, any Error>] = [:]
    private var byteCount = 0
    /// The bytes by which the encoded payloads exceed their JSON.
    private(set) var growth = 0

    /// Defaults can make a record far larger than its JSON, and a validation can be slow.
    private static let bytesMax = 32 << 20
    private static let timeMax = Interval.seconds(10)
    private static let limitedJSON = Input<[UInt8]>.rawJSON.limited(toValues: SchemaLimits.valuesMax)

    init(_ found: FoundSchemas, _ resolver: SchemaResolver) {
        self.found = found
        self.resolver = resolver
        self.deadline = resolver.call.admin.cluster.now + Self.timeMax
        self.claim = SchemaClaim(on: resolver.access.catalog, for: resolver.call.caller.account)
    }

    mutating func encode(_ record: NewRecord) -> Result<NewRecord, APIError> {
        Result { () throws(APIError) in
            var record = record
            try self.encode(&record.key, isKey: true)
            try self.encode(&record.value, isKey: false)
            return record
        }
    }

    private mutating func encode(_ payload: inout NewRecord.Payload?, isKey: Bool) throws(APIError) {
        guard let choice = payload?.choice, let json = payload?.bytes else { return }
        guard self.byteCount <= Self.bytesMax, self.resolver.call.admin.cluster.now < self.deadline,
            let known = self.schema(for: SchemaResolver.Query(choice: choice, isKey: isKey))
        else {
            throw APIError(
                status: 413,
                "the records before this one take over 32 MiB, 10 s or 64 schemas to encode; send fewer at a time")
        }
        do {
            let parsed = try known.get()
            let bytes = try parsed.schema.encode(try Self.tree(of: json), as: parsed.message, id: parsed.id)
            self.byteCount += bytes.count
            self.growth += bytes.count - json.count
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

    /// Nil if the request has too many schemas, so that this one was not looked up.
    private mutating func schema(for query: SchemaResolver.Query) -> Result<SchemaResolver.Parsed, any Error>? {
        if let parsed = self.kept[query] { return parsed }
        guard let outcome = self.found[query] else { return nil }
        let parsed = Result { try self.resolver.parse(outcome.get(), for: query) }
        if case .success(let found) = outcome, self.claim.covers(found.key, in: found.registry) {
            self.kept[query] = parsed
        }
        return parsed
    }

    private static func tree(of json: [UInt8]) throws -> ExactJSON {
        // A value takes two bytes with its comma, so shorter JSON needs no count.
        let isShort = json.count <= 2 * SchemaLimits.valuesMax
        return try ExactJSON(isShort ? json : try Self.limitedJSON.value(of: json), else: .invalidData)
    }
}
