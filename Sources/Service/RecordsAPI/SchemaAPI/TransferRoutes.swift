import API
import Core
import Metadata
import Schemas

/// What Confluent's API lacks: importing in bulk, an overview of the subjects, and a schema with all that it refers to.
struct TransferRoutes: Sendable {
    let access: RegistryAccess

    var all: [Route] { [self.overview, self.bundle.inTurns, self.configs, self.access.onLeader(self.importing)] }

    private static let tag = SubjectRoutes.tag

    private struct Row: Sendable {
        let subject: Subject
        let versions: [SubjectVersion]
        let registry: Registry

        var latest: SubjectVersion? { self.versions.last { !$0.isDeleted } ?? self.versions.last }
    }

    private var overview: Route {
        let row = Output<Row>.object("SubjectSummary") { o in
            o.field("subject", .string) { $0.subject.description }
            o.field("type", Output<SchemaFormat>.cases().orNull, "Of the latest version.") { row in
                row.latest.flatMap { row.registry.document($0, of: row.subject)?.schema.format }
            }
            o.field("versions", .int, "Without those that are deleted softly.") { $0.versions.count { !$0.isDeleted } }
            o.field("latest_version", .int32.orNull) { $0.latest?.number }
            o.field("latest_id", .int32.orNull) { $0.latest?.id }
            o.field("compatibility", .cases()) { $0.registry.level(of: $0.subject) }
            o.field("mode", .cases()) { $0.registry.mode(of: $0.subject) }
            o.field("role", Output<String>.oneOf(Subject.roles).orNull, "By the end of the name.") { $0.subject.role }
        }
        return Route(
            .get, "/apus/v1/subjects", id: "summarizeSubjects", tag: Self.tag,
            "List subjects with their latest versions."
        ) { r in
            let search = r.search()
            let topic = r.query("topic", optional: .topic, "Only the subjects that are named after this topic.")
            let deleted = r.deleted()
            let paging = r.paging()
            return r.returns(row.page("SubjectPage")) { call in
                let registry = try await self.access.current(call)
                let subjects = registry.subjects { subject in
                    if let name = call[topic], !subject.isNamed(after: name) { return false }
                    return call[search].matches(subject.description) && call.allows(.describe, on: subject)
                }
                .filter { call[deleted] || !$0.versions.allSatisfy(\.isDeleted) }
                return paging.page(of: subjects, call).map {
                    Row(subject: $0.subject, versions: $0.versions, registry: registry)
                }
            }
        }
    }

    private struct SchemaBundle: Sendable {
        let versions: [VersionDocument]
        let warning: String?

        static let output = Output<SchemaBundle>.object("SchemaBundle") { o in
            o.field("data", Output<VersionDocument>.version.list) { $0.versions }
            o.optional("warning", .string, "If the id may mean a schema of another context.") { $0.warning }
        }
    }

    /// The version that a bundle ends with. A mirror imports only this subject, so it must give the id the same context there.
    private static func version(of key: SchemaKey, near hint: Subject, in registry: Registry, _ call: Call)
        -> VersionKey?
    {
        let deciding = registry.decidingVersion(of: key, near: hint) { call.allows(.describe, on: $0) }
        if let deciding { return deciding }
        let uses = registry.uses(of: key)
        return uses.first { call.allows(.describe, on: $0.subject) }
            ?? uses.first {
                registry.referrers(of: $0).contains { call.mayRead($0, near: Subject(name: ""), in: registry) }
            }
    }

    private var bundle: Route {
        Route(
            .get, "/apus/v1/schemas/bundles/{schema}", id: "getSchemaBundle", tag: Self.tag,
            "Get a schema with all that it refers to."
        ) { r in
            r.discussion =
                "The schema comes last, under one of its subjects, and each version after those that it refers to."
            let input = Input<String>.string.map { text throws(APIError) in
                if let id = Int32(text) { SchemaFrame.Name.id(id) } else { try SchemaRoutes.name(ofGUID: text) }
            }
            let name = r.path("schema", input, "An id or a GUID.")
            let subject = r.query("subject", .string, default: "", "Chooses the context of an id.")
            return r.returns(SchemaBundle.output) { call in
                let hint = Subject(call[subject])
                let (key, registry) = try await self.access.find(call[name], near: hint, call)
                // The next searches may visit all contexts, so they leave the threads that all requests share.
                return try await call.compute {
                    let use = Self.version(of: key, near: hint, in: registry, call)
                    let warning = call.ambiguity(of: call[name], readAs: key, near: hint, in: registry)
                    return SchemaBundle(versions: use.map(registry.bundle) ?? [], warning: warning)
                }
            }
        }
    }

    private static let config = Input<ExactJSON>.document(
        "ScopedConfig",
        [
            .init("subject", .type("string"), summary: "Empty for the registry."),
            .init("compatibilityLevel", .type("string"), isRequired: false),
            .init("normalize", .type("boolean"), isRequired: false),
            .init("validateNewSchemas", .type("boolean"), isRequired: false),
        ])

    private var configs: Route {
        let output = Output<ExactJSON>(schema: Self.config.schema) { $0.write(to: &$1) }
        return Route(
            .get, "/apus/v1/schemas/configs", id: "listSchemaConfigs", tag: Self.tag, "List all configs that are set."
        ) { r in
            r.returns(output.data("ScopedConfigs")) { call in
                let registry = try await self.access.current(call)
                return registry.scopesWithSettings.compactMap { scope in
                    let settings = registry.ownSettings(of: scope)
                    guard settings.hasConfig, scope.isWholeContext || call.allows(.describeConfigs, on: scope) else {
                        return nil
                    }
                    return settings.json(of: scope)
                }
            }
        }
    }

    private typealias Outcome = (versions: Int, configs: Int, reused: [Int32], faults: ImportFaults, omitted: [String])

    private var importing: Route {
        let version = Input<ExactJSON>.document("SchemaVersion", Schema.ofVersion).map { json throws(APIError) in
            guard let document = VersionDocument(json) else {
                throw .invalid("needs a subject, a version, an id and a schema")
            }
            return document
        }
        let output = Output<Outcome>.object("SchemaImportResult") { o in
            o.field("versions", .int, "Those that are new, or whose deletion has changed.") { $0.versions }
            o.field("configs", .int, "Those that have changed.") { $0.configs }
            o.field(
                "reused_ids", .int32.list,
                "Ids that may have had a permanently deleted schema here, or that an interrupted import has reserved."
            ) { $0.reused }
            o.field("unusable", .string.list, "Versions that are stored, but cannot be parsed.") { $0.faults.unusable }
            o.field("invalid", .string.list, "Versions that would be refused as new schemas.") { $0.faults.invalid }
            o.field("omitted", .string.list, "Configs that are left out.") { $0.omitted }
        }
        return Route(
            .post, "/apus/v1/schemas/import", id: "importSchemas", tag: Self.tag,
            "Take over versions and configs of another registry."
        ) { r in
            r.discussion =
                "Ids, versions and texts stay as they are. If an id or a version differs, nothing of the request is taken."
            r.internalFlag("relayed")
            let versions = r.field(
                "versions", version.list(0...1000), default: [], "Each after those that it refers to.")
            let configs = r.field("configs", Self.config.list(0...1000), default: [])
            let highest = r.field(
                "highest_ids", Input<Int32>.int32(0...Registry.givenIDMax).dictionary(max: Registry.contextsMax),
                default: [:],
                "By context, such as a dot: new schemas get higher ids.")
            let isDryRun = r.field("dry_run", .bool, default: false)
            let reusesIDs = r.field("reuse_ids", .bool, default: false, "Also take the ids in `reused_ids`.")
            r.authorize { call in try call.require(.alterConfigs, on: .cluster) }
            return r.returns(output) { call in
                var foreign = ForeignLog()
                for json in call[configs] { foreign.configure(Subject(json["subject"]?.string ?? ""), json) }
                for (name, id) in call[highest] { foreign.reserve(through: id, in: Subject(":\(name):").context) }
                let registry = try await self.access.current(call)
                let imported = try await call.compute {
                    try self.access.catalog.identified(call[versions], after: registry)
                }
                if !call[reusesIDs] { try Self.checkKeepsMeanings(imported, after: registry) }
                let faults = try await call.compute { ImportFaults(of: imported, after: registry) }
                let decide = { @Sendable [foreign] (latest: Registry) throws(RegistryError) in
                    try latest.take(
                        imported, configs: foreign.configs, highestIDs: foreign.highestIDs, checkedAgainst: registry)
                }
                let reused = imported.map { SchemaKey($0.version.id, in: $0.key.subject.context) }.filter {
                    registry[$0] == nil && $0.id <= registry.highestID(in: $0.context)
                }
                if let first = reused.first, !call[isDryRun], !call[reusesIDs],
                    call.node.image.isUpgraded
                {
                    throw APIError.conflict(
                        "the id \(first.id) may have had a schema that was deleted permanently; if no record has it, set reuse_ids"
                    )
                }
                let counts =
                    call[isDryRun]
                    ? try decide(registry).value : try await self.access.take(imported, call, decide)
                return (
                    counts.versions, counts.configs, Set(reused.map(\.id)).sorted(), faults, foreign.omissions.sorted()
                )
            }
        }
    }

    /// It also refuses a preview, which is what stops a mirror.
    private static func checkKeepsMeanings(_ versions: [Registry.Imported], after registry: Registry) throws(APIError) {
        for (key, version, schema) in versions
        where registry.hasDeleted(SchemaKey(version.id, in: key.subject.context), otherThan: schema) {
            throw .conflict(
                "the id \(version.id) belonged to another schema here, which was deleted permanently; "
                    + "if no record has that id, run 'apus schemas import' with --reuse-ids, or set reuse_ids")
        }
    }
}

extension Subject {
    fileprivate static let roles = ["key", "value"]

    fileprivate var role: String? { Self.roles.first { self.name.text.hasSuffix("-" + $0) } }

    /// Whether the name is the topic, a dash, and a role or the name of a record. A further dash means another topic.
    fileprivate func isNamed(after topic: String) -> Bool {
        let name = self.name.text.utf8
        return name.lastIndex(of: UInt8(ascii: "-")).map { name[..<$0].elementsEqual(topic.utf8) } ?? false
    }
}
