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
    ]
}
