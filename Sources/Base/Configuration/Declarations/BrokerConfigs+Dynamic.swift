extension BrokerConfigs {
    /// Configs that can only be set dynamically, not in `server.properties`.
    static let dynamicOnly: [ConfigKey] = Self.operations + Self.alertReceivers + Self.connectClusters

    private static let operations: [ConfigKey] = [
        ConfigKey(
            "apus.zones.drained", .list, "", valid: .list(), .medium, update: .clusterWide,
            "Drained zones (broker.rack): their brokers lead no partitions that another in-sync replica can lead."
        ),
        ConfigKey(
            "apus.brokers.decommissioned", .list, "", valid: .brokerIDs, .medium, update: .clusterWide,
            "Brokers that get no new replicas, and whose replicas move to other brokers in every mode of the balancer."),
        ConfigKey(
            "apus.balancer.pending.brokers", .list, "", valid: .brokerIDs, .low, update: .clusterWide,
            "Brokers that joined or left since the cluster was last evened out. The balancer sets and clears it."),
        ConfigKey(
            "apus.brokers.suspected", .list, "", valid: .brokerIDs, .low, update: .clusterWide,
            "Brokers that recently stopped answering, or had a hanging disk or network. Leaders do not move "
                + "back to them yet. The controller maintains this list."),
        ConfigKey(
            "apus.brokers.suspected.causes", .list, "", valid: .list(), .low, update: .clusterWide,
            "Why each broker is in apus.brokers.suspected, as entries like 2:hung_disk. The controller "
                + "maintains this list."),
        ConfigKey(
            "apus.brokers.demoted", .list, "", valid: .brokerIDs, .low, update: .clusterWide,
            "Brokers with a hanging disk or network. They stay leaders or in-sync replicas only where a "
                + "partition needs them. The controller maintains this list."),
        ConfigKey(
            "apus.cloud.identity", .string, nil, .low, update: .clusterWide,
            "The id of the cluster's object store. The brokers set it, and refuse a store that does not have it."),
        ConfigKey(
            "apus.cloud.restored.producer.id", .long, nil, valid: .atLeast(0), .low, update: .clusterWide,
            "Set by apus cloud restore: open transactions of lower producer ids are ended."),
        ConfigKey(
            "apus.account.*.allow.addresses", .list, "", valid: .list(), .medium, update: .clusterWide,
            "The networks from which a user and its sub-accounts may connect; * is the name of the user."),
        ConfigKey(
            "apus.account.*.deny.addresses", .list, "", valid: .list(), .medium, update: .clusterWide,
            "The networks from which a user and its sub-accounts may not connect; * is the name of the user."),
        ConfigKey(
            "leader.replication.throttled.rate", .long, "9223372036854775807", valid: .atLeast(0), .medium,
            update: .clusterWide, "The maximum bytes per second that a leader sends to throttled followers."),
        ConfigKey(
            "follower.replication.throttled.rate", .long, "9223372036854775807", valid: .atLeast(0), .medium,
            update: .clusterWide, "The maximum bytes per second that a follower fetches for throttled replicas."),
        ConfigKey(
            "replica.alter.log.dirs.io.max.bytes.per.second", .long, "9223372036854775807", valid: .atLeast(0),
            .medium, update: .clusterWide,
            "The maximum bytes per second for moving replicas between log directories."),
    ]
}
