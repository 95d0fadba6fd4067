extension BrokerConfigs {
    static let failover: [ConfigKey] = [
        ConfigKey(
            "apus.failover.silence.ms", .int, "1000", valid: .zeroOrBetween(50, 60_000), .medium, update: .clusterWide,
            "After this time a silent broker or controller is replaced, and a grey broker soon after; 0 waits for "
                + "Kafka's timeouts. Unless it is set, a raised timeout of Kafka takes precedence."),
        ConfigKey(
            "apus.failover.nudge", .string, "all", valid: .oneOf(["all", "consumers", "none"]), .low,
            update: .clusterWide,
            "The clients that get one NOT_LEADER_OR_FOLLOWER after a silent broker was fenced, so that they leave it."),
    ]
}
