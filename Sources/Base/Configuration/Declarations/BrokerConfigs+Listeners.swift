extension BrokerConfigs {
    /// Listeners and connections.
    static let listeners: [ConfigKey] = [
        ConfigKey(
            "listeners", .list, "PLAINTEXT://:9092", valid: .list(emptyAllowed: false), .high, update: .perBroker,
            "The listeners of this node, as NAME://host:port entries; an empty host means all interfaces."),
        ConfigKey(
            "advertised.listeners", .list, nil, valid: .list(emptyAllowed: false), .high,
            "The addresses that clients connect to, if they differ from listeners."),
        ConfigKey(
            "listener.security.protocol.map", .string,
            "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", .low, update: .perBroker,
            "The security protocol of each listener name."),
        ConfigKey(
            "controller.listener.names", .list, nil, valid: .list(emptyAllowed: false), .high,
            "The listeners of the controllers; brokers connect to the first one."),
        ConfigKey(
            "inter.broker.listener.name", .string, nil, .medium,
            "The listener for connections between brokers."),
        ConfigKey(
            "security.inter.broker.protocol", .string, "PLAINTEXT",
            valid: .oneOf(["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]), .medium,
            "The protocol between brokers if inter.broker.listener.name is not set."),
        ConfigKey(
            "early.start.listeners", .list, nil, valid: .list(), .high,
            "Listeners that accept requests before the authorizer has loaded."),
        ConfigKey(
            "max.connections", .int, "2147483647", valid: .atLeast(0), .medium, update: .clusterWide,
            "The maximum number of connections of this broker."),
        ConfigKey(
            "max.connections.per.ip", .int, "2147483647", valid: .atLeast(0), .medium, update: .clusterWide,
            "The maximum number of connections per IP address."),
        ConfigKey(
            "max.connections.per.ip.overrides", .string, "", .medium, update: .clusterWide,
            "Limits for single addresses or host names, as address:count entries."),
        ConfigKey(
            "max.connection.creation.rate", .int, "2147483647", valid: .atLeast(0), .medium, update: .clusterWide,
            "The maximum number of new connections per second."),
        ConfigKey(
            "connections.max.idle.ms", .long, "600000", .medium,
            "Idle connections are closed after this time."),
        ConfigKey(
            "connection.failed.authentication.delay.ms", .int, "100", valid: .atLeast(0), .low,
            "The delay of the response to a failed authentication."),
    ]
}
