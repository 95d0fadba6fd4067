package import API
import Administration
package import Client
import Configuration
import Core

/// The configs of topics, brokers, loggers and groups.
package enum ConfigRoutes {
    static let all = [Self.list, Self.losses, Self.change]

    private enum OwnerType: String, CaseIterable, Sendable {
        case topic, broker, group
        case brokerDefaults = "broker_defaults"
        case brokerLogger = "broker_logger"
    }

    private static func name(of source: DescribedSetting.Source) -> String {
        switch source {
        case .unknown: "unknown"
        case .topic: "topic"
        case .broker: "broker"
        case .allBrokers: "broker_defaults"
        case .file: "file"
        case .builtIn: "default"
        case .logger: "logger"
        case .clientMetrics: "client_metrics"
        case .group: "group"
        }
    }

    /// A config in the API and in `apus configs describe --json`.
    package static let config = Output<DescribedSetting>.object("Config") { o in
        o.field("name", .string) { $0.name }
        o.field("value", .string.orNull) { $0.value }
        o.field("own", .bool, "Whether the value is set here and not inherited.") { $0.isOwn }
        o.field("source", .oneOf(DescribedSetting.Source.allCases.map(Self.name))) { Self.name(of: $0.source) }
        o.field("sensitive", .bool) { $0.isSensitive }
        o.field("read_only", .bool) { $0.isReadOnly }
        o.field("documentation", .string.orNull) { $0.documentation }
    }

    private static func declareOwner(_ r: inout RouteDeclaration) -> @Sendable (Call) throws -> SettingOwner {
        let type = r.query("type", Input<OwnerType>.cases())
        let name = r.query("name", .string, default: "", "The topic, the group or the broker's id.")
        r.blame("name", for: .invalidTopicException, .invalidGroupID)
        return { call in
            let (type, name) = (call[type], call[name])
            guard name.isEmpty == (type == .brokerDefaults) else {
                throw APIError.invalid(
                    name.isEmpty ? "is required" : "must be left out for broker_defaults", field: "name")
            }
            switch type {
            case .topic: return .topic(name)
            case .group: return .group(name)
            case .brokerDefaults: return .allBrokers
            case .broker, .brokerLogger:
                guard let id = Int32(name) else { throw APIError.invalid("must be the id of a broker", field: "name") }
                return type == .broker ? .broker(NodeID(id)) : .brokerLoggers(NodeID(id))
            }
        }
    }

    private static let list = V1.route(
        .get, "/configs", id: "listConfigs", tag: "Configs", "List configs with their sources."
    ) { r in
        let owner = Self.declareOwner(&r)
        return r.returns(Self.config.data("ConfigList")) { call in try await call.settings(of: try owner(call)) }
    }

    private static let losses = V1.route(
        .get, "/configs/losses", id: "listConfigLosses", tag: "Configs", "Tell what a change of a config can lose."
    ) { r in
        let owner = Self.declareOwner(&r)
        let config = r.query("config", .string, default: "retention.ms", "The config that would change.")
        let value = r.query("value", optional: .string, "Its new value; without one, it would be reset.")
        return r.returns(Output<String>.string.data("ConfigLossList")) { call in
            let change = SettingChange(call[value] == nil ? .delete : .set, call[config], call[value])
            return try await call.impatient.losses(by: [change], of: try owner(call))
        }
    }

    private static let change = V1.route(
        .patch, "/configs", id: "changeConfigs", tag: "Configs", "Atomically change configs."
    ) { r in
        let (owner, values) = (Self.declareOwner(&r), Input<String>.string.dictionary(max: 1000))
        let set = r.field("set", values, default: [:])
        let delete = r.field("delete", Inputs.name.list(0...1000), default: [], "Configs to reset to their defaults.")
        let append = r.field("append", values, default: [:], "Values to add to lists.")
        let subtract = r.field("subtract", values, default: [:], "Values to remove from lists.")
        let isTrial = r.field("validate_only", .bool, default: false, "Only checks the request.")
        r.blame("set", for: .invalidConfig)
        r.authorizeLargeBodies { call in try call.requireToAlter(try owner(call)) }
        return r.returnsNothing { call in
            if case .topic = try owner(call), let name = call[delete].first(where: { ConfigTable.topic[$0] == nil }) {
                throw APIError.invalid("'\(name.excerpt)' is not a config of topics", field: "delete")
            }
            var changes = call[delete].map { SettingChange(.delete, $0, nil) }
            for (operation, values) in [(SettingChange.Operation.set, set), (.append, append), (.subtract, subtract)] {
                changes += call[values].sorted { $0.key < $1.key }.map { SettingChange(operation, $0.key, $0.value) }
            }
            try await call.alter(try owner(call), changes, validateOnly: call[isTrial])
        }
    }
}
