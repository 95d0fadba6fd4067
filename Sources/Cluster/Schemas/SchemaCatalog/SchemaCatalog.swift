package import Core
import Synchronization

/// Parses the schemas of a registry, and keeps those that were used recently. Thread-safe.
///
/// All users of a schema share its parsed form, which counts for the account that has registered the schema.
package final class SchemaCatalog: Sendable {
    /// With the GUID, an entry cannot outlive its schema.
    private struct Key: Hashable, Sendable {
        let schema: SchemaKey
        let guid: KafkaUUID
    }

    private struct Entry: Sendable {
        let schema: Result<AnySchema, SchemaError>
        /// The schemas that it refers to, directly or not, each with its `size`.
        var referenced: [SchemaKey: Int] = [:]
        /// Of its text and theirs.
        var size: Int

        /// The bytes of text that the entry keeps in parsed form, with a copy of each import for each importer.
        var weight: Int { self.referenced.values.reduce(self.size + 256, +) }
    }

    private let cache: Mutex<SchemaCache<Key, Entry>>
    /// The weights of the schemas that requests keep under a `SchemaClaim`.
    let claims: Mutex<SharedBudget>

    /// Of a schema with all that it refers to.
    private static let sizeMax = 4 << 20
    /// In Avro and JSON Schema, each importer may have a copy of its imports. This limits the sum of their sizes.
    private static let copiesMax = 8 << 20

    /// The limits are in bytes of text. A parsed schema takes ten to thirty times the memory of its text.
    ///
    /// - Parameters:
    ///   - cachedBytesMax: the schemas that the catalog keeps in parsed form.
    ///   - claimedBytesMax: the schemas that all requests together may keep in parsed form.
    package init(cachedBytesMax: Int = 8 << 20, claimedBytesMax: Int = 8 << 20) {
        self.cache = Mutex(SchemaCache(limit: cachedBytesMax))
        self.claims = Mutex(SharedBudget(limit: claimedBytesMax))
    }

    /// The schema with an id of the registry. A request keeps it for later use only under a `SchemaClaim`.
    package func schema(_ key: SchemaKey, in registry: Registry) throws(SchemaError) -> AnySchema {
        var parsed: [SchemaKey: Entry] = [:]
        return try self.entry(key, registry, depth: 0, &parsed).schema.get()
    }

    /// Whether `schema` takes no work now.
    package func hasParsed(_ key: SchemaKey, in registry: Registry) -> Bool {
        self.weight(of: key, in: registry) != nil
    }

    /// Nil unless the cache has the schema.
    func weight(of key: SchemaKey, in registry: Registry) -> Int? {
        registry[key].flatMap { self.cached(Key(schema: key, guid: $0.guid)) }?.weight
    }

    /// Parses a schema that need not be in the registry. Its references must be.
    package func parse(_ stored: StoredSchema, in context: ExactText, _ registry: Registry, isNew: Bool)
        throws(SchemaError) -> AnySchema
    {
        var parsed: [SchemaKey: Entry] = [:]
        return try self.parse(stored, in: context, registry, isNew: isNew, depth: 0, &parsed).schema.get()
    }

    /// - Parameter parsed: the entries of this call. The cache may drop one that many paths lead to.
    private func entry(_ key: SchemaKey, _ registry: Registry, depth: Int, _ parsed: inout [SchemaKey: Entry])
        throws(SchemaError) -> Entry
    {
        guard let stored = registry[key] else { throw SchemaError(.invalidSchema, "schema \(key.id) does not exist") }
        let name = Key(schema: key, guid: stored.guid)
        if let entry = parsed[key] ?? self.cached(name) {
            parsed[key] = entry
            return entry
        }
        let entry = try self.parse(stored, in: key.context, registry, isNew: false, depth: depth, &parsed)
        parsed[key] = entry
        let owner = ExactText(registry.owner(of: key))
        // The dropped schemas are freed after the lock is released, because data loops take the lock too.
        _ = self.cache.withLock { $0.add(entry, for: name, weight: entry.weight, owner: owner) }
        return entry
    }

    /// Throws for faults of the references, which may be mended later. The entry has those of the text.
    private func parse(
        _ stored: StoredSchema, in context: ExactText, _ registry: Registry, isNew: Bool, depth: Int,
        _ parsed: inout [SchemaKey: Entry]
    ) throws(SchemaError) -> Entry {
        let excess = SchemaError(
            .tooLarge, "a schema may refer to \(SchemaLimits.referencesMax) others at most, and not to itself")
        guard depth <= SchemaLimits.referencesMax, stored.references.count <= SchemaLimits.referencesMax else {
            throw excess
        }
        var imports: [SchemaImport<AnySchema>] = []
        var referenced: [SchemaKey: Int] = [:]
        var size = stored.size
        for reference in stored.references {
            let target = reference.target(in: context)
            guard let version = registry[target], !(isNew && version.isDeleted) else {
                let version = target.number == -1 ? "" : "version \(target.number) of "
                throw SchemaError(
                    .invalidSchema,
                    "it refers to \(version)subject '\(target.subject.description.excerpt)', which does not exist")
            }
            let key = SchemaKey(version.id, in: target.subject.context)
            let entry = try self.entry(key, registry, depth: depth + 1, &parsed)
            imports.append(SchemaImport(name: reference.name, schema: try entry.schema.get()))
            referenced.merge(entry.referenced) { first, _ in first }
            referenced[key] = entry.size
            guard referenced.count <= SchemaLimits.referencesMax else { throw excess }
            size = referenced.keys.reduce(stored.size) { $0 + (registry[$1]?.size ?? 0) }
            guard size <= Self.sizeMax,
                stored.format == .protobuf || referenced.values.reduce(size, +) <= Self.copiesMax
            else {
                throw SchemaError(
                    .tooLarge,
                    "with all that it refers to, the schema exceeds \(Self.sizeMax >> 20) MiB, or "
                        + "\(Self.copiesMax >> 20) MiB if each import counts once for each importer; "
                        + "refer to fewer or smaller schemas")
            }
        }
        return Entry(
            schema: Result { () throws(SchemaError) in
                try AnySchema(stored.format, stored.text, imports: imports, isNew: isNew)
            },
            referenced: referenced, size: size)
    }

    private func cached(_ name: Key) -> Entry? { self.cache.withLock { $0.use(name) } }
}

extension Registry {
    /// The schema that a record names. Its GUID may have several ids, in any context.
    package func key(
        of name: SchemaFrame.Name, in context: ExactText = Subject.defaultContext,
        preferring isUsable: (SchemaKey) -> Bool = { _ in true }
    ) -> SchemaKey? {
        switch name {
        case .id(let id): return self[SchemaKey(id, in: context)] == nil ? nil : SchemaKey(id, in: context)
        case .guid(let guid):
            let keys = self.keys(withGUID: guid)
            return keys.first { $0.context == context && isUsable($0) } ?? keys.first(where: isUsable) ?? keys.first
        }
    }

    /// Whether a user may read a schema: one of its subjects, or a schema that refers to it.
    package func mayRead(_ key: SchemaKey, allows: (Subject) -> Bool) -> Bool {
        var seen: Set<SchemaKey> = [key]
        var waiting = [key]
        while let next = waiting.popLast() {
            for use in self.uses(of: next) {
                if allows(use.subject) { return true }
                waiting += self.referrers(of: use).filter { seen.insert($0).inserted }
            }
        }
        return false
    }
}
