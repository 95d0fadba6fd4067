extension BrokerConfigs {
    static let failover: [ConfigKey] = [
        ConfigKey(
            "apus.failover.silence.ms", .int, "1000", valid: .zeroOrBetween(50, 60_000), .medium, update: .clusterWide,
            "A broker or controller that does not answer for this time is replaced. A broker with a hanging "
                + "disk or network is replaced soon after. 0 waits for Kafka's timeouts. If this config is not set, "
                + "a Kafka timeout that you have raised applies instead."),
        ConfigKey(
            "apus.failover.nudge", .string, "all", valid: .oneOf(["all", "consumers", "none"]), .low,
            update: .clusterWide,
            "Which clients are made to refresh their metadata after an unresponsive broker is fenced: all, "
                + "consumers or none. Each client gets one NOT_LEADER_OR_FOLLOWER error."),
    ]
}
