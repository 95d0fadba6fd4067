import API
import Core
import Networking
import Schemas
import Wire

/// Chooses the type of the keys and values of one request that have nothing but `data`.
///
/// Such data gets the latest schema of the topic's subject. It is BINARY if the topic has no subject, or if it is the
/// Base64 of bytes that a serializer has encoded already. `PayloadEncoder` stores other Base64 as BINARY if the schema
/// refuses the text.
struct DefaultType: Sendable {
    private let access: RegistryAccess
    private let topic: String
    private let call: Call
    private var hasAskedLeader = false

    init(_ access: RegistryAccess, topic: String, _ call: Call) {
        self.access = access
        self.topic = topic
        self.call = call
    }

    /// A record fails alone if its data must be Base64 and is not.
    mutating func apply(to items: inout [Result<NewRecord, APIError>]) async {
        guard items.contains(where: Self.lacksType) else { return }
        let hasSchema: (key: Bool, value: Bool) =
            self.access.isEnabled ? await awayFromLoop { [self] in await self.findSchemas() } : (false, false)
        self.hasAskedLeader = true
        for index in items.indices {
            guard case .success(var record) = items[index] else { continue }
            do throws(APIError) {
                record.key = try Self.typedPart(of: record, isKey: true, hasSchema: hasSchema.key)
                record.value = try Self.typedPart(of: record, isKey: false, hasSchema: hasSchema.value)
                items[index] = .success(record)
            } catch {
                items[index] = .failure(error)
            }
        }
    }

    /// Whether the keys and the values have a subject. The search may visit many contexts.
    private func findSchemas() async -> (key: Bool, value: Bool) {
        // Topics without schemas must stay writable while the registry has no leader, so a failure is ignored.
        if !self.hasAskedLeader { await self.access.catchUp() }
        return (self.hasSchema(isKey: true), self.hasSchema(isKey: false))
    }

    private func hasSchema(isKey: Bool) -> Bool {
        let registry = self.access.copy
        let subject = registry.resolve(Subject(topic: self.topic, isKey: isKey)) { self.call.mayMean($0, in: registry) }
        return registry.versions(of: subject).contains { !$0.isDeleted }
    }

    private static func lacksType(_ item: Result<NewRecord, APIError>) -> Bool {
        guard case .success(let record) = item else { return false }
        return record.key?.untypedJSON != nil || record.value?.untypedJSON != nil
    }

    private static func typedPart(of record: NewRecord, isKey: Bool, hasSchema: Bool) throws(APIError)
        -> NewRecord.Payload?
    {
        let part = isKey ? record.key : record.value
        guard let payload = part, let json = payload.untypedJSON else { return part }
        if payload.format == .binary, !hasSchema || Self.isFramed(payload.bytes, record.headers, isKey: isKey) {
            return NewRecord.Payload(format: .binary, bytes: payload.bytes)
        }
        guard hasSchema else {
            throw APIError.invalid(
                "must be Base64 with padding, because it has no type and the topic has no schema for it",
                field: isKey ? "key.data" : "value.data")
        }
        return NewRecord.Payload(format: .json, bytes: json, choice: SchemaChoice(isImplied: true))
    }

    private static func isFramed(_ bytes: [UInt8], _ headers: [RecordHeader], isKey: Bool) -> Bool {
        if bytes.withUnsafeBytes({ SchemaFrame.Name($0, isHeader: false) }) != nil { return true }
        let name = SchemaFrame.headerName(isKey: isKey)
        return headers.contains { header in header.key.withUnsafeBytes { $0.elementsEqual(name) } }
    }
}
