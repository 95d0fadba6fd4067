package import Core

/// The listeners of a node, derived from six configs.
package struct ListenerPlan: Hashable, Sendable {
    /// The listeners of this node in the order of the configuration.
    package var listeners: [ListenerEndpoint]
    /// The endpoints that a broker publishes; empty on a node that is only a controller.
    package var advertised: [ListenerEndpoint]
    /// The endpoints that a controller publishes; empty on a node that is only a broker.
    package var advertisedController: [ListenerEndpoint]
    /// In the order of the configuration. Brokers connect to the first one.
    package var controllerNames: [String]
    /// The inter-broker listener; nil on a node that is only a controller, unless it is set.
    package var interBrokerName: String?
    /// The protocols of all known listener names, including those of other nodes.
    package var securityProtocols: [String: SecurityProtocol]

    /// Whether `listener` is a controller listener.
    package func isController(_ listener: ListenerEndpoint) -> Bool {
        self.controllerNames.contains(listener.name)
    }

    /// Whether clients use `listener`: it is not a controller listener, and not the inter-broker listener if there is
    /// another one for clients.
    package func isForClients(_ listener: ListenerEndpoint) -> Bool {
        guard !self.isController(listener) else { return false }
        return listener.name != self.interBrokerName || self.listeners.count { !self.isController($0) } == 1
    }

    init(_ source: ListenerSource, roles: NodeRoles) throws(ConfigurationError) {
        self.controllerNames = source.settings.list("controller.listener.names").map { $0.uppercased() }
        guard !self.controllerNames.isEmpty else {
            throw ConfigurationError(
                .missingKey, "controller.listener.names is required")
        }
        self.securityProtocols = try source.securityProtocols(controllerNames: self.controllerNames)
        self.listeners = try source.listeners("listeners", protocols: self.securityProtocols)
        self.interBrokerName = nil
        self.advertised = []
        self.advertisedController = []
        try self.checkListeners(source, roles: roles)
        self.interBrokerName = try self.interBrokerName(source, roles: roles)
        try self.advertise(source, roles: roles)
    }

    private func checkListeners(_ source: ListenerSource, roles: NodeRoles) throws(ConfigurationError) {
        let names = self.listeners.map(\.name)
        if Set(names).count != names.count {
            throw source.conflict("listeners", "the names of the listeners must be unique")
        }
        var bound: [UInt16: ListenerEndpoint] = [:]
        for listener in self.listeners where listener.port != 0 {
            if let other = bound[listener.port], !Self.canShare(other, listener) {
                throw source.conflict("listeners", "\(other) and \(listener) use the same port")
            }
            bound[listener.port] = listener
        }
        let controllers = self.listeners.filter(self.isController)
        if roles.contains(.controller), controllers.isEmpty {
            throw source.conflict(
                "listeners",
                "a controller requires one of the listeners \(self.controllerNames.joined(separator: ", "))")
        }
        if !roles.contains(.controller), let first = controllers.first {
            throw source.conflict("listeners", "\(first.name) is a controller listener, but this node is only a broker")
        }
        if !roles.contains(.broker), controllers.count != self.listeners.count {
            throw source.conflict(
                "listeners",
                "all listeners must be in controller.listener.names, because this node is only a controller")
        }
        if roles.contains(.broker), controllers.count == self.listeners.count {
            throw source.conflict("listeners", "a broker requires a listener that is not in controller.listener.names")
        }
    }

    /// Two listeners can use the same port if their addresses differ, or if one has an IPv4 and the other an IPv6
    /// address.
    private static func canShare(_ one: ListenerEndpoint, _ other: ListenerEndpoint) -> Bool {
        !one.host.isEmpty && !other.host.isEmpty && one.host != other.host
    }

    private func interBrokerName(_ source: ListenerSource, roles: NodeRoles) throws(ConfigurationError) -> String? {
        let key = "inter.broker.listener.name"
        if let name = source.settings.string(key)?.uppercased() {
            if source.layers.text("security.inter.broker.protocol") != nil {
                throw source.conflict(key, "security.inter.broker.protocol must not be set at the same time")
            }
            if self.securityProtocols[name] == nil {
                throw source.conflict(key, "it is not in listener.security.protocol.map")
            }
            if self.controllerNames.contains(name) {
                throw source.conflict(key, "it must not be one of controller.listener.names")
            }
            return name
        }
        guard roles.contains(.broker) else { return nil }
        return source.settings.string("security.inter.broker.protocol")
    }

    private mutating func advertise(_ source: ListenerSource, roles: NodeRoles) throws(ConfigurationError) {
        let key = "advertised.listeners"
        let isSet = source.layers.text(key) != nil
        let given = isSet ? try source.listeners(key, protocols: self.securityProtocols) : []
        if isSet {
            let names = given.map(\.name)
            if Set(names).count != names.count {
                throw source.conflict(key, "the names of the listeners must be unique")
            }
            if let any = given.first(where: { $0.host == "0.0.0.0" || $0.host == "::" }) {
                throw source.conflict(key, "clients cannot connect to \(any); set an address that they can reach")
            }
        }
        if roles.contains(.broker) {
            let all = isSet ? given : self.listeners
            self.advertised = all.filter { !self.isController($0) }
            if isSet, let missing = self.advertised.first(where: { !self.isListening(on: $0.name) }) {
                throw source.conflict(key, "\(missing.name) is not in listeners")
            }
            if !self.advertised.contains(where: { $0.name == self.interBrokerName }) {
                throw source.conflict(
                    isSet ? key : "listeners",
                    "the inter-broker listener \(self.interBrokerName ?? "") is required; "
                        + "inter.broker.listener.name selects another one")
            }
        }
        if roles.contains(.controller) {
            self.advertisedController = self.listeners.filter(self.isController).map { listener in
                given.first { $0.name == listener.name } ?? listener
            }
        }
        func named(_ listener: ListenerEndpoint) -> ListenerEndpoint {
            var named = listener
            if listener.host.isEmpty { named.host = source.layers.hostName }
            return named
        }
        self.advertised = self.advertised.map(named)
        // Static voters have their addresses in `controller.quorum.voters`.
        if source.settings.list("controller.quorum.voters").isEmpty {
            self.advertisedController = self.advertisedController.map(named)
        }
    }

    private func isListening(on name: String) -> Bool {
        self.listeners.contains { $0.name == name }
    }
}
