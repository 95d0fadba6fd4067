extension BrokerConfigs {
    /// Compaction.
    static let logCleaner: [ConfigKey] = [
        ConfigKey(
            "log.cleaner.enable", .boolean, "true", .medium,
            "Enable compaction of topics with cleanup.policy=compact."),
        ConfigKey(
            "log.cleaner.threads", .int, "1", valid: .atLeast(0), .medium, update: .clusterWide,
            "The number of compaction threads."),
        ConfigKey(
            "log.cleaner.io.max.bytes.per.second", .double, "1.7976931348623157E308", .medium, update: .clusterWide,
            "The maximum bytes that compaction reads and writes per second."),
        ConfigKey(
            "log.cleaner.dedupe.buffer.size", .long, "134217728", .medium, update: .clusterWide,
            "Memory for keys, for all compaction threads together. The default is less on a node with little memory."),
        ConfigKey(
            "log.cleaner.io.buffer.size", .int, "524288", valid: .atLeast(0), .medium, update: .clusterWide,
            "Memory for I/O, for all compaction threads together."),
        ConfigKey(
            "log.cleaner.io.buffer.load.factor", .double, "0.9", .medium, update: .clusterWide,
            "The maximum load factor of the key map."),
        ConfigKey(
            "log.cleaner.backoff.ms", .long, "15000", valid: .atLeast(0), .medium, update: .clusterWide,
            "The delay before the next check when no log needs compaction."),
        ConfigKey(
            "log.cleaner.min.cleanable.ratio", .double, "0.5", valid: .fraction(0, 1), .medium, update: .clusterWide,
            "The minimum ratio of dirty bytes in a log before it is compacted."),
        ConfigKey(
            "log.cleaner.delete.retention.ms", .long, "86400000", valid: .atLeast(0), .medium, update: .clusterWide,
            "How long tombstones are kept."),
        ConfigKey(
            "log.cleaner.min.compaction.lag.ms", .long, "0", valid: .atLeast(0), .medium, update: .clusterWide,
            "The minimum time before a record is compacted."),
        ConfigKey(
            "log.cleaner.max.compaction.lag.ms", .long, "9223372036854775807", valid: .atLeast(1), .medium,
            update: .clusterWide,
            "The maximum time before a record is compacted."),
    ]
}
