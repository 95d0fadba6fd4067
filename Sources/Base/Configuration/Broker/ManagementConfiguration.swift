import Core

/// Where a broker serves the management API and the console.
package struct ManagementConfiguration: Hashable, Sendable {
    /// `apus.management.listeners`, each with the name and the security protocol of a listener of the broker.
    package let listeners: [ListenerEndpoint]
    /// `apus.management.allow.insecure`
    package let allowsInsecure: Bool
    /// `apus.management.hosts`, in lower case.
    package let hosts: [String]
    /// `apus.management.connections.max`
    package let connectionsMax: Int

    package var isEnabled: Bool { !self.listeners.isEmpty }

    init(_ source: ListenerSource, plan: ListenerPlan) throws(ConfigurationError) {
        let key = "apus.management.listeners"
        self.listeners = try source.listeners(key, protocols: plan.securityProtocols)
        self.allowsInsecure = source.settings.boolean("apus.management.allow.insecure")
        self.hosts = source.settings.list("apus.management.hosts").map { $0.lowercased() }
        self.connectionsMax = source.settings.int("apus.management.connections.max")
        let names = plan.listeners.filter { !plan.isController($0) }.map(\.name)
        if self.isEnabled, names.isEmpty {
            throw source.conflict(key, "only a node with the broker role serves the management API")
        }
        if let other = self.listeners.first(where: { !names.contains($0.name) }) {
            throw source.conflict(
                key, "\(other.name) is not a listener of this broker; use one of \(names.joined(separator: ", "))")
        }
        for own in self.listeners where own.port != 0 {
            guard let other = plan.listeners.first(where: { $0.port == own.port && $0.host == own.host }) else {
                continue
            }
            throw source.conflict(key, "listener \(other.name) has port \(own.port); the API needs a port of its own")
        }
        if let host = self.hosts.first(where: { $0.contains { "/:*".contains($0) } }) {
            throw source.conflict("apus.management.hosts", "'\(host)' must be a name without scheme, port or wildcard")
        }
    }
}
