package import Core

/// A schema that was checked against a state of the registry, and is to be registered.
package struct Registration: Sendable {
    package var subject: Subject
    package var schema: StoredSchema
    /// Only in the mode IMPORT.
    package var id: Int32?
    package var version: Int32?
    /// The account for whose share it counts; empty for an operator.
    package var owner = ""
    /// Why no new id may be handed out, unless an operator has forced that.
    package var obstacle: String?
    /// The id for the schema if it is new. The record that reserves it must already be committed.
    package var reservedID: Int32?
    fileprivate let basis: Basis

    var fingerprint: Registry.Fingerprint { .init(context: self.subject.context, hash: self.schema.fingerprint) }

    /// What the checks have depended on.
    fileprivate struct Basis: Equatable {
        let revision: Offset
        let level: RegistrySettings.Level
        let mode: RegistrySettings.Mode
        let referencedIDs: [Int32?]

        init(_ subject: Subject, _ schema: StoredSchema, _ registry: Registry) {
            self.revision = registry.revision(of: subject)
            self.level = registry.level(of: subject)
            self.mode = registry.mode(of: subject)
            self.referencedIDs = schema.references.map { reference in
                registry[reference.target(in: subject.context)].flatMap { $0.isDeleted ? nil : $0.id }
            }
        }
    }

    package init(_ schema: StoredSchema, under subject: Subject, checkedAgainst registry: Registry) {
        self.subject = subject
        self.schema = schema
        self.basis = Basis(subject, schema, registry)
    }
}

// Each function decides a change, and returns its records. A copy of the registry gives a preview.
extension Registry {
    package typealias Change<Value> = (records: [RegistryRecord], value: Value)

    package typealias Imported = (key: VersionKey, version: SubjectVersion, schema: StoredSchema)

    package static let contextsMax = 1000
    /// Of an id that is imported, so that new schemas always find a higher one.
    package static let givenIDMax: Int32 = 1 << 30
    /// They stay in memory for good. The earliest are kept, so that many deletions cannot push one out.
    private static let formerSchemasMax = 100_000

    /// - Returns: nil as the value if the registry has changed since the checks or the reservation. Both must then be repeated.
    package func register(_ registration: Registration) throws(RegistryError) -> Change<SubjectVersion?> {
        let change = try self.draft(registration)
        guard let id = self.newID(of: change.value, registration) else { return change }
        return id == registration.reservedID ? change : ([], nil)
    }

    /// Reserves a new id for a registration, or returns its `reservedID` if that is still valid. Returns nil if no new id
    /// is needed. An imported id is reserved, but not returned.
    func reserveID(for registration: Registration) throws(RegistryError) -> Change<Int32?> {
        guard let version = try self.draft(registration).value else { return ([], nil) }
        let key = SchemaKey(version.id, in: registration.subject.context)
        let record = self.reservation(of: key, owner: registration.owner)
        guard let id = self.newID(of: version, registration) else { return (self.isReserved(key) ? [] : [record], nil) }
        return (id == registration.reservedID ? [] : [record], id)
    }

    private func newID(of version: SubjectVersion?, _ registration: Registration) -> Int32? {
        guard let id = version?.id, registration.id == nil else { return nil }
        return self[SchemaKey(id, in: registration.subject.context)] == nil ? id : nil
    }

    private func draft(_ registration: Registration) throws(RegistryError) -> Change<SubjectVersion?> {
        let subject = registration.subject
        if let known = self.version(withFingerprint: registration.schema.fingerprint, of: subject),
            registration.id ?? known.id == known.id, registration.version ?? known.number == known.number
        {
            return ([], known)
        }
        try self.checkMayRegister(under: subject, withID: registration.id != nil)
        guard registration.basis == Registration.Basis(subject, registration.schema, self) else { return ([], nil) }
        let key = SchemaKey(try self.id(for: registration), in: subject.context)
        let version = SubjectVersion(try self.number(for: registration, id: key.id), id: key.id)
        let isNewID = self[key] == nil && registration.id == nil
        precondition(!isNewID || key.id >= self.floorID, "a new id is among the ids that may have been lost")
        let knownID = self[VersionKey(subject, version.number)]?.id
        precondition(knownID == nil || knownID == key.id, "a version would get another schema")
        // A reservation is written again, so that the mark moves past the schema and reveals its loss.
        var records =
            self[key] == nil
            ? [
                self.reservation(of: key, owner: registration.owner),
                .schema(key, registration.schema, owner: registration.owner),
            ] : []
        records.append(.version(VersionKey(subject, version.number), (key.id, false), owner: registration.owner))
        if self.has(id: key.id, under: subject) {
            let replaced = self.versions(of: subject).filter {
                $0.isDeleted && $0.id == key.id && $0.number < version.number
            }
            records += replaced.map { VersionKey(subject, $0.number) }.filter { !self.isReferenced($0, byLive: false) }
                .map { .version($0, nil) }
        }
        try self.usage.checkRoom(for: records)
        return (records, version)
    }

    /// Throws if the mode of a subject refuses a new version.
    package func checkMayRegister(under subject: Subject, withID: Bool) throws(RegistryError) {
        try subject.checkName()
        guard !subject.isWholeContext else { throw RegistryError(.invalidSubject, "The subject must not be empty.") }
        try self.checkIsWritable(subject)
        guard withID != (self.mode(of: subject) == .importing) else { return }
        throw RegistryError(
            .notPermitted,
            withID
                ? "Subject '\(subject)' is not in the mode IMPORT, so the registry chooses the id."
                : "Subject '\(subject)' is in the mode IMPORT, so the request needs an id.")
    }

    /// Whether a new id of the subject could be one of another registry.
    package func mayCollide(_ subject: Subject) -> Bool {
        ![subject.wholeContext, Subject(name: "")].contains { self.ownSettings(of: $0).isForced }
    }

    private func id(for registration: Registration) throws(RegistryError) -> Int32 {
        let context = registration.subject.context
        if let id = registration.id {
            let key = SchemaKey(id, in: context)
            try self.checkIsFree(key, for: registration.schema)
            guard self.hasDeleted(key, otherThan: registration.schema) else { return id }
            throw RegistryError(
                .notPermitted,
                "Id \(id) belonged to another schema here, which was deleted permanently. "
                    + "If no record has that id, use 'apus schemas import --reuse-ids'.")
        }
        let known = self.ids(withFingerprint: registration.schema.fingerprint, in: context).first {
            self.has(id: $0, under: registration.subject) || !self.isContested(SchemaKey($0, in: context))
        }
        if let known { return known }
        if let obstacle = registration.obstacle, self.mayCollide(registration.subject) {
            throw RegistryError(.notPermitted, obstacle)
        }
        if let id = registration.reservedID, id >= self.floorID {
            precondition(self[SchemaKey(id, in: context)] == nil, "a reserved id has another schema")
            return id
        }
        guard self.nextID < .max else { throw RegistryError(.tooLarge, "The registry has used all ids.") }
        return self.nextID
    }

    /// Whether another context has a different schema with the id. A further subject with it could make more records ambiguous.
    private func isContested(_ key: SchemaKey) -> Bool {
        let fingerprint = self[key]?.fingerprint
        return self.nextIDs.keys.contains { context in
            self[SchemaKey(key.id, in: context)].map { $0.fingerprint != fingerprint } ?? false
        }
    }

    private func number(for registration: Registration, id: Int32) throws(RegistryError) -> Int32 {
        let highest = self.versions(of: registration.subject).last?.number ?? 0
        guard let number = registration.version else {
            guard highest < .max else {
                throw RegistryError(.invalidVersion, "The subject has used all version numbers.")
            }
            return highest + 1
        }
        guard registration.id != nil || Int64(number) == Int64(highest) + 1 else {
            throw RegistryError(
                .invalidSchema, "Version \(number) is not the next one of the subject, which has \(highest).")
        }
        try self.checkIsFree(VersionKey(registration.subject, number), for: id)
        return number
    }

    private func checkIsFree(_ key: SchemaKey, for schema: StoredSchema) throws(RegistryError) {
        guard key.id <= Self.givenIDMax else {
            throw RegistryError(
                .notPermitted,
                "An imported id may be \(Self.givenIDMax) at most, so that new schemas find higher ones. "
                    + "Keep the other registry for id \(key.id), and mirror its records with --no-schemas.")
        }
        guard let known = self[key], known.fingerprint != schema.fingerprint, known.guid != schema.guid else { return }
        throw RegistryError(
            .notPermitted,
            "Id \(key.id) belongs to another schema here. Two registries with the same ids cannot be merged.")
    }

    private func checkIsFree(_ key: VersionKey, for id: Int32) throws(RegistryError) {
        guard let known = self[key], known.id != id else { return }
        throw RegistryError(
            .notPermitted, "Version \(key.number) of subject '\(key.subject)' has id \(known.id), and not \(id).")
    }

    private func isReserved(_ key: SchemaKey) -> Bool { key.id <= self.highestID(in: key.context) }

    /// The record that keeps an id and all lower ones from new schemas.
    private func reservation(of key: SchemaKey, owner: String = "") -> RegistryRecord {
        let owner = self.nextIDs[key.context] == nil ? owner : self.usage.owner(of: .context(key.context))
        return .nextID(context: key.context, max(self.nextIDs[key.context] ?? 1, key.id.addingClamped(1)), owner: owner)
    }

    private func checkIsWritable(_ subject: Subject) throws(RegistryError) {
        guard self.mode(of: subject) == .readOnly else { return }
        let name = subject.isWholeContext ? "The registry" : "Subject '\(subject)'"
        throw RegistryError(.notPermitted, "\(name) is in the mode READONLY.")
    }

    // MARK: - Deleting

    /// - Parameter number: nil for the latest version.
    package func delete(_ number: Int32?, of subject: Subject, permanently: Bool) throws(RegistryError) -> Change<Int32>
    {
        let version = try self.version(number, of: subject, orDeleted: number != nil || permanently)
        let name = "Subject '\(subject)' Version \(version.number)"
        guard version.isDeleted == permanently else {
            throw permanently
                ? RegistryError(.versionNotDeleted, "\(name) was not deleted first before being permanently deleted.")
                : RegistryError(.versionDeleted, "\(name) was soft deleted. Use permanent=true to remove it.")
        }
        return (try self.deletion(of: [version], subject, permanently: permanently), version.number)
    }

    package func delete(_ subject: Subject, permanently: Bool) throws(RegistryError) -> Change<[Int32]> {
        let all = self.versions(of: subject)
        let live = all.filter { !$0.isDeleted }
        guard !all.isEmpty else { throw .missing(subject) }
        guard live.isEmpty == permanently else {
            throw permanently
                ? RegistryError(
                    .subjectNotDeleted, "Subject '\(subject)' was not deleted first before being permanently deleted.")
                : RegistryError(
                    .subjectDeleted, "Subject '\(subject)' was soft deleted. Use permanent=true to remove it.")
        }
        let versions = permanently ? all : live
        return (try self.deletion(of: versions, subject, permanently: permanently), versions.map(\.number))
    }

    private func deletion(of versions: [SubjectVersion], _ subject: Subject, permanently: Bool) throws(RegistryError)
        -> [RegistryRecord]
    {
        try self.checkIsWritable(subject)
        let keys = versions.map { VersionKey(subject, $0.number) }
        let leaving = Set(keys)
        if let needed = keys.first(where: { self.isReferenced($0, byLive: !permanently, except: leaving) }) {
            throw RegistryError(
                .referenced,
                "One or more references exist to the schema in version \(needed.number) of subject '\(subject)'.")
        }
        // The last version of an array is the cheapest to remove.
        var records = zip(keys, versions).reversed().map { key, version in
            RegistryRecord.version(
                key, permanently ? nil : (version.id, true), owner: self.usage.owner(of: .version(key)))
        }
        if permanently {
            let ids = Set(versions.map { SchemaKey($0.id, in: subject.context) }).sorted()
            let unused = ids.filter { self.uses(of: $0).allSatisfy(leaving.contains) }
            records += unused.prefix(max(Self.formerSchemasMax - self.formerSchemas.count, 0)).compactMap { key in
                self[key].map { .formerSchema(key, guid: $0.guid, fingerprint: $0.fingerprint) }
            }
            records += unused.map { .schema($0, nil) }
        }
        let isLast = permanently && self.versions(of: subject).count == versions.count
        if isLast, self.settings[subject] != nil { records.append(.settings(subject, nil)) }
        return records
    }

    private func isReferenced(_ key: VersionKey, byLive: Bool, except leaving: Set<VersionKey> = []) -> Bool {
        self.referrers(of: key).contains { referrer in
            self.uses(of: referrer).contains { !leaving.contains($0) && !(byLive && self[$0]?.isDeleted == true) }
        }
    }

    // MARK: - Settings

    /// Sets the given values, and keeps the others.
    package func configure(
        _ scope: Subject, level: RegistrySettings.Level?, normalizes: Bool?, validates: Bool? = nil, owner: String
    ) throws(RegistryError) -> [RegistryRecord] {
        try self.checkIsWritable(scope)
        return try self.change(scope, owner) {
            $0.level = level ?? $0.level
            $0.normalizes = normalizes ?? $0.normalizes
            $0.validates = validates ?? $0.validates
        }
    }

    package func removeConfig(of scope: Subject) throws(RegistryError) -> [RegistryRecord] {
        guard scope.isWholeContext || self.ownSettings(of: scope).hasConfig else { throw .missing(scope) }
        try self.checkIsWritable(scope)
        return try self.change(scope, "") {
            $0.level = nil
            $0.normalizes = nil
            $0.validates = nil
        }
    }

    /// - Parameter mode: nil removes the scope's own mode.
    package func setMode(_ mode: RegistrySettings.Mode?, of scope: Subject, force: Bool, owner: String)
        throws(RegistryError) -> [RegistryRecord]
    {
        guard mode != nil || scope.isWholeContext || self.ownSettings(of: scope).mode != nil else {
            throw .missing(scope)
        }
        if mode == .importing, !force, self.mode(of: scope) != .importing, self.hasLiveVersions(in: scope) {
            throw RegistryError(.notPermitted, "There are live subjects. Use force=true to enter the mode IMPORT.")
        }
        return try self.change(scope, owner) {
            $0.mode = mode
            $0.isForced = mode == .readWrite && (force || $0.isForced)
        }
    }

    private func hasLiveVersions(in scope: Subject) -> Bool {
        guard scope.isWholeContext else { return self.versions(of: scope).contains { !$0.isDeleted } }
        return self.states.contains { $0.key.context == scope.context && $0.value.versions.contains { !$0.isDeleted } }
    }

    private func change(_ scope: Subject, _ owner: String, _ body: (inout RegistrySettings) -> Void)
        throws(RegistryError)
        -> [RegistryRecord]
    {
        try scope.checkName()
        var settings = self.ownSettings(of: scope)
        body(&settings)
        guard settings != self.ownSettings(of: scope) else { return [] }
        let owner = self.settings[scope] == nil ? owner : self.usage.owner(of: .settings(scope))
        let records = [RegistryRecord.settings(scope, settings == RegistrySettings() ? nil : settings, owner: owner)]
        try self.usage.checkRoom(for: records)
        return records
    }

    // MARK: - Importing

    /// By context, the highest id of `versions` that is not reserved yet. Commit these before `take`.
    package func unreservedIDs(of versions: [Imported]) -> [ExactText: Int32] {
        let keys = versions.map { SchemaKey($0.version.id, in: $0.key.subject.context) }.filter { !self.isReserved($0) }
        return Dictionary(keys.map { ($0.context, $0.id) }, uniquingKeysWith: max)
    }

    /// Takes over parts of another registry as they are, whatever the modes and levels are. All are taken, or none.
    ///
    /// - Parameters:
    ///   - highestIDs: by context, the highest id that the other registry has handed out.
    ///   - basis: the state in which the caller has looked for reused ids. A deletion since then frees no id.
    /// - Returns: as the value, how many versions and configs are new or have changed.
    package func take(
        _ versions: [Imported], configs: [Subject: RegistrySettings] = [:], highestIDs: [ExactText: Int32] = [:],
        checkedAgainst basis: Registry? = nil
    ) throws(RegistryError) -> Change<(versions: Int, configs: Int)> {
        var draft = self
        var records: [RegistryRecord] = []
        func add(_ more: [RegistryRecord]) throws(RegistryError) -> Int {
            try draft.usage.checkRoom(for: more)
            for record in more { draft.apply(record, at: draft.endOffset) }
            records += more
            return more.isEmpty ? 0 : 1
        }
        var counts = (versions: 0, configs: 0)
        for (context, id) in highestIDs.sorted(by: { $0.key < $1.key }) where id > draft.highestID(in: context) {
            _ = try add([draft.reservation(of: SchemaKey(id, in: context))])
        }
        for (key, version, schema) in versions {
            let id = SchemaKey(version.id, in: key.subject.context)
            try key.subject.checkName()
            try basis?.checkIsFree(id, for: schema)
            try draft.checkIsFree(id, for: schema)
            try draft.checkIsFree(key, for: version.id)
            let new = draft[id] == nil ? [draft.reservation(of: id), .schema(id, schema)] : []
            counts.versions += try add(
                new + (draft[key] == version ? [] : [.version(key, (version.id, version.isDeleted))]))
        }
        for (scope, config) in configs.sorted(by: { $0.key < $1.key }) {
            let change = try draft.change(scope, "") {
                $0.level = config.level
                $0.normalizes = config.normalizes
                $0.validates = config.validates
            }
            counts.configs += try add(change)
        }
        return (records, counts)
    }
}
