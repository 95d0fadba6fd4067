import API
import Core
import Metadata
import Schemas

/// `/config` and `/mode` of Confluent's API, for a subject or for its whole context.
struct SettingsRoutes: Sendable {
    let access: RegistryAccess

    var all: [Route] {
        [false, true].flatMap { isOfSubject in
            let scope = Scope(access: self.access, isOfSubject: isOfSubject)
            return [scope.getConfig, scope.getMode]
                + [scope.setConfig, scope.deleteConfig, scope.setMode, scope.deleteMode].map(self.access.onLeader)
        }
    }
}

private struct Scope: Sendable {
    let access: RegistryAccess
    let isOfSubject: Bool

    private static let level = Output<RegistrySettings.Level>.cases().schema
    private static let normalize = Schema.Property("normalize", .type("boolean"), isRequired: false)
    private static let validate = Schema.Property("validateNewSchemas", .type("boolean"), isRequired: false)
    private static let config = Output<ExactJSON>.document(
        "RegistryConfig", [.init("compatibilityLevel", Self.level, isRequired: false), Self.normalize, Self.validate]
    )
    .from { (settings: RegistrySettings) in settings.json }
    private static let change: [Schema.Property] = [
        .init("compatibility", Self.level, isRequired: false), Self.normalize, Self.validate,
    ]
    private static let mode = Output<RegistrySettings.Mode>.object("RegistryMode") { $0.field("mode", .cases()) { $0 } }

    /// - Parameter declare: gets the parameter of the scope.
    private func route(
        _ method: Route.Method, _ path: String, _ verb: String, _ noun: String,
        _ declare: (SubjectChoice, inout RouteDeclaration) -> Route.Handler
    ) -> Route {
        Route(
            method, path + (self.isOfSubject ? "/{subject}" : ""),
            id: verb.lowercased() + (self.isOfSubject ? "Subject" : "Registry") + noun,
            tag: SubjectRoutes.tag,
            "\(verb) the \(noun.lowercased()) of \(self.isOfSubject ? "a subject" : "the registry")."
        ) { r in
            declare(self.isOfSubject ? r.subject() : r.wholeContext(), &r)
        }
    }

    private static func requireToRead(_ scope: Subject, _ call: Call) throws(APIError) {
        if !scope.isWholeContext { try call.require(.describeConfigs, on: scope) }
    }

    private static func requireToChange(_ scope: Subject, _ call: Call) throws(APIError) {
        if scope.isWholeContext {
            try call.require(.alterConfigs, on: .cluster)
        } else {
            try call.require(.alterConfigs, on: scope)
        }
    }

    /// What applies to a scope.
    private static func effectiveConfig(of scope: Subject, _ registry: Registry) -> RegistrySettings {
        var settings = registry.ownSettings(of: scope)
        settings.level = registry.level(of: scope)
        settings.normalizes = settings.normalizes ?? registry.ownSettings(of: scope.wholeContext).normalizes
        settings.validates = registry.validates(scope)
        return settings
    }

    var getConfig: Route {
        self.route(.get, "/config", "Get", "Config") { scope, r in
            let inherits = r.flag("defaultToGlobal", "Return that of the registry if the subject has none.")
            return r.returns(Self.config) { call in
                let name = call[scope]
                try Self.requireToRead(name, call)
                let registry = try await self.access.current(call)
                guard name.isWholeContext || call[inherits] || registry.ownSettings(of: name).hasConfig else {
                    throw RegistryError(
                        .noConfig,
                        "Subject '\(name.description.excerpt)' does not have subject-level compatibility configured.")
                }
                return Self.effectiveConfig(of: name, registry)
            }
        }
    }

    var setConfig: Route {
        self.route(.put, "/config", "Set", "Config") { scope, r in
            let body = r.body(Input<ExactJSON>.document("RegistryConfigChange", Self.change).limited(toValues: 1000))
            r.authorize { call in try Self.requireToChange(call[scope], call) }
            return r.returns(Output<ExactJSON>.document("RegistryConfigChange", Self.change)) { call in
                let name = call[scope]
                let config = try Self.config(call[body])
                let owner = call.owner
                try await self.access.change(name, call) { registry throws(RegistryError) in
                    let records = try registry.configure(
                        name, level: config.level, normalizes: config.normalizes, validates: config.validates,
                        owner: owner)
                    return (records, ())
                }
                return config.json(levelAs: "compatibility")
            }
        }
    }

    private static func config(_ json: ExactJSON) throws(RegistryError) -> RegistrySettings {
        if let name = RegistrySettings.unsupportedConfigs.first(where: json.asks) {
            throw RegistryError(
                .invalidLevel,
                "The config \(name) would have no effect. There are compatibility, normalize and validateNewSchemas.")
        }
        func flag(_ name: String) throws(RegistryError) -> Bool? {
            guard let given = json[name], given != .null else { return nil }
            guard let value = Bool(given.string?.lowercased() ?? given.compact) else {
                throw RegistryError(.invalidLevel, "The config \(name) must be true or false.")
            }
            return value
        }
        let level = json["compatibility"] ?? .null
        var config = RegistrySettings()
        config.level = level.string.flatMap { RegistrySettings.Level(rawValue: $0.uppercased()) }
        config.normalizes = try flag("normalize")
        config.validates = try flag("validateNewSchemas")
        let turnsOff = RegistrySettings.unsupportedConfigs.contains { json[$0] == .boolean(false) }
        guard config.level != nil || level == .null && (config.hasConfig || turnsOff) else {
            let names = RegistrySettings.Level.allCases.map(\.rawValue).joined(separator: ", ")
            throw RegistryError(.invalidLevel, "Invalid compatibility level. The levels are \(names).")
        }
        return config
    }

    var deleteConfig: Route {
        self.route(.delete, "/config", "Delete", "Config") { scope, r in
            r.returns(Self.config) { call in
                let name = call[scope]
                try Self.requireToChange(name, call)
                return try await self.access.change(name, call) { registry throws(RegistryError) in
                    (try registry.removeConfig(of: name), Self.effectiveConfig(of: name, registry))
                }
            }
        }
    }

    var getMode: Route {
        self.route(.get, "/mode", "Get", "Mode") { scope, r in
            let inherits = r.flag("defaultToGlobal", "Return that of the registry if the subject has none.")
            return r.returns(Self.mode) { call in
                let name = call[scope]
                try Self.requireToRead(name, call)
                let registry = try await self.access.current(call)
                guard name.isWholeContext || call[inherits] || registry.ownSettings(of: name).mode != nil else {
                    throw RegistryError(
                        .noMode,
                        "Subject '\(name.description.excerpt)' does not have subject-level mode configured.")
                }
                return registry.mode(of: name)
            }
        }
    }

    var setMode: Route {
        self.route(.put, "/mode", "Set", "Mode") { scope, r in
            let force = r.flag("force", "Enter IMPORT with live subjects, or READWRITE beside another registry.")
            let body = r.body(
                Input<ExactJSON>.document(
                    "RegistryModeChange", [.init("mode", Output<RegistrySettings.Mode>.cases().schema)]
                ).limited(toValues: 1000))
            r.authorize { call in try Self.requireToChange(call[scope], call) }
            return r.returns(Self.mode) { call in
                let name = call[scope]
                let given = call[body]["mode"]?.string ?? ""
                guard let mode = RegistrySettings.Mode(rawValue: given.uppercased()) else {
                    throw RegistryError(
                        .invalidMode, "Invalid mode '\(given.excerpt)'. The modes are READWRITE, READONLY and IMPORT.")
                }
                if mode == .importing || call[force] { try call.require(.alterConfigs, on: .cluster) }
                let owner = call.owner
                return try await self.access.change(name, call) { registry throws(RegistryError) in
                    (try registry.setMode(mode, of: name, force: call[force], owner: owner), mode)
                }
            }
        }
    }

    var deleteMode: Route {
        self.route(.delete, "/mode", "Delete", "Mode") { scope, r in
            r.unsupported("recursive")
            return r.returns(Self.mode) { call in
                let name = call[scope]
                try Self.requireToChange(name, call)
                return try await self.access.change(name, call) { registry throws(RegistryError) in
                    (try registry.setMode(nil, of: name, force: false, owner: ""), registry.mode(of: name))
                }
            }
        }
    }
}
