import API
import Core
import Metadata
import Schemas

/// `/subjects` and `/compatibility` of Confluent's API.
struct SubjectRoutes: Sendable {
    let access: RegistryAccess

    var all: [Route] {
        [
            self.list, self.versions, self.version, self.text, self.referrers, self.lookUp, self.withMetadata,
            self.check(hasVersion: false), self.check(hasVersion: true),
        ]
            + [self.register, self.deleteSubject, self.deleteVersion].map(self.access.onLeader)
    }

    static let tag = "Schemas"
    private static let versionPath = "/subjects/{subject}/versions/{version}"

    private var list: Route {
        Route(.get, "/subjects", id: "listSubjects", tag: Self.tag, "List subjects.") { r in
            let prefix = r.subjectPrefix()
            let deleted = r.deletedChoice()
            let range = r.range()
            return r.returns(Output<String>.string.list) { call in
                let subjects = try await self.access.current(call).subjects(withPrefix: call[prefix], call).filter {
                    call.includes(isDeleted: $0.versions.allSatisfy(\.isDeleted), deleted)
                }
                return call.part(of: subjects, range).map(\.subject.description)
            }
        }
    }

    private var versions: Route {
        Route(
            .get, "/subjects/{subject}/versions", id: "listVersions", tag: Self.tag, "List the versions of a subject."
        ) { r in
            let subject = r.subject()
            let deleted = r.deletedChoice()
            let negates = r.flag("deletedAsNegative", "Include what is deleted softly, with negative numbers.")
            let range = r.range()
            return r.returns(Output<Int32>.int32.list) { call in
                try call.require(.describe, on: call[subject])
                let versions = try await self.access.current(call).versions(of: call[subject]).filter {
                    call[negates] || call.includes(isDeleted: $0.isDeleted, deleted)
                }
                guard !versions.isEmpty else { throw RegistryError.missing(call[subject]) }
                return call.part(of: versions, range).map { call[negates] && $0.isDeleted ? 0 &- $0.number : $0.number }
            }
        }
    }

    /// Declares the parameters of a version, and returns the function that finds it.
    private func finder(deleted: Parameter<Bool>, _ r: inout RouteDeclaration)
        -> @Sendable (Call) async throws -> (VersionDocument, Registry)
    {
        let subject = r.subject()
        let number = r.version()
        let form = SchemaForm(&r, self.access.catalog)
        return { call in
            let registry = try await self.access.current(call)
            let document = try call.document(call[number], of: call[subject], orDeleted: call[deleted], in: registry)
            return (try await form.shown(document, in: registry, call), registry)
        }
    }

    private var version: Route {
        Route(.get, Self.versionPath, id: "getVersion", tag: Self.tag, "Get a version of a subject.") { r in
            let find = self.finder(deleted: r.deleted(), &r)
            r.unsupported("findTags")
            return r.returns(.version) { try await find($0).0 }
        }
    }

    private var withMetadata: Route {
        Route(
            .get, "/subjects/{subject}/metadata", id: "getVersionWithMetadata", tag: Self.tag,
            "Get the newest version whose metadata has some properties."
        ) { r in
            let subject = r.subject()
            let texts = Input<String>.string.map { ExactText($0) }.list(0...100)
            let keys = r.query("key", texts, default: [], "The name of a property.")
            let values = r.query("value", texts, default: [], "The value for the key at the same position.")
            let deleted = r.deleted()
            let form = SchemaForm(&r, self.access.catalog)
            return r.returns(.version) { call in
                let name = call[subject]
                try call.require(.describe, on: name)
                guard call[keys].count == call[values].count else {
                    throw APIError.invalid("must occur once for each key", field: "value")
                }
                let wanted = Dictionary(zip(call[keys], call[values])) { _, last in last }
                let registry = try await self.access.current(call)
                _ = try registry.version(nil, of: name, orDeleted: call[deleted])
                let match = try await call.compute {
                    try registry.version(withProperties: wanted, of: name, orDeleted: call[deleted])
                }
                guard let match, let document = registry.document(match, of: name) else {
                    throw RegistryError.missingSchema(under: name)
                }
                return try await form.shown(document, in: registry, call)
            }
        }
    }

    private var text: Route {
        Route(
            .get, Self.versionPath + "/schema", id: "getVersionText", tag: Self.tag, "Get only the text of a version."
        ) { r in
            let find = self.finder(deleted: r.deleted(), &r)
            return r.returnsDocument("text/plain; charset=utf-8") { Array(try await find($0).0.schema.text.utf8) }
        }
    }

    private var referrers: Route {
        Route(
            .get, Self.versionPath + "/referencedby", id: "listReferrers", tag: Self.tag,
            "List the ids of the schemas that refer to a version."
        ) { r in
            let deleted = r.deleted()
            let find = self.finder(deleted: deleted, &r)
            let range = r.range()
            return r.returns(Output<Int32>.int32.list) { call in
                let (document, registry) = try await find(call)
                let shown = registry.referrers(of: document.key).filter { key in
                    registry.uses(of: key).contains {
                        (call[deleted] || registry[$0]?.isDeleted == false) && call.allows(.describe, on: $0.subject)
                    }
                }
                return call.part(of: Set(shown.map(\.id)).sorted(), range)
            }
        }
    }

    private var register: Route {
        Route(
            .post, "/subjects/{subject}/versions", id: "registerSchema", tag: Self.tag,
            "Register a schema, unless the subject has it."
        ) { r in
            let subject = r.subject()
            let normalize = r.normalize()
            r.unsupported("force")
            let form = SchemaForm(&r, self.access.catalog)
            let body = r.body(SchemaRequest.input)
            r.authorize { call in try call.require(.write, on: call[subject]) }
            return r.returns(.version) { call in
                try call.requireToRefer(call[body].schema, from: call[subject])
                let document = try await self.access.register(
                    call[body], under: call[subject], normalizes: call[normalize], call)
                if form.isStored(call) { return document }
                return try await form.shown(document, in: try await self.access.current(call), call)
            }
        }
    }

    /// Declares a subject and a schema, and returns the function that parses it.
    private func parser(_ r: inout RouteDeclaration, searchesContexts: Bool)
        -> @Sendable (Call) async throws -> (Subject, Candidate, Registry)
    {
        let subject = r.subject()
        let normalize = r.normalize()
        let body = r.body(SchemaRequest.input)
        r.authorize { call in try call.require(.describe, on: call[subject]) }
        return { call in
            let given = call[subject]
            let registry = try await self.access.current(call)
            let name =
                searchesContexts ? registry.resolve(given, isReadable: { call.mayMean($0, in: registry) }) : given
            try call.requireToRefer(call[body].schema, from: name)
            let candidate = try await call.compute {
                try Candidate(call[body].schema, for: name, normalizes: call[normalize], registry, self.access.catalog)
            }
            return (name, candidate, registry)
        }
    }

    private var lookUp: Route {
        Route(.post, "/subjects/{subject}", id: "lookUpSchema", tag: Self.tag, "Find the version that has a schema.") {
            r in
            let parse = self.parser(&r, searchesContexts: true)
            let deleted = r.deleted()
            let form = SchemaForm(&r, self.access.catalog)
            return r.returns(.version) { call in
                let (subject, candidate, registry) = try await parse(call)
                _ = try registry.version(nil, of: subject, orDeleted: call[deleted])
                let match = try await call.compute { candidate.match(orDeleted: call[deleted]) }
                guard let match, let document = registry.document(match, of: subject) else {
                    throw RegistryError.missingSchema(under: subject)
                }
                return try await form.shown(document, in: registry, call)
            }
        }
    }

    private func check(hasVersion: Bool) -> Route {
        let output = Output<(conflicts: [String], isVerbose: Bool, warnings: [String]?)>.object("Compatibility") { o in
            o.field("is_compatible", .bool) { $0.conflicts.isEmpty }
            o.optional("messages", Output<String>.string.list) { $0.isVerbose ? $0.conflicts : nil }
            o.optional("warnings", Output<String>.string.list) { $0.warnings }
        }
        return Route(
            .post, "/compatibility/subjects/{subject}/versions" + (hasVersion ? "/{version}" : ""),
            id: hasVersion ? "checkAgainstVersion" : "checkSchema", tag: Self.tag,
            hasVersion ? "Check a schema against one version." : "Check a schema as registering would."
        ) { r in
            let parse = self.parser(&r, searchesContexts: false)
            let number = hasVersion ? r.version() : nil
            let verbose = r.flag("verbose", "Also return the reasons.")
            // Some clients refuse a member that Confluent's registry does not have.
            let warns = r.flag("warnings", "Also return the allowed changes that give old records another meaning.")
            return r.returns(output) { call in
                do {
                    let (subject, candidate, registry) = try await parse(call)
                    let only = try number.flatMap { try registry.comparedVersion(call[$0], of: subject) }
                    let conflicts = try await call.compute {
                        guard only != nil || candidate.match() == nil else { return [String]() }
                        try candidate.validate()
                        return try candidate.conflicts(with: only)
                    }
                    guard call[warns] else { return (conflicts, call[verbose], nil) }
                    let warnings = try await call.compute { candidate.warnings(after: only) }
                    return (conflicts, call[verbose], warnings)
                } catch let error as RegistryError where error.code == .invalidSchema && call[verbose] && !call[warns] {
                    // Confluent's registry gives the fault of an invalid schema as the reason. The command and the
                    // console, which ask for warnings, must tell an invalid schema from an incompatible schema.
                    return ([error.message], true, nil)
                }
            }
        }
    }

    private var deleteSubject: Route {
        Route(.delete, "/subjects/{subject}", id: "deleteSubject", tag: Self.tag, "Delete all versions of a subject.") {
            r in
            let subject = r.subject()
            let permanent = r.flag("permanent", "Remove what is deleted softly. Its records can no longer be decoded.")
            return r.returns(Output<Int32>.int32.list) { call in
                let name = call[subject]
                try call.require(.delete, on: name)
                return try await self.access.change(name, call) { registry throws(RegistryError) in
                    try registry.delete(name, permanently: call[permanent])
                }
            }
        }
    }

    private var deleteVersion: Route {
        Route(.delete, Self.versionPath, id: "deleteVersion", tag: Self.tag, "Delete a version.") { r in
            let subject = r.subject()
            let number = r.version()
            let permanent = r.flag("permanent", "Remove a version that is deleted softly.")
            return r.returns(Output<Int32>.int32) { call in
                let name = call[subject]
                try call.require(.delete, on: name)
                return try await self.access.change(name, call) { registry throws(RegistryError) in
                    try registry.delete(call[number], of: name, permanently: call[permanent])
                }
            }
        }
    }
}

extension RouteDeclaration {
    mutating func subjectPrefix() -> SubjectChoice {
        self.subject(
            "subjectPrefix", default: Registry.anyContext,
            "The start of the names. With :*: before it, all contexts count.")
    }
}

extension Registry {
    static let anyContext = ":*:"

    /// The version that a check names. Nil for the latest version of a subject without versions, which takes any schema.
    fileprivate func comparedVersion(_ number: Int32?, of subject: Subject) throws(RegistryError) -> SubjectVersion? {
        guard let number else { return self.versions(of: subject).last { !$0.isDeleted } }
        guard let version = self[VersionKey(subject, number)], !version.isDeleted else {
            throw RegistryError(.versionNotFound, "Version \(number) not found.")
        }
        return version
    }

    /// Those that the caller may describe, in ascending order.
    func subjects(withPrefix prefix: Subject, _ call: Call) -> [(subject: Subject, versions: [SubjectVersion])] {
        let hasWildcard = prefix.name.text.utf8.starts(with: Self.anyContext.utf8)
        let start = prefix.name.text.utf8.dropFirst(hasWildcard ? Self.anyContext.utf8.count : 0)
        return self.subjects { subject in
            (subject.context == prefix.context || hasWildcard && prefix.context == Subject.defaultContext)
                && subject.name.text.utf8.starts(with: start) && call.allows(.describe, on: subject)
        }
    }
}
