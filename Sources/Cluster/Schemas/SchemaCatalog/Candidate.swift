import Core

/// A schema from a request, in relation to one subject in one state of the registry.
package struct Candidate: Sendable {
    /// As it would be stored, with the metadata and rules that it inherits.
    package private(set) var stored: StoredSchema
    /// With the text of the request, whose lines a refusal names.
    private let original: StoredSchema
    /// What the checks parse. Many candidates can wait for a thread, so a candidate keeps no parsed schema.
    private let source: StoredSchema
    /// The given or inherited metadata, before it gets the number of the new version.
    private let metadata: String?
    /// The fingerprints without and with what it inherits, and with the numbers of earlier versions.
    private var fingerprints: [KafkaUUID] = []
    private let subject: Subject
    private let registry: Registry
    private let catalog: SchemaCatalog

    /// How many versions are searched for the same schema with its references inline, or with a number in its metadata.
    private static let comparedMax = 20

    /// A reference to version -1 gets the latest one.
    package init(
        _ given: StoredSchema, for subject: Subject, normalizes: Bool, _ registry: Registry, _ catalog: SchemaCatalog
    )
        throws(RegistryError)
    {
        guard given.text.utf8.count <= SchemaLimits.textBytesMax, given.size <= 2 * SchemaLimits.textBytesMax else {
            throw RegistryError(.tooLarge, "A schema may have \(SchemaLimits.textBytesMax) bytes at most.")
        }
        var stored = given
        for (index, reference) in given.references.enumerated() where reference.version == -1 {
            let versions = registry.versions(of: reference.target(in: subject.context).subject)
            stored.references[index].version = versions.last { !$0.isDeleted }?.number ?? -1
        }
        func parse(_ schema: StoredSchema) throws(RegistryError) -> AnySchema {
            do { return try catalog.parse(schema, in: subject.context, registry, isNew: false) } catch {
                throw RegistryError(error)
            }
        }
        let original = stored
        let parsed = try parse(original)
        let isImport = registry.mode(of: subject) == .importing
        let isNormalized = !isImport && (normalizes || registry.normalizes(subject))
        let printed = parsed.parsed.text(normalized: isNormalized)
        if isNormalized { stored.references.sort { ExactText($0.name) < ExactText($1.name) } }
        // An imported text keeps its GUID, unless it is a descriptor in Base64.
        if !isImport || given.format == .protobuf && !given.text.utf8.contains(UInt8(ascii: ";")) {
            stored.text = printed
        }
        // Of two equal names in a JSON Schema the first counts, so sorting can change what it means.
        if isNormalized { _ = try parse(stored) }
        self.original = original
        self.source = isNormalized ? stored : original
        stored.identify(printed: printed)
        self.fingerprints = [stored.fingerprint]
        let latest = registry.versions(of: subject).last { !$0.isDeleted }
        if !isImport, let previous = latest.flatMap({ registry[SchemaKey($0.id, in: subject.context)] }),
            previous.metadata != nil || previous.ruleSet != nil
        {
            stored.metadata = stored.metadata ?? previous.metadata
            stored.ruleSet = stored.ruleSet ?? previous.ruleSet
            stored.identify(printed: printed)
            self.fingerprints.append(stored.fingerprint)
        }
        self.metadata = stored.metadata
        if !isImport, !NumberedMetadata(given.metadata).hasNumber {
            let metadata = NumberedMetadata(stored.metadata)
            let versions = registry.versions(of: subject)
            for version in versions.suffix(Self.comparedMax).reversed() {
                var variant = stored
                variant.metadata = registry[SchemaKey(version.id, in: subject.context)]?.metadata
                guard let text = variant.metadata, text == metadata.text(number: Int64(version.number)) else {
                    continue
                }
                variant.identify(printed: printed)
                self.fingerprints.append(variant.fingerprint)
            }
            if metadata.hasNumber {
                stored.metadata = metadata.text(number: Int64(versions.last?.number ?? 0) + 1)
                stored.identify(printed: printed)
            }
        }
        self.stored = stored
        self.subject = subject
        self.registry = registry
        self.catalog = catalog
    }

    private func parsed() throws(SchemaError) -> AnySchema {
        try self.catalog.parse(self.source, in: self.subject.context, self.registry, isNew: false)
    }

    /// The version of the subject that has the same schema.
    package func match(orDeleted: Bool = false) -> SubjectVersion? {
        for fingerprint in self.fingerprints {
            if let version = self.registry.version(withFingerprint: fingerprint, of: self.subject, orDeleted: orDeleted)
            {
                return version
            }
        }
        guard self.stored.format == .avro, self.stored.references.isEmpty else { return nil }
        let newest = self.registry.versions(of: self.subject).suffix(Self.comparedMax)
        var inlined: ExactText?
        return newest.last { version in
            let key = SchemaKey(version.id, in: self.subject.context)
            guard orDeleted || !version.isDeleted, let other = self.registry[key], !other.references.isEmpty,
                other.metadata == self.metadata, other.ruleSet == self.stored.ruleSet,
                case .success(.avro(let schema)) = Result(catching: { try self.catalog.schema(key, in: self.registry) })
            else { return false }
            if inlined == nil, case .success(.avro(let own)) = Result(catching: { try self.parsed() }) {
                inlined = ExactText(own.inlinedText)
            }
            return ExactText(schema.inlinedText) == inlined
        }
    }

    /// Throws for faults that are refused only in new schemas, and if the text would be too large to store.
    package func validate() throws(RegistryError) {
        guard self.stored.size <= 3 * SchemaLimits.textBytesMax else {
            throw RegistryError(.tooLarge, "A schema may have \(SchemaLimits.textBytesMax) bytes at most.")
        }
        guard let fault = self.fault(of: self.stored, isNew: true) else { return }
        let context = self.subject.context
        let refersToDeleted = self.stored.references.contains {
            self.registry[$0.target(in: context)]?.isDeleted == true
        }
        guard !refersToDeleted, self.toleratesFaults, self.fault(of: self.stored, isNew: false) == nil else {
            throw RegistryError(self.fault(of: self.original, isNew: true) ?? fault)
        }
    }

    /// Unless the config decides, faults such as invalid defaults and patterns pass if the latest version has such
    /// faults too. Otherwise an imported schema could not evolve.
    private var toleratesFaults: Bool {
        guard self.stored.format != .protobuf else { return false }
        if let validates = self.registry.validates(self.subject) { return !validates }
        guard let version = self.latest, let old = self.registry[SchemaKey(version.id, in: self.subject.context)] else {
            return false
        }
        return old.format == self.stored.format && self.fault(of: old, isNew: true) != nil
            && self.fault(of: old, isNew: false) == nil
    }

    private var latest: SubjectVersion? { self.registry.versions(of: self.subject).last { !$0.isDeleted } }

    private func fault(of schema: StoredSchema, isNew: Bool) -> SchemaError? {
        self.catalog.fault(of: schema, in: self.subject.context, self.registry, isNew: isNew)
    }

    /// The changes that no level refuses, but that give old records another meaning.
    ///
    /// - Parameter only: the version to compare with; nil for the latest version.
    package func warnings(after only: SubjectVersion? = nil) -> [String] {
        guard let version = only ?? self.latest else { return [] }
        do {
            let old = try self.catalog.schema(SchemaKey(version.id, in: self.subject.context), in: self.registry)
            return try self.parsed().warnings(after: old).map { "Compared with version \(version.number): \($0)" }
        } catch {
            return ["The schema cannot be compared with version \(version.number): \(error)"]
        }
    }

    /// Why the subject's level does not allow the schema; empty if it does.
    ///
    /// - Parameter only: the version to compare with; nil for those that the level names.
    package func conflicts(with only: SubjectVersion? = nil) throws(RegistryError) -> [String] {
        let level = self.registry.level(of: self.subject)
        let versions = self.registry.versions(of: self.subject)
        let others =
            only.map { [$0] }
            ?? (level.isTransitive ? versions.filter { !$0.isDeleted } : self.latest.map { [$0] } ?? [])
        guard level != .none, !others.isEmpty else { return [] }
        let new: AnySchema
        do { new = try self.parsed() } catch { throw RegistryError(error) }
        var budget = Budget.steps
        for version in others.reversed() {
            let key = SchemaKey(version.id, in: self.subject.context)
            do throws(SchemaError) {
                // Parsing counts too, or a long history would have no limit.
                try budget.spend((self.registry[key]?.size ?? 0) / 64)
                let old = try self.catalog.schema(key, in: self.registry)
                let backward = level.isBackward ? try new.conflicts(reading: old, &budget) : []
                let forward = level.isForward ? try old.conflicts(reading: new, &budget) : []
                guard !backward.isEmpty || !forward.isEmpty else { continue }
                return backward.map { "The new schema cannot read the data of version \(version.number): \($0)" }
                    + forward.map { "Version \(version.number) cannot read the data of the new schema: \($0)" }
            } catch {
                throw RegistryError(
                    .invalidSchema, "The schema cannot be compared with version \(version.number): \(error).")
            }
        }
        return []
    }
}

extension RegistryError {
    init(_ error: SchemaError) { self.init(.invalidSchema, "Invalid schema: \(error).") }
}

/// Metadata in which Confluent's registry may have noted the number of a version. Serializers send their schemas without
/// the number, and a later version must not inherit the number.
private struct NumberedMetadata {
    private let json: ExactJSON?

    private static let property = "confluent:version"

    init(_ text: String?) { self.json = text.flatMap(ExactJSON.init(stored:)) }

    var hasNumber: Bool { self.json?["properties"]?[Self.property] != nil }

    /// The metadata as the version with this number stores it.
    func text(number: Int64) -> String {
        let properties = Self.setting(Self.property, to: .text("\(number)"), in: self.json?["properties"])
        return Self.setting("properties", to: properties, in: self.json).sorted.compact
    }

    private static func setting(_ name: String, to value: ExactJSON, in object: ExactJSON?) -> ExactJSON {
        let others = (object?.members ?? []).filter { $0.name.text != name }
        return .object(others + [ExactJSON.Member(name, value)])
    }
}
