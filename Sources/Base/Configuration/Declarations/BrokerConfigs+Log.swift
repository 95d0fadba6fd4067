extension BrokerConfigs {
    /// Logs. `TopicConfigs` declares each broker config that is the only default of a topic config.
    static let log: [ConfigKey] = [
        ConfigKey(
            "log.dir", .list, "/tmp/kafka-logs", valid: .list(emptyAllowed: false), .high,
            "The log directory if log.dirs is not set."),
        ConfigKey(
            "log.dirs", .list, nil, valid: .list(emptyAllowed: false), .high,
            "The directories of the partition logs."),
        ConfigKey(
            "cordoned.log.dirs", .list, "", valid: .list(), .medium, update: .perBroker,
            "Log directories that get no new partitions."),
        ConfigKey(
            "log.dir.failure.timeout.ms", .long, "30000", valid: .atLeast(1), .low,
            "A broker exits if it cannot report a failed log directory within this time."),
        ConfigKey(
            "log.roll.ms", .long, nil, .high, update: .clusterWide,
            "The age at which a segment is rolled; defaults to log.roll.hours."),
        ConfigKey(
            "log.roll.hours", .int, "168", valid: .atLeast(1), .high,
            "The age in hours at which a segment is rolled."),
        ConfigKey(
            "log.roll.jitter.ms", .long, nil, .high, update: .clusterWide,
            "The maximum random reduction of the rolling age; defaults to log.roll.jitter.hours."),
        ConfigKey(
            "log.roll.jitter.hours", .int, "0", valid: .atLeast(0), .high,
            "The maximum random reduction of the rolling age in hours."),
        ConfigKey(
            "log.retention.ms", .long, nil, .high, update: .clusterWide,
            "How long records are kept; -1 means forever. Defaults to log.retention.minutes."),
        ConfigKey(
            "log.retention.minutes", .int, nil, .high,
            "How long records are kept in minutes; defaults to log.retention.hours."),
        ConfigKey(
            "log.retention.hours", .int, "168", .high,
            "How long records are kept in hours."),
        ConfigKey(
            "log.retention.check.interval.ms", .long, "300000", valid: .atLeast(1), .medium,
            "How often logs are checked for segments to delete."),
        ConfigKey(
            "apus.data.temporary", .boolean, "false", .low, isInternal: true,
            "Whether the data ends with the process, so that apus.durability also holds for internal topics."),
        ConfigKey(
            "log.flush.interval.ms", .long, nil, .high, update: .clusterWide,
            "The maximum time before records are flushed to disk."),
        ConfigKey(
            "log.flush.scheduler.interval.ms", .long, "9223372036854775807", .high,
            "How often partitions are checked for records to flush."),
        ConfigKey(
            "log.flush.offset.checkpoint.interval.ms", .int, "60000", valid: .atLeast(0), .high,
            "How often the flushed offsets are written to the recovery checkpoint."),
        ConfigKey(
            "log.flush.start.offset.checkpoint.interval.ms", .int, "60000", valid: .atLeast(0), .high,
            "How often log start offsets are written to their checkpoint."),
        ConfigKey(
            "log.initial.task.delay.ms", .long, "30000", valid: .atLeast(0), .low, isInternal: true,
            "The delay of retention and other background tasks after a start."),
        ConfigKey(
            "num.recovery.threads.per.data.dir", .int, "2", valid: .atLeast(1), .high, update: .clusterWide,
            "Threads per log directory that recover logs at startup and flush them at shutdown."),
        ConfigKey(
            "num.replica.alter.log.dirs.threads", .int, nil, .high,
            "Threads that move replicas between log directories."),
        ConfigKey(
            "producer.id.expiration.ms", .int, "86400000", valid: .atLeast(1), .low, update: .clusterWide,
            "How long the state of an idle producer is kept."),
        ConfigKey(
            "producer.id.expiration.check.interval.ms", .int, "600000", valid: .atLeast(1), .low, isInternal: true,
            "How often the state of idle producers is removed."),
    ]
}
