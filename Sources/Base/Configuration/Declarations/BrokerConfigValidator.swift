import Core

/// Validates single dynamic configs of brokers (KIP-226). The result is the same on every node; `NodeConfigRules` has the
/// rules that depend on other configs of a node.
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
            "apus.cloud.restored.producer.id", "apus.brokers.suspected", "apus.brokers.suspected.causes",
            "apus.brokers.demoted",
        ]
            + (BrokerConfigs.balancer + BrokerConfigs.failover + BrokerConfigs.throughput).map(\.name))

    /// Each thread of the cleaner needs more than this of `log.cleaner.dedupe.buffer.size`.
    static let cleanerThreadBytes: Int64 = 1 << 20
    static let cleanerMemoryRule = "log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread."

    /// Kafka's configs that may have a listener prefix in the default of all brokers.
    private static let ofAllListeners: Set<String> = [
        "max.connection.creation.rate", "max.connections", "num.network.threads",
    ]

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
            let cluster = names.filter { Self.clusterOnly.contains($0) || Self.connectCluster(of: $0) != nil }
            if !cluster.isEmpty {
                return
                    "Cannot update these configs for one broker, only at default cluster level: \(Self.list(cluster))"
            }
        } else {
            let single = names.filter(Self.needsBroker)
            if !single.isEmpty {
                return "Cannot update these configs at default cluster level, broker id must be specified: "
                    + Self.list(single)
            }
        }
        for name in names {
            guard let key = Self.key(name), let text = values[name] else { continue }
            if let cluster = Self.connectCluster(of: name), !Self.isValid(connectCluster: cluster) {
                return
                    "Invalid configuration \(name): a Connect cluster's name has 1 to 100 ASCII letters, digits, '.', '_' and '-'"
            }
            do {
                let value = try key.parse(text)
                if case .refused(let reason) = ConfigTreatment.of(key, value: text), value != key.defaultValue {
                    return "Invalid value \(text) for configuration \(name): \(reason)"
                }
                if let problem = Self.connectionProblem(key.name, value) ?? Self.limitProblem(name, value) {
                    return problem
                }
            } catch {
                return error.message
            }
        }
        return nil
    }

    static func isValid(connectCluster name: String) -> Bool {
        name.utf8.count <= 100 && name.percentEncoded(keeping: "._-") == name && name.contains(where: { $0 != "." })
    }

    /// The Connect cluster to which a config belongs.
    private static func connectCluster(of name: String) -> String? {
        let members: [Substring] = BrokerConfigs.connectClusters.compactMap { ConfigFamily($0.name).member(in: name) }
        return members.first.map { String($0) }
    }

    private static func needsBroker(_ name: String) -> Bool {
        if let plain = ListenerConfig.suffix(of: name) {
            return !Self.ofAllListeners.contains(plain) && !plain.hasPrefix("apus.connections.")
        }
        return ConfigTable.broker[name]?.updateMode == .perBroker
    }

    /// Limits that Kafka does not declare with the config, but checks when it applies the value.
    private static func limitProblem(_ name: String, _ value: ConfigValue) -> String? {
        switch (name, value) {
        case ("log.retention.ms", .integer(0)):
            "log.retention.ms must be unlimited (-1) or, greater than or equal to 1"
        case ("log.roll.ms", .integer(..<1)), ("log.cleaner.threads", .integer(..<1)):
            "\(name) must be greater than or equal to 1"
        case ("log.roll.jitter.ms", .integer(..<0)):
            "\(name) must be greater than or equal to 0"
        case ("log.cleaner.dedupe.buffer.size", .integer(...Self.cleanerThreadBytes)):
            Self.cleanerMemoryRule
        case ("cordoned.log.dirs", .list(let entries)) where entries.count > 1 && entries.contains("*"):
            "When cordoned.log.dirs is set to *, it must not contain other values"
        case ("metric.reporters", .list(let classes))
        where !classes.isEmpty && value != ConfigTable.broker[name]?.defaultValue:
            "Invalid value \(value.textInMessage) for configuration \(name): Java classes are not supported"
        default: nil
        }
    }

    /// Rejects values with which a running broker could no longer accept connections, and malformed overrides.
    private static func connectionProblem(_ name: String, _ value: ConfigValue) -> String? {
        switch (name, value) {
        case ("max.connections", .integer(0)), ("max.connection.creation.rate", .integer(0)):
            "Invalid \(name) 0"
        case ("max.connections.per.ip.overrides", .string(let text)) where !ConnectionOverride.isValid(text):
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
