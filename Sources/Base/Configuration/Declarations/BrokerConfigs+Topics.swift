extension BrokerConfigs {
    /// Creation of topics, elections.
    static let topics: [ConfigKey] = [
        ConfigKey(
            "auto.create.topics.enable", .boolean, "true", .high,
            "Create a topic when a client requests one that does not exist."),
        ConfigKey(
            "delete.topic.enable", .boolean, "true", .high,
            "Allow topics to be deleted."),
        ConfigKey(
            "num.partitions", .int, "1", valid: .atLeast(1), .medium,
            "The default number of partitions of a new topic."),
        ConfigKey(
            "default.replication.factor", .int, "3", .medium,
            "The default replication factor of a new topic. If it is not set, a smaller cluster uses all its brokers, and "
                + "adds replicas when it grows."),
        ConfigKey(
            "unclean.leader.election.interval.ms", .long, "300000", valid: .atLeast(1), .medium, isInternal: true,
            "How often partitions without a leader are checked for an unclean election."),
        ConfigKey(
            "auto.leader.rebalance.enable", .boolean, "true", .high,
            "Move leaders back to the preferred replicas periodically."),
        ConfigKey(
            "leader.imbalance.check.interval.seconds", .long, "300", valid: .atLeast(1), .high,
            "How often the balance of leaders is checked."),
        ConfigKey(
            "create.topic.policy.class.name", .javaClass, nil, .low,
            "A policy class for new topics."),
        ConfigKey(
            "alter.config.policy.class.name", .javaClass, nil, .low,
            "A policy class for config changes."),
    ]
}
