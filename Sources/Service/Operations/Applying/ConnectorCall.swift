package import Administration
package import Core
import Inspection

/// The requests about one connector, which a broker passes on to the workers. Each throws the broker's refusal.
///
/// In a config, null stands for the stored value. A change that returns is in the workers' config topic.
package struct ConnectorCall: Sendable {
    private let admin: Admin
    package let cluster: String
    package let name: String

    /// The states that a user can ask for.
    package static let states = ["running", "paused", "stopped"]

    package init(_ admin: Admin, cluster: String, name: String) {
        self.admin = admin
        self.cluster = cluster
        self.name = name
    }

    init(_ admin: Admin, _ key: ResourceKey) {
        self.init(admin, cluster: key.connector.cluster, name: key.connector.name)
    }

    private var root: String { "/connect/\(self.cluster.segment)" }

    var path: String { "\(self.root)/connectors/\(self.name.segment)" }

    /// Calls a route below that of the connector, such as `/pause`.
    @discardableResult
    package func send(_ method: String, _ suffix: String, _ body: JSONValue? = nil, query: String = "") async throws
        -> JSONValue
    {
        try await self.admin.route(method, self.path + suffix, body, query: query)
    }

    /// Fails if the connector exists.
    ///
    /// - Parameter state: one of `states`; nil to run.
    @discardableResult
    package func create(_ config: [String: JSONValue], state: String?) async throws -> JSONValue {
        var fields: [String: JSONValue] = ["name": .string(self.name), "config": self.body(config)]
        if let state { fields["initial_state"] = .string(state.uppercased()) }
        return try await self.admin.route("POST", "\(self.root)/connectors", JSONValue(fields: fields))
    }

    /// `PUT` replaces the config, and `PATCH` changes only the given keys.
    @discardableResult
    package func configure(_ method: String, _ config: [String: JSONValue], query: String = "") async throws
        -> JSONValue
    {
        try await self.send(method, "/config", self.body(config), query: query)
    }

    /// Lets the plugin check a config. Each error begins with its key.
    package func validate(_ config: [String: JSONValue]) async throws -> (response: JSONValue, errors: [String]) {
        guard let plugin = config["connector.class"]?.string?.trimmed, !plugin.isEmpty else {
            throw ApplyError("the config needs connector.class; 'apus connectors plugins' lists the classes")
        }
        let path = "\(self.root)/connector-plugins/\(plugin.segment)/config/validate"
        let response = try await self.admin.route("PUT", path, self.body(config))
        var errors: [String] = []
        for entry in response["configs"]?.array ?? [] {
            let key = entry["value"]?["name"]?.string ?? ""
            for error in entry["value"]?["errors"]?.strings ?? [] { errors.append("\(key): \(error)") }
        }
        return (response, errors)
    }

    /// Nil if the connector or its Connect cluster does not exist.
    func resource() async throws -> Resource? {
        guard case .object(let members)? = try await self.admin.find("GET", self.path + "/config") else { return nil }
        var resource = Resource(connector: self.name, of: self.cluster)
        for member in members where member.name != "name" {
            if let text = member.value.string {
                resource.configs[member.name] = text
            } else {
                resource.secrets.updateValue(nil, forKey: member.name)
            }
        }
        // A new connector has no status yet. One that has failed is still meant to run.
        let status = try await self.admin.find("GET", self.path + "/status")
        let state: String = status?["connector"]?["state"]?.string?.lowercased() ?? ""
        resource.fields["state"] = .string(Self.states.contains(state) ? state : "running")
        return resource
    }

    private func body(_ config: [String: JSONValue]) -> JSONValue {
        var named = config
        named["name"] = .string(self.name)
        return named.asObject
    }
}

extension Resource {
    /// The name is stored in clusters, so its format must not change.
    init(connector name: String, of cluster: String) { self.init(.connector, "\(cluster)/\(name)") }

    /// The config that makes the connector `old` match this one.
    func connectorConfig(over old: Resource?) -> [String: JSONValue] {
        var config: [String: JSONValue] = self.configs.mapValues { JSONValue.string($0) }
        for (key, secret) in self.secrets { config[key] = secret.map { JSONValue.string($0.text) } ?? JSONValue.null }
        // The brokers scale this connector.
        if let old, config["apus.tasks.max"] != nil {
            config["tasks.max"] = old.configs["tasks.max"].map { _ in JSONValue.null }
        }
        return config
    }
}

extension ResourceKey {
    /// The parts of a connector's key. The name of a Connect cluster has no slash.
    var connector: (cluster: String, name: String) {
        let cluster = self.name.utf8.prefix { $0 != UInt8(ascii: "/") }
        let name = self.name.utf8.dropFirst(cluster.count + 1)
        return (String(decoding: cluster, as: UTF8.self), String(decoding: name, as: UTF8.self))
    }
}
