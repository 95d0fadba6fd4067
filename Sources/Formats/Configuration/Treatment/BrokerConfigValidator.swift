/// Validates dynamic configs of brokers before they are sent to the controller (KIP-226).
///
/// The error messages are Kafka's. Source: Kafka 4.3, `DynamicBrokerConfig.validateConfigs`.
package enum BrokerConfigValidator {
    /// Configs that can be changed at runtime, but only per listener.
    private static let perListener: Set<String> = [
        "ssl.key.password", "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location",
        "ssl.keystore.password", "ssl.keystore.type", "ssl.truststore.certificates", "ssl.truststore.location",
        "ssl.truststore.password", "ssl.truststore.type",
    ]

    /// Configs that apply to the whole cluster and cannot be set for one broker.
    private static let clusterOnly = Set(
        [
            "apus.zones.drained", "apus.brokers.decommissioned", "apus.balancer.pending.brokers", "apus.cloud.identity",
            "apus.cloud.restored.producer.id",
        ]
            + BalancerConfiguration.names + ThroughputConfiguration.names)

    /// Returns an error message if `values` cannot be set, otherwise nil.
    ///
    /// Undeclared names are accepted, as in Kafka.
    ///
    /// - Parameter perBroker: true for one broker, false for the default of all brokers.
    package static func refusal(of values: [String: String], perBroker: Bool) -> String? {
        let names = values.keys.sorted()
        let readOnly = names.filter { name in
            guard let key = Self.key(name) else { return false }
            return key.updateMode == .readOnly || ConfigTreatment.isReadAtStartOnly(key.name)
        }
        if !readOnly.isEmpty {
            return "Cannot update these configs dynamically: \(Self.list(readOnly))"
        }
        let unprefixed = names.filter(Self.perListener.contains)
        if !unprefixed.isEmpty {
            return "These security configs can be dynamically updated only per-listener using the listener prefix: "
                + Self.list(unprefixed)
        }
        if perBroker {
            let cluster = names.filter(Self.clusterOnly.contains)
            if !cluster.isEmpty {
                return
                    "Cannot update these configs for one broker, only at default cluster level: \(Self.list(cluster))"
            }
        } else {
            let single = names.filter {
                ConfigTable.dynamicBroker[$0] == nil && Self.key($0)?.updateMode == .perBroker
            }
            if !single.isEmpty {
                return "Cannot update these configs at default cluster level, broker id must be specified: "
                    + Self.list(single)
            }
        }
        for name in names {
            guard let key = Self.key(name), let text = values[name] else { continue }
            do {
                let value = try key.parse(text)
                if case .refused(let reason) = ConfigTreatment.of(key, value: text), value != key.defaultValue {
                    return "Invalid value \(text) for configuration \(name): \(reason)"
                }
                if let problem = Self.connectionProblem(key.name, value) { return problem }
            } catch {
                return error.message
            }
        }
        return nil
    }

    /// Rejects values with which a running broker could no longer accept connections, and malformed overrides.
    private static func connectionProblem(_ name: String, _ value: ConfigValue) -> String? {
        switch (name, value) {
        case ("max.connections", .integer(0)), ("max.connection.creation.rate", .integer(0)):
            "Invalid \(name) 0"
        case ("max.connections.per.ip.overrides", .string(let text)) where ConnectionOverride.all(in: text) == nil:
            "Invalid value \(text) for configuration \(name): expected address:count entries"
        default: nil
        }
    }

    /// The declaration of `name`, which may have a listener prefix.
    package static func key(_ name: String) -> ConfigKey? {
        if let key = ConfigTable.broker[name] ?? ConfigTable.dynamicBroker[name] { return key }
        return ListenerConfig.suffix(of: name).flatMap { ConfigTable.broker[$0] }
    }

    private static func list(_ names: [String]) -> String { "[\(names.joined(separator: ", "))]" }
}
