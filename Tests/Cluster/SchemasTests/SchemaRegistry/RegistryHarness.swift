import Core
import Metadata
import Schemas
import Wire

/// A registry with its log. Each record passes through its stored form.
struct RegistryHarness {
    private(set) var registry = Registry()
    private(set) var log: [EncodedRecord] = []

    /// Its text is its identity.
    static func schema(_ number: UInt64, refersTo target: (subject: String, version: Int32)? = nil, size: Int = 0)
        -> StoredSchema
    {
        // `String(repeating:count:)` takes seconds for the largest sizes.
        let padding = String(decoding: [UInt8](repeating: UInt8(ascii: " "), count: size), as: UTF8.self)
        var schema = StoredSchema(format: .avro, text: "schema \(number)" + padding)
        schema.references = target.map { [.init(name: "r", subject: $0.subject, version: $0.version)] } ?? []
        schema.fingerprint = KafkaUUID(high: 1, low: number)
        schema.guid = KafkaUUID(high: 2, low: number)
        return schema
    }

    static func load(_ log: [EncodedRecord]) throws -> Registry {
        var registry = Registry()
        for (offset, stored) in log.enumerated() {
            if let record = try RegistryRecord.decode(stored, producer: nil) {
                registry.apply(record, at: Offset(Int64(offset)))
            }
        }
        return registry
    }

    /// The log as compaction leaves it while it still has its tombstones.
    var compacted: [EncodedRecord] {
        var seen: Set<[UInt8]> = []
        return self.log.reversed().filter { seen.insert($0.key.array).inserted }.reversed()
    }

    mutating func apply(_ records: [RegistryRecord]) throws {
        for stored in records.map({ $0.encoded() }) {
            self.log.append(stored)
            if let record = try RegistryRecord.decode(stored, producer: nil) {
                self.registry.apply(record, at: self.registry.endOffset)
            }
        }
    }

    @discardableResult
    mutating func make<Value>(_ change: (Registry) throws -> Registry.Change<Value>) throws -> Value {
        let (records, value) = try change(self.registry)
        try self.apply(records)
        return value
    }

    /// Returns the version and the id.
    @discardableResult
    mutating func register(
        _ schema: StoredSchema, under subject: String, _ adjust: (inout Registration) -> Void = { _ in }
    ) throws -> [Int32] {
        var registration = Registration(schema, under: Subject(subject), checkedAgainst: self.registry)
        registration.reservedID = self.registry.nextID
        adjust(&registration)
        return try self.make { try $0.register(registration) }.map { [$0.number, $0.id] } ?? []
    }

    @discardableResult
    mutating func register(_ number: UInt64, under subject: String) throws -> [Int32] {
        try self.register(Self.schema(number), under: subject)
    }

    /// Imports a schema with the id 1, as the next version of a subject.
    mutating func importAsFirstID(_ number: UInt64, under name: String) throws {
        try self.setMode(.importing, of: name, force: true)
        try self.register(Self.schema(number), under: name) { $0.id = 1 }
        try self.setMode(.readWrite, of: name)
    }

    mutating func delete(_ subject: String, version: Int32? = nil, permanently: Bool = false) throws {
        if let version {
            try self.make { try $0.delete(version, of: Subject(subject), permanently: permanently) }
        } else {
            try self.make { try $0.delete(Subject(subject), permanently: permanently) }
        }
    }

    mutating func setMode(_ mode: RegistrySettings.Mode, of scope: String = "", force: Bool = false) throws {
        try self.apply(try self.registry.setMode(mode, of: Subject(scope), force: force, owner: ""))
    }

    mutating func setLevel(_ level: RegistrySettings.Level, of scope: String) throws {
        try self.apply(try self.registry.configure(Subject(scope), level: level, normalizes: nil, owner: ""))
    }
}

func refusal(_ code: RegistryError.Code) -> RegistryError { RegistryError(code, "") }
