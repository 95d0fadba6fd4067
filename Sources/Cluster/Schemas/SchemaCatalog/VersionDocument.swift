import Core

/// A version with its schema, as JSON has it in Confluent's API and in the values of `_schemas`.
package struct VersionDocument: Equatable, Sendable {
    package var key: VersionKey
    package var version: SubjectVersion
    /// Its fingerprint is not in the JSON, and its GUID may be missing.
    package var schema: StoredSchema

    package init(_ subject: Subject, _ version: SubjectVersion, _ schema: StoredSchema) {
        self.key = VersionKey(subject, version.number)
        self.version = version
        self.schema = schema
    }

    /// Nil unless it has a subject, a positive version, an id and a schema. Other members are ignored.
    package init?(_ json: ExactJSON) {
        guard let subject = json["subject"]?.string, let number = json["version"]?.int32, number > 0,
            let id = json["id"]?.int32, id >= 0, var schema = StoredSchema(json)
        else { return nil }
        schema.guid = json["guid"]?.string.flatMap { KafkaUUID(hyphenated: $0) } ?? .zero
        self.init(
            Subject(subject), SubjectVersion(number, id: id, isDeleted: json["deleted"] == .boolean(true)), schema)
    }

    package var json: ExactJSON {
        var members: [ExactJSON.Member] = [
            .init("subject", .text(self.key.subject.description)), .init("version", .number("\(self.key.number)")),
            .init("id", .number("\(self.version.id)")),
        ]
        members += self.schema.members
        if self.version.isDeleted { members.append(.init("deleted", .boolean(true))) }
        return .object(members)
    }
}

extension StoredSchema {
    /// Nil if a member that it needs is missing, or has another type.
    package init?(_ json: ExactJSON) {
        func member(_ name: String) -> ExactJSON? { json[name] == .null ? nil : json[name] }
        guard let text = member("schema")?.string,
            let format = SchemaFormat(rawValue: member("schemaType").map { $0.string ?? "" } ?? "AVRO"),
            let references = (member("references") ?? .array([])).elements,
            [member("metadata"), member("ruleSet")].allSatisfy({ $0 == nil || $0?.members != nil })
        else { return nil }
        self.init(format: format, text: text)
        for reference in references {
            guard let name = reference["name"]?.string, let subject = reference["subject"]?.string,
                let version = reference["version"]?.int32
            else { return nil }
            self.references.append(Reference(name: name, subject: subject, version: version))
        }
        self.metadata = member("metadata")?.withoutNulls.sorted.compact
        self.ruleSet = member("ruleSet")?.withoutNulls.sorted.compact
    }

    /// What has its default value is left out, because old clients refuse members that they do not know.
    package var members: [ExactJSON.Member] {
        let references = self.references.map { reference in
            ExactJSON.object([
                .init("name", .text(reference.name)), .init("subject", .text(reference.subject)),
                .init("version", .number("\(reference.version)")),
            ])
        }
        let members: KeyValuePairs<String, ExactJSON?> = [
            "guid": self.guid == .zero ? nil : .text(self.guid.hyphenated),
            "schemaType": self.format == .avro ? nil : .text(self.format.rawValue),
            "references": references.isEmpty ? nil : .array(references),
            "metadata": self.metadata.flatMap(ExactJSON.init(stored:)),
            "ruleSet": self.ruleSet.flatMap(ExactJSON.init(stored:)),
            "schema": .text(self.text),
        ]
        return members.compactMap { name, value in value.map { ExactJSON.Member(name, $0) } }
    }
}

extension ExactJSON {
    /// Nil unless it is an integer of 32 bits.
    package var int32: Int32? { self.integer.flatMap { Int32(exactly: $0) } }

    /// Whether an object asks for a feature. Clients send null, false or an empty list for features that they do not use.
    package func asks(for name: String) -> Bool {
        let unused: [ExactJSON] = [.null, .boolean(false), .array([])]
        return !unused.contains(self[name] ?? .null)
    }

    /// Clients differ in whether they send what is not set.
    fileprivate var withoutNulls: ExactJSON {
        if let elements = self.elements { return .array(elements.map(\.withoutNulls)) }
        guard let members = self.members else { return self }
        return .object(members.filter { $0.value != .null }.map { Member($0.name.text, $0.value.withoutNulls) })
    }
}

extension SchemaCatalog {
    /// Gives the schemas of another registry their fingerprints, and GUIDs unless they have some. Texts stay as they are, also
    /// those that cannot be parsed.
    ///
    /// - Parameter documents: each after those that it refers to.
    package func identified(_ documents: [VersionDocument], after registry: Registry) throws(RegistryError)
        -> [Registry.Imported]
    {
        var draft = registry
        var versions: [Registry.Imported] = []
        for document in documents {
            var schema = document.schema
            let parsed = Result { try self.parse(schema, in: document.key.subject.context, draft, isNew: false) }
            if case .success(let parsed) = parsed {
                schema.identify(printed: parsed.parsed.text(normalized: false))
            } else {
                schema.identify()
            }
            if document.schema.guid != .zero { schema.guid = document.schema.guid }
            versions.append((document.key, document.version, schema))
            for record in try draft.take([(document.key, document.version, schema)]).records {
                draft.apply(record, at: draft.endOffset)
            }
        }
        return versions
    }
}

extension Registry {
    /// Nil while the records of a copy lack its schema.
    package func document(_ version: SubjectVersion, of subject: Subject) -> VersionDocument? {
        self[SchemaKey(version.id, in: subject.context)].map { VersionDocument(subject, version, $0) }
    }

    /// A version, after all that it refers to.
    package func bundle(of use: VersionKey) -> [VersionDocument] {
        var seen: Set<VersionKey> = []
        var documents: [VersionDocument] = []
        func add(_ name: VersionKey) {
            guard seen.count <= 10 * SchemaLimits.referencesMax, seen.insert(name).inserted,
                let document = self[name].flatMap({ self.document($0, of: name.subject) })
            else { return }
            for reference in document.schema.references { add(reference.target(in: name.subject.context)) }
            documents.append(document)
        }
        add(use)
        return documents
    }
}
