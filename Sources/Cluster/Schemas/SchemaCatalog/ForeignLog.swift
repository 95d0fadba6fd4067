package import Core

/// The state of another registry, folded from the records of its topic `_schemas`.
///
/// Keys are compared after parsing, because their writers have changed the order of their members. No rule of the API applies:
/// compaction leaves deletions without what they have deleted.
package struct ForeignLog: Sendable {
    package private(set) var versions: [VersionKey: VersionDocument] = [:]
    package private(set) var configs: [Subject: RegistrySettings] = [:]
    /// By context, including those of schemas that were deleted since.
    package private(set) var highestIDs: [ExactText: Int32] = [:]
    /// What cannot be taken over, as sentences without duplicates.
    package private(set) var omissions: Set<String> = []
    /// Of two texts for one id, the first counts as long as a version has that id.
    private var schemas: [SchemaKey: StoredSchema] = [:]
    /// The versions that have had each id.
    private var holders: [SchemaKey: Set<VersionKey>] = [:]
    private var numbers: [Subject: Set<Int32>] = [:]

    package static let topic = "_schemas"
    /// The group in which Confluent's registry and Karapace elect their writer.
    package static let group = "schema-registry"

    /// An export adds this subject as deleted, so that the other registry does not reuse deleted ids.
    private static let placeholderSubject = Subject(name: "apus-reserved-ids")

    package init() {}

    package mutating func add(key: [UInt8], value: [UInt8]?, at offset: Offset) {
        do throws(SchemaError) {
            let key = try ExactJSON(key, else: .invalidData)
            let subject = Subject(key["subject"]?.string ?? "")
            let value = try value.map { bytes throws(SchemaError) in try ExactJSON(bytes, else: .invalidData) }
            if let id = value?["id"]?.int32 { self.reserve(through: id, in: subject.context) }
            // Redpanda ignores the record of a writer that has lost a race.
            if let sequence = key["seq"]?.integer, value != nil, sequence != offset.rawValue {
                self.omissions.insert(
                    "Records of Redpanda whose seq is not their offset are left out. If the topic is a copy, import with --from-url."
                )
                return
            }

            switch key["keytype"]?.string {
            case "SCHEMA": try self.set(value, as: VersionKey(subject, key["version"]?.int32 ?? 0))
            case "CONFIG": self.configure(subject, value)
            case "DELETE_SUBJECT":
                let last = value?["version"]?.int32 ?? 0
                for number in self.numbers[subject] ?? [] where number <= last {
                    self.versions[VersionKey(subject, number)]?.version.isDeleted = true
                }
            case "CLEAR_SUBJECT" where value != nil:
                let subjects = subject.isWholeContext ? Array(self.numbers.keys) : [subject]
                for name in subjects.flatMap({ one in (self.numbers[one] ?? []).map { VersionKey(one, $0) } })
                where self.versions[name]?.version.isDeleted == true { self.versions[name] = nil }
            default: break
            }
        } catch {
            self.omissions.insert("The record at offset \(offset) is left out: \(error).")
        }
    }

    private mutating func set(_ value: ExactJSON?, as key: VersionKey) throws(SchemaError) {
        guard let value else {
            self.versions[key] = nil
            return
        }
        guard let document = VersionDocument(value) else {
            throw SchemaError(.invalidData, "it is not a version of a schema")
        }
        self.add(document, sensitive: value["metadata"]?["sensitive"]?.elements?.isEmpty == false)
    }

    /// Adds a version, as another registry's API has returned it.
    package mutating func add(_ document: VersionDocument) { self.add(document, sensitive: false) }

    private mutating func add(_ document: VersionDocument, sensitive: Bool) {
        guard document.key.subject != Self.placeholderSubject else { return }
        var document = document
        let id = SchemaKey(document.version.id, in: document.key.subject.context)
        if sensitive {
            document.schema.metadata = nil
            self.omissions.insert("The metadata of schema \(id.id) is left out, because parts of it are encrypted.")
        }
        if let first = self.schemas[id], first != document.schema, !self.hasVersion(with: id) { self.schemas[id] = nil }
        document.schema = self.schemas[id] ?? document.schema
        self.schemas[id] = document.schema
        self.holders[id, default: []].insert(document.key)
        self.versions[document.key] = document
        self.numbers[document.key.subject, default: []].insert(document.key.number)
        self.reserve(through: id.id, in: id.context)
    }

    private func hasVersion(with id: SchemaKey) -> Bool {
        self.holders[id, default: []].contains { self.versions[$0]?.version.id == id.id }
    }

    package mutating func reserve(through id: Int32, in context: ExactText) {
        self.highestIDs[context] = max(self.highestIDs[context] ?? 0, id)
    }

    /// - Parameter json: a config, as a record or the API has it; nil removes it.
    package mutating func configure(_ scope: Subject, _ json: ExactJSON?) {
        var settings = RegistrySettings()
        settings.level = json?["compatibilityLevel"]?.string.flatMap { RegistrySettings.Level(rawValue: $0) }
        if case .boolean(let normalizes) = json?["normalize"] { settings.normalizes = normalizes }
        if case .boolean(let validates) = json?["validateNewSchemas"] { settings.validates = validates }
        self.configs[scope] = settings.hasConfig ? settings : nil
        for name in RegistrySettings.unsupportedConfigs where json?.asks(for: name) == true {
            self.omissions.insert("The config \(name) of '\(scope)' is left out, because it has no effect here.")
        }
    }

    /// The versions in ascending order of their ids, but each after those that it refers to.
    package var documents: [VersionDocument] { self.documents { _ in true } }

    /// Some of `documents`, with those that they refer to.
    package func documents(where isWanted: (VersionDocument) -> Bool) -> [VersionDocument] {
        var seen: Set<VersionKey> = []
        var documents: [VersionDocument] = []
        func add(_ key: VersionKey, depth: Int) {
            guard depth <= SchemaLimits.referencesMax, let document = self.versions[key], seen.insert(key).inserted
            else { return }
            for reference in document.schema.references {
                add(reference.target(in: key.subject.context), depth: depth + 1)
            }
            documents.append(document)
        }
        for document in self.versions.values.filter(isWanted).sorted(by: {
            ($0.version.id, $0.key) < ($1.version.id, $1.key)
        }) {
            add(document.key, depth: 0)
        }
        return documents
    }

    /// Like `documents(where:)`, but each also comes after the earlier versions of its subject.
    package func history(where isWanted: (VersionDocument) -> Bool) -> [VersionDocument] {
        var pending = self.numbers.mapValues { $0.sorted(by: >) }
        var history: [VersionDocument] = []
        func add(through key: VersionKey, depth: Int) {
            while depth <= SchemaLimits.referencesMax, let number = pending[key.subject]?.last, number <= key.number {
                _ = pending[key.subject]?.popLast()
                guard let document = self.versions[VersionKey(key.subject, number)] else { continue }
                for reference in document.schema.references {
                    add(through: reference.target(in: key.subject.context), depth: depth + 1)
                }
                history.append(document)
            }
        }
        for document in self.documents(where: isWanted) { add(through: document.key, depth: 0) }
        return history
    }

    /// Confluent's registry goes on after the highest id in its topic, but records may have those of deleted schemas.
    private var placeholder: [VersionDocument] {
        let context = Subject.defaultContext
        guard let highest = self.highestIDs[context],
            !self.versions.values.contains(where: { $0.key.subject.context == context && $0.version.id == highest })
        else { return [] }
        let id = highest.addingClamped(1)
        let schema = StoredSchema(format: .avro, text: #"{"type":"fixed","name":"Reserved\#(id)","size":1}"#)
        return [VersionDocument(Self.placeholderSubject, SubjectVersion(id, id: id, isDeleted: true), schema)]
    }

    /// The records from which Confluent's registry loads this state.
    package var records: [(key: String, value: String)] {
        func key(_ type: String, _ members: [ExactJSON.Member], magic: Int) -> String {
            ExactJSON.object([.init("keytype", .text(type))] + members + [.init("magic", .number("\(magic)"))]).compact
        }
        let configs = self.configs.sorted { $0.key < $1.key }.map { scope, settings in
            let name = scope.description.isEmpty ? ExactJSON.null : .text(scope.description)
            return (key("CONFIG", [.init("subject", name)], magic: 0), settings.json.compact)
        }
        return configs
            + (self.documents + self.placeholder).map { document in
                let members = (document.json.members ?? []).filter { !["guid", "deleted"].contains($0.name.text) }
                let value = ExactJSON.object(members + [.init("deleted", .boolean(document.version.isDeleted))])
                return (key("SCHEMA", Array(members.prefix(2)), magic: 1), value.compact)
            }
    }
}

extension RegistrySettings {
    /// Configs of Confluent's registry that would have no effect.
    package static let unsupportedConfigs = [
        "alias", "compatibilityGroup", "compatibilityPolicy", "defaultMetadata", "overrideMetadata", "defaultRuleSet",
        "overrideRuleSet", "aliasForDeks", "validateFields", "validateRules",
    ]

    /// The config with the name of its subject or context.
    package func json(of scope: Subject) -> ExactJSON {
        .object([.init("subject", .text(scope.description))] + (self.json.members ?? []))
    }

    /// The config, as reads return it.
    package var json: ExactJSON { self.json(levelAs: "compatibilityLevel") }

    /// The config. Reads and changes have different names for the level.
    package func json(levelAs levelName: String) -> ExactJSON {
        var members: [ExactJSON.Member] = []
        if let level = self.level { members.append(.init(levelName, .text(level.rawValue))) }
        if let normalizes = self.normalizes { members.append(.init("normalize", .boolean(normalizes))) }
        if let validates = self.validates { members.append(.init("validateNewSchemas", .boolean(validates))) }
        return .object(members)
    }
}
