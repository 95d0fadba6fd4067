package import API
import Core
import Metadata
import Schemas

/// The routes of the schema registry. This file has `/schemas` and `/contexts` of Confluent's API.
package struct SchemaRoutes: Sendable {
    private let access: RegistryAccess

    private static let tag = SubjectRoutes.tag

    package init(_ access: RegistryAccess) { self.access = access }

    package var all: [Route] {
        let groups: [[Route]] = [
            [self.byID, self.byGUID, self.ids, self.text, self.subjects, self.versions, self.list.inTurns],
            [self.types, self.contexts], SubjectRoutes(access: self.access).all,
            SettingsRoutes(access: self.access).all,
            ServerRoutes(access: self.access).all, TransferRoutes(access: self.access).all,
            [SchemaOutline.route(self.access)],
        ]
        return groups.flatMap { $0 }
    }

    private typealias Found = (key: SchemaKey, registry: Registry)

    private static let id = Input<Int32>.int32(Int32.min...Int32.max).orNotFound.map { SchemaFrame.Name.id($0) }

    /// Declares how a schema is named, and returns the function that finds it.
    private func finder(_ name: Parameter<SchemaFrame.Name>, _ r: inout RouteDeclaration)
        -> @Sendable (Call) async throws -> Found
    {
        let subject = r.subject("subject", "Chooses the context. A name without a context is searched in all contexts.")
        return { try await self.access.findFromLoop($0[name], near: $0[subject], $0) }
    }

    private func schema(named name: Parameter<SchemaFrame.Name>, _ r: inout RouteDeclaration)
        -> @Sendable (Call) async throws -> StoredSchema
    {
        let find = self.finder(name, &r)
        let form = SchemaForm(&r, self.access.catalog)
        return { call in
            let found = try await find(call)
            guard let stored = found.registry[found.key] else { preconditionFailure("a schema that was found exists") }
            return try await form.shown(stored, found.key, in: found.registry, call)
        }
    }

    private static let schema = Output<ExactJSON>.document(
        "SchemaText", Schema.ofSchema + [.init("maxId", .type("integer"), isRequired: false)])

    private var byID: Route {
        Route(.get, "/schemas/ids/{id}", id: "getSchema", tag: Self.tag, "Get the schema with an id.") { r in
            let find = self.schema(named: r.path("id", Self.id), &r)
            r.unsupported("findTags")
            let wantsHighest = r.flag("fetchMaxId", "Also return the id before the next one.")
            return r.returns(Self.schema) { call in
                let schema = try await find(call)
                guard call[wantsHighest] else { return .object(schema.members) }
                let highest = try await self.access.current(call).nextID - 1
                return .object(schema.members + [.init("maxId", .number("\(highest)"))])
            }
        }
    }

    static func name(ofGUID text: String) throws(APIError) -> SchemaFrame.Name {
        guard let guid = KafkaUUID(hyphenated: text) else {
            throw RegistryError(.schemaNotFound, "Schema not found: '\(text.excerpt)' is not a GUID.").apiError
        }
        return SchemaFrame.Name.guid(guid)
    }

    private var byGUID: Route {
        Route(.get, "/schemas/guids/{guid}", id: "getSchemaByGuid", tag: Self.tag, "Get the schema with a GUID.") { r in
            let find = self.schema(named: r.path("guid", Input<String>.string.map(Self.name(ofGUID:))), &r)
            return r.returns(Self.schema) { .object(try await find($0).members) }
        }
    }

    private var ids: Route {
        let output = Output<SchemaKey>.object("ContextAndId") { o in
            o.field("context", .string) { $0.context.text }
            o.field("id", .int32) { $0.id }
        }
        return Route(
            .get, "/schemas/guids/{guid}/ids", id: "listIdsOfSchema", tag: Self.tag,
            "List the ids of a GUID in all contexts."
        ) { r in
            let find = self.finder(r.path("guid", Input<String>.string.map(Self.name(ofGUID:))), &r)
            return r.returns(output.list) { call in
                let key = try await find(call).key
                let registry = try await self.access.current(call)
                let keys = registry[key].map { registry.keys(withGUID: $0.guid) } ?? []
                return keys.filter { call.mayRead($0, near: Subject(name: ""), in: registry) }
            }
        }
    }

    private var text: Route {
        Route(.get, "/schemas/ids/{id}/schema", id: "getSchemaText", tag: Self.tag, "Get only the text of a schema.") {
            r in
            let find = self.schema(named: r.path("id", Self.id), &r)
            return r.returnsDocument("text/plain; charset=utf-8") { Array(try await find($0).text.utf8) }
        }
    }

    /// The versions with an id that the caller may describe, in ascending order.
    private func uses(_ r: inout RouteDeclaration) -> @Sendable (Call) async throws -> [VersionKey] {
        let find = self.finder(r.path("id", Self.id), &r)
        let deleted = r.deleted()
        return { call in
            let key = try await find(call).key
            let registry = try await self.access.current(call)
            return registry.uses(of: key).filter {
                (call[deleted] || registry[$0]?.isDeleted == false) && call.allows(.describe, on: $0.subject)
            }.sorted()
        }
    }

    private var subjects: Route {
        Route(
            .get, "/schemas/ids/{id}/subjects", id: "listSubjectsOfSchema", tag: Self.tag,
            "List the subjects that have a schema."
        ) { r in
            let uses = self.uses(&r)
            let range = r.range()
            return r.returns(Output<String>.string.list) {
                $0.part(of: Set(try await uses($0).map(\.subject)).sorted(), range).map(\.description)
            }
        }
    }

    private var versions: Route {
        let output = Output<VersionKey>.object("SubjectAndVersion") { o in
            o.field("subject", .string) { $0.subject.description }
            o.field("version", .int32) { $0.number }
        }
        return Route(
            .get, "/schemas/ids/{id}/versions", id: "listVersionsOfSchema", tag: Self.tag,
            "List the versions that have a schema."
        ) { r in
            let uses = self.uses(&r)
            let range = r.range()
            return r.returns(output.list) { $0.part(of: try await uses($0), range) }
        }
    }

    private var list: Route {
        Route(.get, "/schemas", id: "listSchemas", tag: Self.tag, "List versions with their schemas.") { r in
            let prefix = r.subjectPrefix()
            r.unsupported("ruleType", "resourceType", "associationType", "lifecycle")
            let latestOnly = r.flag("latestOnly", "Only the latest version of each subject.")
            let deleted = r.deleted()
            let range = r.range()
            let reply = r.response(Output<VersionDocument>.version.list)
            return r.handles { call in
                let registry = try await self.access.current(call)
                let all = registry.subjects(withPrefix: call[prefix], call).lazy.flatMap { subject, versions in
                    versions.filter { call[deleted] || !$0.isDeleted }.suffix(call[latestOnly] ? 1 : .max).map {
                        (subject, $0)
                    }
                }
                // The whole registry is too large for one buffer.
                var writer = JSONWriter()
                writer.beginArray()
                try await call.begin(reply)
                for (subject, version) in call.part(of: all, range) {
                    registry.document(version, of: subject)?.json.write(to: &writer)
                    if writer.bytes.count >= Call.pieceSize { try await call.write(writer.take()) }
                }
                writer.endArray()
                try await call.write(writer.bytes)
            }
        }
    }

    private var types: Route {
        Route(.get, "/schemas/types", id: "listSchemaTypes", tag: Self.tag, "List the formats of schemas.") { r in
            r.isConfluents = true
            r.takesContext = true
            return r.returns(Output<SchemaFormat>.cases().list) { _ in
                try self.access.requireEnabled()
                return SchemaFormat.allCases
            }
        }
    }

    private var contexts: Route {
        Route(.get, "/contexts", id: "listContexts", tag: Self.tag, "List the contexts; the default one is a dot.") {
            r in
            r.isConfluents = true
            r.takesContext = true
            let range = r.range()
            let prefix = r.query("contextPrefix", .string, default: "", "The start of the names.")
            return r.returns(Output<String>.string.list) { call in
                let subjects = try await self.access.current(call).subjects {
                    $0.context != Subject.defaultContext && call.allows(.describe, on: $0)
                }
                let names = Set(subjects.map(\.subject.context) + [Subject.defaultContext]).sorted().map(\.text)
                return call.part(of: names.filter { $0.utf8.starts(with: call[prefix].utf8) }, range)
            }
        }
    }
}
