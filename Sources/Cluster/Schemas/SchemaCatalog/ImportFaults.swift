import Core

/// What is wrong with the versions of an import, in one sentence for each version. The import stores them all the same,
/// because clients may understand a text that Apus does not.
package struct ImportFaults: Sendable {
    /// The versions with which Apus can neither decode records nor compare schemas.
    package private(set) var unusable: [String] = []
    /// The live versions that can be parsed, but would be refused as new schemas.
    package private(set) var invalid: [String] = []

    /// Parses each version as it will stand in `registry` after the import.
    package init(of versions: [Registry.Imported], after registry: Registry) {
        var draft = registry
        for (key, version, schema) in versions {
            draft.apply(.schema(SchemaKey(version.id, in: key.subject.context), schema), at: draft.endOffset)
            draft.apply(.version(key, (version.id, version.isDeleted)), at: draft.endOffset)
        }
        // The versions may lack the GUIDs by which a shared catalog tells schemas apart.
        let catalog = SchemaCatalog()
        for (key, version, schema) in versions {
            let context = key.subject.context
            guard let fault = catalog.fault(of: schema, in: context, draft, isNew: !version.isDeleted) else { continue }
            let name = "Version \(key.number) of '\(key.subject)', with id \(version.id),"
            if let fatal = catalog.fault(of: schema, in: context, draft, isNew: false) {
                self.unusable.append("\(name) cannot be used to decode records or to check schemas: \(fatal).")
            } else {
                self.invalid.append("\(name) would be refused as a new schema: \(fault).")
            }
        }
    }
}

extension SchemaCatalog {
    /// Why `parse` refuses a schema; nil if `parse` accepts the schema.
    func fault(of schema: StoredSchema, in context: ExactText, _ registry: Registry, isNew: Bool) -> SchemaError? {
        do {
            _ = try self.parse(schema, in: context, registry, isNew: isNew)
            return nil
        } catch {
            return error
        }
    }
}
