extension BrokerConfigs {
    /// Configs that Kafka does not have.
    static let apus: [ConfigKey] = [
        ConfigKey(
            "apus.http.listener", .string, nil, .medium,
            "The address that serves metrics and health over HTTP, as host:port."),
        ConfigKey(
            "apus.broker.disconnect.fencing.ms", .int, "200", valid: .atLeast(0), .medium,
            "How long after its controller connection breaks a broker is fenced; 0 waits for the session timeout."
        ),
        ConfigKey(
            "apus.log.stray.delete.delay.ms", .long, "604800000", valid: .atLeast(-1), .low,
            "How long stray partition directories are kept; -1 keeps them forever."),
        ConfigKey(
            "apus.log.cache.hot.bytes", .long, "-1", valid: .atLeast(-1), .medium, update: .clusterWide,
            "The page cache for records that a follower, a consumer or an upload will reach; -1 is a quarter of the memory."
        ),
        ConfigKey(
            "apus.log.cache.cold.bytes", .long, "-1", valid: .atLeast(-1), .low, update: .clusterWide,
            "The page cache for records that are read from the disk ahead of their readers; -1 is a 128th of the memory."
        ),
        ConfigKey(
            "apus.log.cache.tail.bytes", .long, "-1", valid: .atLeast(-1), .medium, update: .clusterWide,
            "The page cache for the newest records that no current reader needs; -1 is a 128th of the memory."),
        // A producer snapshot takes 46 bytes for each producer, and may have 1 GiB.
        ConfigKey(
            "apus.producers.per.partition.max", .int, "1000000", valid: .between(1, 20_000_000), .low,
            update: .clusterWide,
            "The maximum number of producer ids in the state of a partition; further ones are refused until others "
                + "expire. A tiered or cloud partition has at most 1,500,000."),
        ConfigKey(
            "apus.producers.per.broker.max", .int, "10000000", valid: .atLeast(1), .low, update: .clusterWide,
            "The maximum number of producer ids in the states of all replicas of a broker, about 300 bytes each; "
                + "further ones are refused until others expire."),
        ConfigKey(
            "apus.replica.linger.ms", .int, "5", valid: .atLeast(0), .low,
            "How long small requests of producers that pause ten times as long may wait to be replicated together."),
        ConfigKey(
            "apus.log.cleaner.pause.factor", .int, "2", valid: .between(0, 100), .low,
            "How many times as long as it has worked compaction pauses, unless it falls behind; 0 never pauses."),
        ConfigKey(
            "apus.sasl.oauthbearer.required.scope", .list, "", valid: .list(), .medium,
            "The scopes that a signed token must all have."),
        ConfigKey(
            "apus.transaction.hanging.abort.ms", .long, "-1", valid: .atLeast(-1), .low,
            "Aborts a transaction that no coordinator knows after this time without a write, but not before "
                + "transaction.max.timeout.ms and five minutes; -1 never aborts it."),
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
