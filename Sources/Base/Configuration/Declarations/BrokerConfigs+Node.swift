extension BrokerConfigs {
    /// The roles, identity and threads of a node.
    static let node: [ConfigKey] = [
        ConfigKey(
            "process.roles", .list, nil, valid: .list(allowed: ["broker", "controller"], emptyAllowed: false), .high,
            "The roles of this node: broker, controller or both."),
        ConfigKey(
            "node.id", .int, nil, valid: .atLeast(0), .high,
            "The id of this node, unique in the cluster."),
        ConfigKey(
            "broker.id", .int, "-1", .high,
            "The old name of node.id."),
        ConfigKey(
            "broker.rack", .string, nil, .medium,
            "The zone of this broker; replicas are spread over zones."),
        ConfigKey(
            "initial.broker.registration.timeout.ms", .int, "60000", .medium,
            "How long a starting broker tries to register before it exits."),
        ConfigKey(
            "broker.heartbeat.interval.ms", .int, "2000", .medium,
            "The interval of a broker's heartbeats to the controller."),
        ConfigKey(
            "broker.session.timeout.ms", .int, "9000", .medium,
            "A broker is fenced if the controller receives no heartbeat for this time."),
        ConfigKey(
            "controlled.shutdown.enable", .boolean, "true", .medium,
            "Move leaders to other brokers before shutting down."),
        ConfigKey(
            "server.max.startup.time.ms", .long, "9223372036854775807", valid: .atLeast(0), .medium, isInternal: true,
            "The maximum time of a node's startup."),
        ConfigKey(
            "background.threads", .int, "10", valid: .atLeast(1), .high, update: .clusterWide,
            "The number of threads for background tasks."),
        ConfigKey(
            "num.network.threads", .int, "3", valid: .atLeast(1), .high, update: .clusterWide,
            "This number plus num.io.threads is the number of threads that serve connections, up to one per "
                + "processor. If this config is not set, each processor gets a thread."),
        ConfigKey(
            "num.io.threads", .int, "8", valid: .atLeast(1), .high, update: .clusterWide,
            "The number of threads for blocking disk I/O, at most 256. Each log directory has as many again "
                + "for flushes; also see num.network.threads."),
        ConfigKey(
            "unstable.api.versions.enable", .boolean, "false", .high, isInternal: true,
            "Enable API versions that are not stable yet."),
        ConfigKey(
            "unstable.feature.versions.enable", .boolean, "false", .high, isInternal: true,
            "Enable feature versions that are not stable yet."),
        ConfigKey(
            "config.providers", .list, "", valid: .list(), .low, update: .clusterWide,
            "Providers that resolve variables in the values of the file, from files or the environment."),
    ]
}
