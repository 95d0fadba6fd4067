package import Core

/// The state of the schema registry: what the records of `__apus_schemas` add up to.
package struct Registry: Sendable {
    struct SubjectState: Sendable {
        /// In ascending order. Not empty.
        var versions: [SubjectVersion] = []
        /// The offset of its last change.
        var revision = Offset.unknown
    }

    struct Fingerprint: Hashable {
        let context: ExactText
        let hash: KafkaUUID
    }

    private(set) var states = PersistentDictionary<Subject, SubjectState>()
    private(set) var schemas = PersistentDictionary<SchemaKey, StoredSchema>()
    private(set) var settings = PersistentDictionary<Subject, RegistrySettings>()
    private(set) var nextIDs = PersistentDictionary<ExactText, Int32>()
    private(set) var formerSchemas = PersistentDictionary<SchemaKey, (guid: KafkaUUID, fingerprint: KafkaUUID)>()
    /// Nil until the first leader has written it.
    private(set) var floor: (id: Int32, epoch: LeaderEpoch, lead: Int32)?
    /// The id that the next new schema gets, in any context.
    package private(set) var nextID: Int32 = 1
    private(set) var usage = RegistryUsage()
    /// The offset after the last applied record.
    package private(set) var endOffset: Offset = 0

    // An import can give one schema several ids.
    private var byFingerprint = Index<Fingerprint, Int32>()
    private var byGUID = Index<KafkaUUID, SchemaKey>()
    private var uses = Index<SchemaKey, VersionKey>()
    /// The subjects of `uses`, each with the number of its versions that have the id.
    private var memberships = PersistentDictionary<Membership, Int>()
    private var referrers = Index<VersionKey, SchemaKey>()
    /// By the name of a subject, the contexts in which the name has versions. The default context is left out.
    private var contexts = Index<ExactText, ExactText>()
    /// By the name of a subject and an id, the contexts in which the name has the id. The default context is left out.
    private var holders = Index<Membership, ExactText>()
    private(set) var recordSubjects = RecordSubjects()

    private struct Membership: Hashable {
        let subject: Subject
        let id: Int32
    }

    package init() {}

    // MARK: - Schemas

    package subscript(key: SchemaKey) -> StoredSchema? { self.schemas[key] }

    /// Whether the id is free only because a schema other than `schema` was deleted permanently.
    package func hasDeleted(_ key: SchemaKey, otherThan schema: StoredSchema) -> Bool {
        guard self[key] == nil, let former = self.formerSchemas[key] else { return false }
        return former.fingerprint != schema.fingerprint && former.guid != schema.guid
    }

    /// The schemas with a GUID, in ascending order. They have the same content.
    package func keys(withGUID guid: KafkaUUID) -> [SchemaKey] { self.byGUID[guid].sorted() }

    /// The ids of a context that have the fingerprint, in ascending order.
    package func ids(withFingerprint hash: KafkaUUID, in context: ExactText) -> [Int32] {
        self.byFingerprint[Fingerprint(context: context, hash: hash)].sorted()
    }

    /// The versions that have the id, including deleted ones, in no order. A popular schema has very many.
    package func uses(of key: SchemaKey) -> some Sequence<VersionKey> { self.uses[key] }

    /// Whether a version of the subject has the id, even a deleted one.
    package func has(id: Int32, under subject: Subject) -> Bool {
        self.memberships[Membership(subject: subject, id: id)] != nil
    }

    /// Whether a subject of the default context has no versions, and its name has the id in another context.
    /// The subject there must come from an operator or from a trusted account.
    ///
    /// - Parameter triesMax: how many of the contexts with the id are tried.
    package func hasElsewhere(id: Int32, under subject: Subject, triesMax: Int = .max, trusts: (Account) -> Bool)
        -> Bool
    {
        guard self.states[subject] == nil else { return false }
        let contexts = self.holders[Membership(subject: subject, id: id)]
        return self.isTrusted(subject, inAnyOf: contexts.prefix(triesMax), trusts)
    }

    /// The same for a GUID. A GUID has one meaning in all contexts, so the subject of the default context may have versions.
    package func hasElsewhere(guid: KafkaUUID, under subject: Subject, triesMax: Int = .max, trusts: (Account) -> Bool)
        -> Bool
    {
        let keys = self.keys(withGUID: guid).filter {
            $0.context != subject.context && self.has(id: $0.id, under: subject.in($0.context))
        }
        return self.isTrusted(subject, inAnyOf: keys.prefix(triesMax).map(\.context), trusts)
    }

    private func isTrusted(_ subject: Subject, inAnyOf contexts: some Sequence<ExactText>, _ trusts: (Account) -> Bool)
        -> Bool
    {
        for context in contexts {
            guard let creator = self.creator(of: subject.in(context)) else { return true }
            if trusts(creator) { return true }
        }
        return false
    }

    /// The schemas that refer to a version, in no order.
    package func referrers(of version: VersionKey) -> some Sequence<SchemaKey> { self.referrers[version] }

    /// No new schema gets a lower id. It leaps after records may have been lost.
    package var floorID: Int32 { self.floor?.id ?? 1 }

    /// See `IDClock`.
    var lead: Int64 { Int64(self.floor?.lead ?? 0) }

    /// The number of versions and settings, and the bytes of the schemas.
    package var size: (count: Int, bytes: Int) { (self.usage.total.count, self.usage.total.bytes) }

    /// The highest id that a context has handed out or imported.
    package func highestID(in context: ExactText) -> Int32 { (self.nextIDs[context] ?? 1) - 1 }

    // MARK: - Subjects

    /// Subjects with their versions, including deleted ones, in ascending order.
    package func subjects(where isWanted: (Subject) -> Bool) -> [(subject: Subject, versions: [SubjectVersion])] {
        self.states.filter { isWanted($0.key) }.map { (subject: $0.key, versions: $0.value.versions) }.sorted {
            $0.subject < $1.subject
        }
    }

    /// In ascending order, including deleted ones.
    package func versions(of subject: Subject) -> [SubjectVersion] { self.states[subject]?.versions ?? [] }

    /// The account that has registered the oldest version; nil for an operator, and for a subject without versions.
    package func creator(of subject: Subject) -> Account? {
        guard let oldest = self.versions(of: subject).first else { return nil }
        let owner = self.usage.owner(of: .version(VersionKey(subject, oldest.number)))
        return owner.isEmpty ? nil : Account(of: owner)
    }

    /// The subject that a read means: `subject` if it has versions and is readable, or else the first such subject of the same
    /// name in another context. Without either, it is `subject`.
    package func resolve(_ subject: Subject, isReadable: (Subject) -> Bool) -> Subject {
        if self.states[subject] != nil, isReadable(subject) { return subject }
        return self.namesakes(of: subject).first(where: isReadable) ?? subject
    }

    /// The subjects of other contexts for which a name without a context can stand, in ascending order.
    func namesakes(of subject: Subject) -> [Subject] {
        guard subject.context == Subject.defaultContext else { return [] }
        return self.contexts[subject.name].sorted().map { subject.in($0) }
    }

    package subscript(key: VersionKey) -> SubjectVersion? {
        let versions = self.versions(of: key.subject)
        let index = versions.partitioningIndex { $0.number >= key.number }
        return index < versions.count && versions[index].number == key.number ? versions[index] : nil
    }

    /// - Parameter number: nil for the latest version.
    package func version(_ number: Int32?, of subject: Subject, orDeleted: Bool = false) throws(RegistryError)
        -> SubjectVersion
    {
        guard let latest = self.versions(of: subject).last(where: { orDeleted || !$0.isDeleted }) else {
            throw .missing(subject)
        }
        guard let number else { return latest }
        guard let version = self[VersionKey(subject, number)], orDeleted || !version.isDeleted else {
            throw RegistryError(.versionNotFound, "Version \(number) not found.")
        }
        return version
    }

    /// The newest version of a subject with the fingerprint.
    package func version(withFingerprint hash: KafkaUUID, of subject: Subject, orDeleted: Bool = false)
        -> SubjectVersion?
    {
        let ids = self.ids(withFingerprint: hash, in: subject.context).filter { self.has(id: $0, under: subject) }
        guard !ids.isEmpty else { return nil }
        let versions = self.versions(of: subject)
        return versions.last { !$0.isDeleted && ids.contains($0.id) }
            ?? versions.last { orDeleted && ids.contains($0.id) }
    }

    /// It changes with each change of the subject's versions.
    package func revision(of subject: Subject) -> Offset { self.states[subject]?.revision ?? .unknown }

    // MARK: - Settings

    /// What is set for exactly this subject or context.
    package func ownSettings(of scope: Subject) -> RegistrySettings { self.settings[scope] ?? RegistrySettings() }

    /// The subjects and contexts that have settings, in ascending order.
    package var scopesWithSettings: [Subject] { self.settings.sortedKeys() }

    package func level(of subject: Subject) -> RegistrySettings.Level {
        self.setting(\.level, of: subject) ?? .backward
    }

    package func normalizes(_ subject: Subject) -> Bool { self.setting(\.normalizes, of: subject) ?? false }

    /// The config `validateNewSchemas`; nil if neither the subject nor its context sets the config.
    package func validates(_ subject: Subject) -> Bool? { self.setting(\.validates, of: subject) }

    package func mode(of subject: Subject) -> RegistrySettings.Mode { self.setting(\.mode, of: subject) ?? .readWrite }

    private func setting<Value>(_ field: KeyPath<RegistrySettings, Value?>, of subject: Subject) -> Value? {
        self.settings[subject]?[keyPath: field] ?? self.settings[subject.wholeContext]?[keyPath: field]
    }

    // MARK: - The log

    package mutating func apply(_ record: RegistryRecord, at offset: Offset) {
        self.endOffset = offset + 1
        self.usage.apply(record)
        switch record {
        case .schema(let key, let schema, _):
            if let old = self.schemas[key] { self.index(old, key, isPresent: false) }
            self.schemas[key] = schema
            if let schema { self.index(schema, key, isPresent: true) }
        case .version(let key, let value, _):
            self.set(value.map { SubjectVersion(key.number, id: $0.id, isDeleted: $0.isDeleted) }, as: key, at: offset)
        case .settings(let scope, let settings, _): self.settings[scope] = settings
        case .nextID(let context, let id, _):
            self.nextIDs[context] = id
            self.nextID = max(self.nextID, id)
        case .floor(let id, let epoch, let lead):
            self.floor = (id, epoch, lead)
            self.nextID = max(self.nextID, id)
        case .formerSchema(let key, let guid, let fingerprint): self.formerSchemas[key] = (guid, fingerprint)
        }
    }

    private mutating func index(_ schema: StoredSchema, _ key: SchemaKey, isPresent: Bool) {
        self.byFingerprint.set(key.id, for: Fingerprint(context: key.context, hash: schema.fingerprint), isPresent)
        self.byGUID.set(key, for: schema.guid, isPresent)
        for reference in schema.references {
            self.referrers.set(key, for: reference.target(in: key.context), isPresent)
        }
    }

    private mutating func set(_ version: SubjectVersion?, as key: VersionKey, at offset: Offset) {
        let old = self[key]
        for (entry, change) in [(old, -1), (version, 1)] {
            guard let id = entry?.id else { continue }
            self.uses.set(key, for: SchemaKey(id, in: key.subject.context), change > 0)
            self.memberships.update(Membership(subject: key.subject, id: id)) { count in
                let sum = (count ?? 0) + change
                precondition(sum >= 0, "a version is missing in the index of ids")
                count = sum > 0 ? sum : nil
            }
            let isHeld = self.has(id: id, under: key.subject)
            self.recordSubjects.set(key.subject, id: id, isHeld)
            guard key.subject.context != Subject.defaultContext else { continue }
            let membership = Membership(subject: key.subject.in(Subject.defaultContext), id: id)
            self.holders.set(key.subject.context, for: membership, isHeld)
        }
        var state = self.states.removeValue(forKey: key.subject) ?? SubjectState()
        let index = state.versions.partitioningIndex { $0.number >= key.number }
        precondition(old == nil || state.versions[index] == old, "a change would replace another version")
        state.versions.replaceSubrange(index..<index + (old == nil ? 0 : 1), with: version.map { [$0] } ?? [])
        state.revision = offset
        if !state.versions.isEmpty { self.states[key.subject] = state }
        if key.subject.context != Subject.defaultContext {
            self.contexts.set(key.subject.context, for: key.subject.name, !state.versions.isEmpty)
        }
    }

    /// Records that make the same registry. Their floor makes the next leader leap, because this one may go on after them.
    package func backupRecords() -> [RegistryRecord] {
        var records = [RegistryRecord.floor(self.floorID, epoch: .unknown, lead: self.floor?.lead ?? 0)]
        records += self.formerSchemas.sortedKeys().compactMap { key in
            self.formerSchemas[key].map { .formerSchema(key, guid: $0.guid, fingerprint: $0.fingerprint) }
        }
        records += self.nextIDs.sortedKeys().map {
            .nextID(context: $0, self.nextIDs[$0] ?? 1, owner: self.usage.owner(of: .context($0)))
        }
        records += self.schemas.sortedKeys().map {
            .schema($0, self.schemas[$0], owner: self.usage.owner(of: .schema($0)))
        }
        for (subject, versions) in self.subjects(where: { _ in true }) {
            records += versions.map { version in
                let key = VersionKey(subject, version.number)
                return .version(key, (version.id, version.isDeleted), owner: self.usage.owner(of: .version(key)))
            }
        }
        return records
            + self.scopesWithSettings.map {
                .settings($0, self.settings[$0], owner: self.usage.owner(of: .settings($0)))
            }
    }
}

/// Sets of values by key, which copies share.
struct Index<Key: Hashable & Sendable, Value: Hashable & Sendable>: Sendable {
    private var sets = PersistentDictionary<Key, PersistentDictionary<Value, Bool>>()

    subscript(key: Key) -> some Sequence<Value> { (self.sets[key] ?? [:]).lazy.map(\.key) }

    mutating func set(_ value: Value, for key: Key, _ isPresent: Bool) {
        var set = self.sets.removeValue(forKey: key) ?? [:]
        set[value] = isPresent ? true : nil
        if !set.isEmpty { self.sets[key] = set }
    }
}
