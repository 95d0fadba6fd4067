import Core

/// Parses the configs of listeners.
struct ListenerSource {
    var layers: ConfigLayers
    var settings: ConfigSettings

    func conflict(_ key: String, _ reason: String) -> ConfigurationError {
        let value = self.settings[key].text ?? ""
        return ConfigurationError(.conflict, "\(self.layers.origin(key)): \(key)=\(value): \(reason)")
    }

    /// The listeners in `key`.
    func listeners(
        _ key: String, protocols: [String: SecurityProtocol]
    ) throws(ConfigurationError) -> [ListenerEndpoint] {
        var listeners: [ListenerEndpoint] = []
        for text in self.settings.list(key) {
            guard var listener = ListenerEndpoint(text) else {
                throw self.conflict(key, "'\(text)' is not of the form NAME://host:port")
            }
            guard let securityProtocol = protocols[listener.name] else {
                throw self.conflict(key, "\(listener.name) is not in listener.security.protocol.map")
            }
            listener.securityProtocol = securityProtocol
            listeners.append(listener)
        }
        return listeners
    }

    /// Parses `listener.security.protocol.map`.
    ///
    /// If it is not set and no listener is named after a TLS or SASL protocol, controller listeners use PLAINTEXT, as
    /// in Kafka.
    func securityProtocols(controllerNames: [String]) throws(ConfigurationError) -> [String: SecurityProtocol] {
        let key = "listener.security.protocol.map"
        var map: [String: SecurityProtocol] = [:]
        for entry in ConfigValue.entries(self.settings.string(key)) {
            let parts = entry.split(separator: ":", omittingEmptySubsequences: false).map(\.trimmed)
            guard parts.count == 2, !parts[0].isEmpty, let securityProtocol = SecurityProtocol(name: parts[1]) else {
                let names = SecurityProtocol.allCases.map(\.name).joined(separator: ", ")
                throw self.conflict(key, "'\(entry)' is not of the form NAME:PROTOCOL with one of \(names)")
            }
            // As in Kafka, the last entry for a name applies.
            map[parts[0].uppercased()] = securityProtocol
        }
        if self.layers.text(key) == nil {
            let names = controllerNames + self.settings.list("listeners").compactMap { ListenerEndpoint($0)?.name }
            let isSecured = names.contains { name in
                SecurityProtocol(name: name).map { $0 != .plaintext } ?? false
            }
            if !isSecured {
                for name in controllerNames { map[name] = .plaintext }
            }
        }
        return map
    }
}
