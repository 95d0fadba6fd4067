extension BrokerConfigs {
    /// Configs that Kafka does not have.
    static let apus: [ConfigKey] = [
        ConfigKey(
            "apus.http.listener", .string, nil, .medium,
            "The address that serves metrics and health over HTTP, as host:port."),
        ConfigKey(
            "apus.broker.disconnect.fencing.ms", .int, "200", valid: .atLeast(0), .medium,
            "A broker is fenced this long after its connection to the controller breaks. 0 waits for the "
                + "session timeout."
        ),
        ConfigKey(
            "apus.bin.ms", .long, "86400000", valid: .atLeast(0), .medium,
            "How long deleted topics, and what a lowered retention removes, can be brought back; 0 erases at once. "
                + "The active controller's value applies."),
        ConfigKey(
            "apus.log.stray.delete.delay.ms", .long, "604800000", valid: .atLeast(-1), .low,
            "How long stray directories are kept; -1 keeps them forever. "
                + "Stray topics and tables in the store expire only if it is set."),
        ConfigKey(
            "apus.log.scrub.interval.ms", .long, "604800000", valid: .atLeast(-1), .low,
            "The time in which a broker checks all its records once, also in the object store; -1 turns that off."),
        ConfigKey(
            "apus.table.delete.delay.ms", .long, "3600000", valid: .atLeast(1000), .low,
            "How long the files of a table's expired snapshot stay, and the default of apus.table.history.ms. "
                + "Set it above the time of the longest query."),
        ConfigKey(
            "apus.table.glue.database", .string, nil, .low,
            "The database of AWS Glue in which all tables are published, the same on all brokers."),
        // A producer snapshot takes 46 bytes for each producer, and may have 1 GiB.
        ConfigKey(
            "apus.producers.per.partition.max", .int, "1000000", valid: .between(1, 20_000_000), .low,
            update: .clusterWide,
            "The most producer ids that a partition remembers. At the limit, new producers are refused until "
                + "old ids expire. A tiered or cloud partition has at most 1,500,000."),
        ConfigKey(
            "apus.producers.per.broker.max", .int, "10000000", valid: .atLeast(1), .low, update: .clusterWide,
            "The most producer ids that a broker remembers over all its replicas. Each takes about 300 bytes. "
                + "At the limit, new producers are refused until old ids expire."),
        ConfigKey(
            "apus.replica.linger.ms", .int, "5", valid: .atLeast(0), .low,
            "How long small writes may wait so that they are replicated together. This applies only to "
                + "producers that pause ten times as long between requests."),
        ConfigKey(
            "apus.log.cleaner.pause.factor", .int, "2", valid: .between(0, 100), .low,
            "Compaction pauses for its working time multiplied by this factor, unless it is falling behind. 0 "
                + "never pauses."),
        ConfigKey(
            "apus.sasl.oauthbearer.required.scope", .list, "", valid: .list(), .medium,
            "A signed token is accepted only if it has all of these scopes."),
        ConfigKey(
            "apus.sasl.oauthbearer.groups.claim.name", .string, "", .medium,
            "The claim with a user's groups, which ACLs name as Group:NAME. It can be a path, such as "
                + "realm_access.roles. Empty: tokens give no groups."),
        ConfigKey(
            "apus.transaction.hanging.abort.ms", .long, "-1", valid: .atLeast(-1), .low,
            "A transaction that no coordinator knows is aborted after this time without a write. The broker "
                + "waits at least transaction.max.timeout.ms plus five minutes. -1 never aborts it."),
        ConfigKey(
            "apus.telemetry.instances.max", .int, "10000", valid: .atLeast(4), .low,
            "The maximum number of clients that push metrics to a broker; an account gets at most half."),
        ConfigKey(
            "apus.telemetry.series.max", .int, "50000", valid: .atLeast(4), .low,
            "The maximum number of series that clients push to a broker; an account gets at most half."),
        ConfigKey(
            "apus.connections.allow.addresses", .list, "", valid: .list(), .medium, update: .clusterWide,
            "The networks, such as 10.0.0.0/8, from which clients may connect; all if empty."),
        ConfigKey(
            "apus.connections.deny.addresses", .list, "", valid: .list(), .medium, update: .clusterWide,
            "The networks from which clients may not connect, even if they are allowed."),
    ]
}
