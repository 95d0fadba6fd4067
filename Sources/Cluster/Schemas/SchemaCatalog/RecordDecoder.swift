import Core
import Synchronization
import Wire

/// Decodes the keys and values of one topic for one reader, with their schemas. Thread-safe.
package final class RecordDecoder: Sendable {
    /// A key or a value that names a schema.
    package struct Decoded: Sendable {
        /// Nil if the schema is unknown, or the reader may not see it.
        package var schema: (id: Int32, format: SchemaFormat)?
        package var version: VersionKey?
        /// The full name of a Protobuf message.
        package var message: String?
        package var json: Result<[UInt8], SchemaError>
    }

    /// Where a schema is registered.
    package struct Source: Sendable {
        let key: SchemaKey
        let registry: Registry
        let version: VersionKey?

        /// - Parameter version: a version with the schema that the reader may see.
        package init(_ key: SchemaKey, in registry: Registry, version: VersionKey? = nil) {
            self.key = key
            self.registry = registry
            self.version = version
        }
    }

    private struct Use: Hashable {
        let name: SchemaFrame.Name
        let isKey: Bool
    }

    struct Entry {
        let id: Int32
        let version: VersionKey?
        let schema: AnySchema
        let readers = SpareReaders()
    }

    private let catalog: SchemaCatalog
    private let topic: String
    private let claim: SchemaClaim?
    private let find: @Sendable (SchemaFrame.Name, Subject) throws(SchemaError) -> Source
    private let known = Mutex<[Use: Entry]>([:])

    /// A topic has few schemas. The limit is for one that has all of the registry.
    static let knownMax = 64

    /// - Parameters:
    ///   - claim: limits the schemas that the decoder keeps.
    ///   - find: gets the subject of the topic's keys or values. It throws if the schema is unknown or ambiguous, or
    ///     the reader may not see it.
    package init(
        _ catalog: SchemaCatalog, topic: String, claim: SchemaClaim? = nil,
        find: @escaping @Sendable (SchemaFrame.Name, Subject) throws(SchemaError) -> Source
    ) {
        self.catalog = catalog
        self.topic = topic
        self.claim = claim
        self.find = find
    }

    package func schema(of frame: SchemaFrame) throws(SchemaError) -> AnySchema { try self.entry(for: frame).schema }

    package func decode(_ frame: SchemaFrame, style: RecordStyle = .standard) -> Decoded {
        var found: Entry?
        var message: String?
        let json = Result { () throws(SchemaError) in
            let entry = try self.entry(for: frame)
            found = entry
            var writer = JSONWriter()
            if case .protobuf(let file) = entry.schema {
                let (path, payload) = try frame.content(.protobuf)
                message = file.recordName(of: path)
                try file.decode(payload, as: path, style: style, reusing: entry.readers, into: &writer)
            } else {
                try entry.schema.decode(frame, style: style, into: &writer)
            }
            return writer.bytes
        }
        return Decoded(
            schema: found.map { ($0.id, $0.schema.format) }, version: found?.version, message: message, json: json)
    }

    /// Whether the decoder keeps the schema, so that a caller may keep what it has made from the schema.
    func keepsSchema(of frame: SchemaFrame) -> Bool {
        self.known.withLock { $0[Use(name: frame.name, isKey: frame.isKey)] != nil }
    }

    /// Refuses a Protobuf record whose indexes may mean another message.
    func entry(for frame: SchemaFrame) throws(SchemaError) -> Entry {
        let entry = try self.lookUp(frame)
        if frame.mayNameNestedMessage, case .protobuf(let file) = entry.schema,
            case .success(let content) = Result(catching: { try frame.content(.protobuf) }),
            let cause = file.ambiguity(of: content.message)
        {
            throw SchemaError(.ambiguous, cause)
        }
        return entry
    }

    private func lookUp(_ frame: SchemaFrame) throws(SchemaError) -> Entry {
        let use = Use(name: frame.name, isKey: frame.isKey)
        if let entry = self.known.withLock({ $0[use] }) { return entry }
        let source = try self.find(frame.name, Subject(topic: self.topic, isKey: frame.isKey))
        let schema = try self.catalog.schema(source.key, in: source.registry)
        let entry = Entry(id: source.key.id, version: source.version, schema: schema)
        guard self.claim?.covers(source.key, in: source.registry) != false else { return entry }
        self.known.withLock { known in
            if known.count >= Self.knownMax { known = [:] }
            known[use] = entry
        }
        return entry
    }
}

extension Subject {
    /// The subject of a topic's keys or values under TopicNameStrategy.
    package init(topic: String, isKey: Bool) { self.init(name: topic + (isKey ? "-key" : "-value")) }
}

extension Record {
    /// The key or the value, if it names a schema.
    package func frame(isKey: Bool) -> SchemaFrame? {
        guard let bytes = isKey ? self.key : self.value else { return nil }
        var header: ByteSlice?
        if self.headers.count > 0 {
            let name = SchemaFrame.headerName(isKey: isKey)
            for candidate in self.headers where candidate.key.withUnsafeBytes({ $0.elementsEqual(name) }) {
                header = candidate.value
            }
        }
        return SchemaFrame(bytes, header: header, isKey: isKey)
    }
}
