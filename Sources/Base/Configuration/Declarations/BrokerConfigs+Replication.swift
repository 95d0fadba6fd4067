extension BrokerConfigs {
    /// Followers and waiting requests.
    static let replication: [ConfigKey] = [
        ConfigKey(
            "replica.lag.time.max.ms", .long, "30000", .high,
            "A follower that has not caught up for this long leaves the ISR."),
        ConfigKey(
            "replica.fetch.max.bytes", .int, "1048576", valid: .atLeast(0), .medium,
            "The maximum bytes per partition in a follower's fetch."),
        ConfigKey(
            "replica.fetch.response.max.bytes", .int, "10485760", valid: .atLeast(0), .medium,
            "The maximum bytes of a follower's fetch."),
        ConfigKey(
            "replica.fetch.min.bytes", .int, "1", .high,
            "The minimum bytes of a follower's fetch; the leader waits until they are available."),
        ConfigKey(
            "replica.fetch.wait.max.ms", .int, "500", .high,
            "How long the leader waits for replica.fetch.min.bytes."),
        ConfigKey(
            "replica.fetch.backoff.ms", .int, "1000", valid: .atLeast(0), .medium,
            "The maximum delay after a failed fetch of a partition."),
        ConfigKey(
            "replica.socket.timeout.ms", .int, "30000", .high,
            "The timeout of a follower's requests."),
        ConfigKey(
            "replica.socket.receive.buffer.bytes", .int, "65536", .high,
            "The socket receive buffer of a follower's connection; with -1 or the default, the system adapts it."),
        ConfigKey(
            "replica.high.watermark.checkpoint.interval.ms", .long, "5000", .high,
            "How often high watermarks are written to their checkpoint."),
        ConfigKey(
            "replica.selector.class", .string, nil, .medium,
            "Selects the replica for a consumer: the leader, or one in the consumer's zone."),
        ConfigKey(
            "num.replica.fetchers", .int, "1", valid: .atLeast(1), .high, update: .clusterWide,
            "The number of fetchers per leader broker."),
        ConfigKey(
            "follower.fetch.last.tiered.offset.enable", .boolean, "false", .medium, update: .clusterWide,
            "Whether a new follower starts at the last tiered offset."),
        ConfigKey(
            "fetch.purgatory.purge.interval.requests", .int, "1000", .medium,
            "The purge interval of waiting fetches, in requests."),
        ConfigKey(
            "producer.purgatory.purge.interval.requests", .int, "1000", .medium,
            "The purge interval of waiting produce requests, in requests."),
        ConfigKey(
            "delete.records.purgatory.purge.interval.requests", .int, "1", .medium,
            "The purge interval of waiting record deletions, in requests."),
        ConfigKey(
            "share.fetch.purgatory.purge.interval.requests", .int, "1000", .medium,
            "The purge interval of waiting share fetches, in requests."),
    ]
}
