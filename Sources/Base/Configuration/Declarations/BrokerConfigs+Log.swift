extension BrokerConfigs {
    /// Logs, and the defaults of topic configs.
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
            "log.segment.bytes", .int, "1073741824", valid: .atLeast(1_048_576), .high, update: .clusterWide,
            "The size at which a segment is rolled."),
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
            "log.retention.bytes", .long, "-1", .high, update: .clusterWide,
            "The size of a partition above which old segments are deleted; -1 means no limit."),
        ConfigKey(
            "log.retention.check.interval.ms", .long, "300000", valid: .atLeast(1), .medium,
            "How often logs are checked for segments to delete."),
        ConfigKey(
            "log.cleanup.policy", .list, "delete", valid: .list(allowed: ["compact", "delete"]), .medium,
            update: .clusterWide,
            "The cleanup policy of old segments: delete, compact, both or none."),
        ConfigKey(
            "log.index.size.max.bytes", .int, "10485760", valid: .atLeast(4), .medium, update: .clusterWide,
            "The maximum size of the offset index of a segment."),
        ConfigKey(
            "log.index.interval.bytes", .int, "4096", valid: .atLeast(0), .medium, update: .clusterWide,
            "Bytes of records between two entries of the offset index."),
        ConfigKey(
            "log.segment.delete.delay.ms", .long, "60000", valid: .atLeast(0), .high, update: .clusterWide,
            "How long a deleted file stays on disk."),
        ConfigKey(
            "apus.durability", .string, "disk", valid: .oneOf(["disk", "memory"]), .high, update: .clusterWide,
            "Where the in-sync replicas have a record when it is acknowledged. Internal topics always use the disk."),
        ConfigKey(
            "apus.data.temporary", .boolean, "false", .low, isInternal: true,
            "Whether the data ends with the process, so that apus.durability also holds for internal topics."),
        ConfigKey(
            "log.flush.interval.messages", .long, "9223372036854775807", valid: .atLeast(1), .high,
            update: .clusterWide,
            "With apus.durability=memory, the number of records after which a partition is flushed."),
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
            "log.preallocate", .boolean, "false", .medium, update: .clusterWide,
            "Preallocate the file of a new segment."),
        ConfigKey(
            "log.message.timestamp.type", .string, "CreateTime", valid: .oneOf(["CreateTime", "LogAppendTime"]),
            .medium, update: .clusterWide,
            "Whether the timestamp of a record is its create time or its append time."),
        ConfigKey(
            "log.message.timestamp.before.max.ms", .long, "9223372036854775807", valid: .atLeast(0), .medium,
            update: .clusterWide,
            "How far the timestamp of a record may be before the broker's time."),
        ConfigKey(
            "log.message.timestamp.after.max.ms", .long, "3600000", valid: .atLeast(0), .medium, update: .clusterWide,
            "How far the timestamp of a record may be after the broker's time."),
        ConfigKey(
            "log.initial.task.delay.ms", .long, "30000", valid: .atLeast(0), .low, isInternal: true,
            "The delay of retention and other background tasks after a start."),
        ConfigKey(
            "log.local.retention.ms", .long, "-2", valid: .atLeast(-2), .medium, update: .clusterWide,
            "How long records stay on local disk with tiered storage; -2 uses the retention of the topic."),
        ConfigKey(
            "log.local.retention.bytes", .long, "-2", valid: .atLeast(-2), .medium, update: .clusterWide,
            "How many bytes stay on local disk with tiered storage; -2 uses the retention of the topic."),
        ConfigKey(
            "num.recovery.threads.per.data.dir", .int, "2", valid: .atLeast(1), .high, update: .clusterWide,
            "Threads per log directory that recover logs at startup and flush them at shutdown."),
        ConfigKey(
            "num.replica.alter.log.dirs.threads", .int, nil, .high,
            "Threads that move replicas between log directories."),
        ConfigKey(
            "message.max.bytes", .int, "1048588", valid: .atLeast(0), .high, update: .clusterWide,
            "The largest record batch that is accepted, after compression."),
        ConfigKey(
            "compression.type", .string, "producer",
            valid: .oneOf(["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), .high, update: .clusterWide,
            "The compression of stored batches; producer keeps the codec of the producer."),
        ConfigKey(
            "compression.gzip.level", .int, "-1", valid: .gzipLevel, .medium, update: .clusterWide,
            "The gzip compression level, 1 to 9, or -1 for the default."),
        ConfigKey(
            "compression.lz4.level", .int, "9", valid: .between(1, 17), .medium, update: .clusterWide,
            "The lz4 compression level."),
        ConfigKey(
            "compression.zstd.level", .int, "3", valid: .between(-131072, 22), .medium, update: .clusterWide,
            "The zstd compression level."),
        ConfigKey(
            "producer.id.expiration.ms", .int, "86400000", valid: .atLeast(1), .low, update: .clusterWide,
            "How long the state of an idle producer is kept."),
        ConfigKey(
            "producer.id.expiration.check.interval.ms", .int, "600000", valid: .atLeast(1), .low, isInternal: true,
            "How often the state of idle producers is removed."),
    ]
}
