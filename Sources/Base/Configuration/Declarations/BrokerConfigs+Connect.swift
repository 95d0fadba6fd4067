extension BrokerConfigs {
    static let connect: [ConfigKey] = [
        ConfigKey(
            "apus.connect.allowed.urls", .list, "", valid: .list(), .medium,
            "The Kafka Connect workers that this broker may call, such as http://connect:8083, or "
                + "http://127.0.0.1:* for all ports of a host. If the list is empty, connectors are off.")
    ]

    /// The Connect clusters, which can only be set dynamically.
    static let connectClusters: [ConfigKey] = [
        ConfigKey(
            "apus.connect.cluster.*.urls", .list, "", valid: .list(), .medium, update: .clusterWide,
            "The workers of a Connect cluster; * is its name. Each must be in apus.connect.allowed.urls."),
        ConfigKey(
            "apus.connect.cluster.*.group", .string, nil, .medium, update: .clusterWide,
            "The group.id of the workers, whose ACLs decide who may use them. The default is the cluster's name."),
        ConfigKey(
            "apus.connect.cluster.*.password", .password, nil, .medium, update: .clusterWide,
            "The password with which brokers log in to the workers as the user apus, by HTTP Basic."),
        ConfigKey(
            "apus.connect.cluster.*.sink.group.prefix", .string, nil, .low, update: .clusterWide,
            "The consumer group of a new sink is this prefix and the sink's name. Without it, the prefix is connect-."),
        ConfigKey(
            "apus.connect.cluster.*.inline.schemas", .boolean, "false", .low, update: .clusterWide,
            "Whether a new connector that names no converter gets JSON with inline schemas, if its topics allow it."),
        ConfigKey(
            "apus.connect.cluster.*.tasks.per.worker", .int, "8", valid: .between(1, 10_000), .low,
            update: .clusterWide, "The number of tasks for which one worker is wanted."),
        ConfigKey(
            "apus.connect.cluster.*.topics", .list, "", valid: .list(), .low, update: .clusterWide,
            "The workers' own topics, which connectors must not use, besides connect-*-configs, -offsets and -status."),
    ]
}
