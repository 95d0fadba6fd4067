extension BrokerConfigs {
    /// The configs of the balancer that may also be in `server.properties`. They apply to the whole cluster.
    static let balancer: [ConfigKey] = [
        ConfigKey(
            "apus.balancer.mode", .string, "off", valid: .oneOf(BalancerMode.allCases.map(\.rawValue)),
            .medium, update: .clusterWide,
            "When replicas move by themselves: off, membership (after brokers join, leave or die) or continuous (also "
                + "on imbalance)."),
        ConfigKey(
            "apus.balancer.bytes.per.second", .long, "52428800", valid: .atLeast(1), .medium, update: .clusterWide,
            "The rate at which each broker copies the new replicas of growing topics, and all added replicas while the "
                + "balancer is on or a broker is decommissioned."),
        ConfigKey(
            "apus.balancer.disk.percent.max", .int, "80", valid: .between(10, 100), .low, update: .clusterWide,
            "How full the balancer lets the disks of a broker become."),
        ConfigKey(
            "apus.balancer.interval.ms", .long, "30000", valid: .atLeast(100), .low, update: .clusterWide,
            "How often the balancer plans."),
        ConfigKey(
            "apus.balancer.stable.ms", .long, "60000", valid: .atLeast(0), .low, update: .clusterWide,
            "How long the balancer waits after a broker joins, leaves or restarts before it evens out the "
                + "cluster."),
        ConfigKey(
            "apus.balancer.dead.ms", .long, "1800000", valid: .atLeast(0), .low, update: .clusterWide,
            "How long a broker must be fenced before the balancer rebuilds its replicas on other brokers."),
        ConfigKey(
            "apus.balancer.rest.ms", .long, "3600000", valid: .atLeast(0), .low, update: .clusterWide,
            "How long the balancer waits before it moves the same replica again to correct an imbalance."),
        ConfigKey(
            "apus.balancer.stalled.ms", .long, "300000", valid: .atLeast(1), .low, update: .clusterWide,
            "A move is reported as stalled if the new replica gets no closer to its leader for this time."),
    ]
}
