import Core

/// The variables of other images of Kafka. Their volumes, listeners and users differ too, so a node that understood only
/// their configs would write outside of its volume or let everyone in. A node that ignored them would be a cluster by itself.
extension ImageEnvironment {
    private static let bitnamiPrefix = "KAFKA_CFG_"

    /// Variables that mean the same as one of this image.
    private static let renamed = [
        "KAFKA_KRAFT_CLUSTER_ID": "CLUSTER_ID", "KRAFT_CLUSTER_ID": "CLUSTER_ID",
        "KAFKA_TLS_CLIENT_AUTH": "KAFKA_SSL_CLIENT_AUTH",
    ]

    /// Variables that the start script of another image turns into configs, with the ends of the names of these.
    private static let scripted: [(names: [String], configs: [String], remedy: String)] = [
        (
            [
                "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "KAFKA_INTER_BROKER_USER",
                "KAFKA_INTER_BROKER_PASSWORD", "KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD",
            ], ["sasl.jaas.config", "sasl.enabled.mechanisms"],
            "set KAFKA_SASL_ENABLED_MECHANISMS and KAFKA_LISTENER_NAME_<LISTENER>_<MECHANISM>_SASL_JAAS_CONFIG"
        ),
        (
            ["KAFKA_CERTIFICATE_PASSWORD", "KAFKA_TLS_TYPE", "KAFKA_TLS_TRUSTSTORE_FILE"],
            ["ssl.keystore.location", "ssl.keystore.key"],
            "name the stores with KAFKA_SSL_KEYSTORE_LOCATION, KAFKA_SSL_TRUSTSTORE_LOCATION and their _TYPE and _PASSWORD"
        ),
        (
            [
                "KAFKA_ADVERTISED_HOST_NAME", "KAFKA_ADVERTISED_PORT", "ADVERTISED_HOST_NAME", "HOSTNAME_COMMAND",
                "PORT_COMMAND", "KRAFT_CONTAINER_HOST_NAME",
            ], ["advertised.listeners"], "set KAFKA_ADVERTISED_LISTENERS"
        ),
        (
            ["BROKER_ID_COMMAND", "KAFKA_BROKER_ID_COMMAND", "KAFKA_NODE_ID_COMMAND"], ["node.id", "broker.id"],
            "set KAFKA_NODE_ID"
        ),
        (["RACK_COMMAND"], ["broker.rack"], "set KAFKA_BROKER_RACK"),
    ]

    /// The ends of names that give a node its place in a cluster, whatever an image puts before them.
    private static let placing: [(suffix: String, own: String)] = [
        ("PROCESS_ROLES", "KAFKA_PROCESS_ROLES"), ("NODE_ROLE", "KAFKA_PROCESS_ROLES"), ("BROKER_ID", "KAFKA_NODE_ID"),
        ("QUORUM_VOTERS", "KAFKA_CONTROLLER_QUORUM_VOTERS"),
        ("QUORUM_BOOTSTRAP_SERVERS", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"),
        ("ZOOKEEPER_CONNECT", "KAFKA_CONTROLLER_QUORUM_VOTERS"), ("ZOOKEEPER_HOST", "KAFKA_CONTROLLER_QUORUM_VOTERS"),
    ]

    /// A sentence for each variable of another image whose intention the node would miss. They contain no values.
    ///
    /// - Parameter properties: the result of `completed`.
    package func foreignVariables(beside properties: Properties) -> [String] {
        return self.variables.sorted { $0.key < $1.key }.compactMap { name, value in
            guard !value.trimmed.isEmpty, !Self.isServiceLink(name, value) else { return nil }
            return self.remedy(for: name, properties).map { "\(name) is a variable of another image; \($0)" }
        }
    }

    /// Nil also if the replacement is set, because one list of variables may serve two images.
    private func remedy(for name: String, _ properties: Properties) -> String? {
        let given = properties.entries.filter { $0.origin != .imageDefault }.map(\.key)
        let plain = name.hasPrefix(Self.bitnamiPrefix) ? "KAFKA_" + name.dropFirst(Self.bitnamiPrefix.count) : nil
        if let own = plain ?? Self.renamed[name] {
            let isSet =
                own == "CLUSTER_ID"
                ? self.variables[own] != nil || self.variables["KAFKA_CLUSTER_ID"] != nil
                : Self.key(of: own).map(given.contains) ?? (self.variables[own] != nil)
            return isSet ? nil : "name it \(own)"
        }
        if let entry = Self.scripted.first(where: { $0.names.contains(name) }) {
            return given.contains { key in entry.configs.contains { key.hasSuffix($0) } } ? nil : entry.remedy
        }
        guard properties["process.roles"]?.origin == .imageDefault else { return nil }
        // Many platforms set a variable that ends in NODE_ID for their own nodes.
        let isNodeID = name == "NODE_ID" || name.hasPrefix("KAFKA_") && name.hasSuffix("_NODE_ID")
        let own = isNodeID ? "KAFKA_NODE_ID" : Self.placing.first { name.hasSuffix($0.suffix) }?.own
        return own.map { "set \($0), or this node would be a cluster by itself" }
    }
}
