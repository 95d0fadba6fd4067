/// The configs of topics.
///
/// Source: Kafka 4.3, `LogConfig`. Configs that begin with `apus.` or `confluent.` are not part of Kafka.
enum TopicConfigs {
    static let all: [ConfigKey] = [
        ConfigKey(
            "apus.deletion.protection", .boolean, "false", .medium,
            "Whether every request to delete the topic is refused. Retention and DeleteRecords still remove records."),
        ConfigKey(
            "apus.durability", .string, "disk", valid: .oneOf(["disk", "memory"]), .high,
            "Where the in-sync replicas have a record when it is acknowledged. With memory, a power loss can lose it, and "
                + "acks=1 waits only for the leader."),
        ConfigKey(
            "apus.leader.zones", .list, "", valid: .list(), .medium,
            "The preferred zones (broker.rack) of leaders, best first; empty for no preference."),
        ConfigKey(
            "apus.storage", .string, "local", valid: .oneOf(["local", "cloud"]), .medium,
            "Where records are when they are acknowledged: local (on the replicas) or cloud (in the object store). "
                + "Fixed when the topic is created."),
        ConfigKey(
            "apus.table", .string, "off", valid: .oneOf(["off", "append", "upsert", "debezium"]), .medium,
            "Keeps an Iceberg table with a row for each record (append) or key (upsert, debezium); off freezes it."),
        ConfigKey(
            "apus.table.hold.ms", .long, "604800000", valid: .atLeast(-1), .medium,
            "How long retention and compaction wait for a record to reach the table; -1 means forever."),
        ConfigKey(
            "apus.table.lag.ms", .long, "60000", valid: .between(100, 86_400_000), .medium,
            "How often new records are committed to the table."),
        ConfigKey(
            "apus.table.partition.by", .string, "day(_kafka_timestamp)", .medium,
            "The partitioning of an append table: columns and Iceberg's transforms, separated by commas, or none."),
        ConfigKey(
            "apus.table.placeholder", .string, "__debezium_unavailable_value", .low,
            "Debezium's unavailable.value.placeholder. A table with upserts stores null and an error in its place."),
        ConfigKey(
            "apus.table.retention.ms", .long, "-1", valid: .atLeast(-1), .medium,
            "How long an append table keeps rows; -1 means forever. Only whole files are dropped."),
        ConfigKey(
            "apus.table.values", .string, "registry", valid: .oneOf(["registry", "latest", "bytes"]), .medium,
            "How the table decodes values: by their schema id (registry), by the subject's latest schema, or not (bytes)."
        ),
        ConfigKey(
            "cleanup.policy", .list, "delete", valid: .list(allowed: ["compact", "delete"]), .medium,
            "The cleanup policy of old segments: delete, compact, both or none."),
        ConfigKey(
            "compression.gzip.level", .int, "-1", valid: .gzipLevel, .medium,
            "The gzip compression level, 1 to 9, or -1 for the default."),
        ConfigKey(
            "compression.lz4.level", .int, "9", valid: .between(1, 17), .medium,
            "The lz4 compression level."),
        ConfigKey(
            "compression.type", .string, "producer",
            valid: .oneOf(["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), .medium,
            "The compression of stored batches; producer keeps the codec of the producer."),
        ConfigKey(
            "compression.zstd.level", .int, "3", valid: .between(-131072, 22), .medium,
            "The zstd compression level."),
        ConfigKey(
            "confluent.key.schema.validation", .boolean, "false", .medium,
            "Whether each key that is not null must name a schema that is registered under its subject."),
        ConfigKey(
            "confluent.key.subject.name.strategy", .string, SubjectNameStrategy.topicName.rawValue,
            valid: .oneOf(SubjectNameStrategy.allCases.map(\.rawValue)), .low, "How the subject of a key is named."),
        ConfigKey(
            "confluent.value.schema.validation", .boolean, "false", .medium,
            "Whether each value that is not null must name a schema that is registered under its subject."),
        ConfigKey(
            "confluent.value.subject.name.strategy", .string, SubjectNameStrategy.topicName.rawValue,
            valid: .oneOf(SubjectNameStrategy.allCases.map(\.rawValue)), .low, "How the subject of a value is named."),
        ConfigKey(
            "delete.retention.ms", .long, "86400000", valid: .atLeast(0), .medium,
            "How long tombstones are kept."),
        ConfigKey(
            "errors.deadletterqueue.group.enable", .boolean, "false", .medium,
            "Whether share groups may use the topic for their dead letters."),
        ConfigKey(
            "file.delete.delay.ms", .long, "60000", valid: .atLeast(0), .medium,
            "How long a deleted file stays on disk."),
        ConfigKey(
            "flush.messages", .long, "9223372036854775807", valid: .atLeast(1), .medium,
            "With apus.durability=memory, the number of records after which the partition is flushed."),
        ConfigKey(
            "flush.ms", .long, "9223372036854775807", valid: .atLeast(0), .medium,
            "The maximum time before records are flushed to disk."),
        ConfigKey(
            "follower.replication.throttled.replicas", .list, "", valid: .throttledReplicas, .medium,
            "Replicas that are throttled as followers."),
        ConfigKey(
            "index.interval.bytes", .int, "4096", valid: .atLeast(0), .medium,
            "Bytes of records between two entries of the offset index."),
        ConfigKey(
            "internal.segment.bytes", .int, nil, .medium, isInternal: true,
            "A smaller segment size, for tests."),
        ConfigKey(
            "leader.replication.throttled.replicas", .list, "", valid: .throttledReplicas, .medium,
            "Replicas that are throttled as leaders."),
        ConfigKey(
            "local.retention.bytes", .long, "-2", valid: .atLeast(-2), .medium,
            "How many bytes stay on local disk with tiered storage; -2 uses the retention of the topic."),
        ConfigKey(
            "local.retention.ms", .long, "-2", valid: .atLeast(-2), .medium,
            "How long records stay on local disk with tiered storage; -2 uses the retention of the topic."),
        ConfigKey(
            "max.compaction.lag.ms", .long, "9223372036854775807", valid: .atLeast(1), .medium,
            "The maximum time before a record is compacted."),
        ConfigKey(
            "max.message.bytes", .int, "1048588", valid: .atLeast(0), .medium,
            "The largest record batch that is accepted, after compression."),
        ConfigKey(
            "message.timestamp.after.max.ms", .long, "3600000", valid: .atLeast(0), .medium,
            "How far the timestamp of a record may be after the broker's time."),
        ConfigKey(
            "message.timestamp.before.max.ms", .long, "9223372036854775807", valid: .atLeast(0), .medium,
            "How far the timestamp of a record may be before the broker's time."),
        ConfigKey(
            "message.timestamp.type", .string, "CreateTime", valid: .oneOf(["CreateTime", "LogAppendTime"]), .medium,
            "Whether the timestamp of a record is its create time or its append time."),
        ConfigKey(
            "min.cleanable.dirty.ratio", .double, "0.5", valid: .fraction(0, 1), .medium,
            "The minimum ratio of dirty bytes in the log before it is compacted."),
        ConfigKey(
            "min.compaction.lag.ms", .long, "0", valid: .atLeast(0), .medium,
            "The minimum time before a record is compacted."),
        ConfigKey(
            "min.insync.replicas", .int, "1", valid: .atLeast(1), .medium,
            "The minimum number of in-sync replicas for a write."),
        ConfigKey(
            "preallocate", .boolean, "false", .medium,
            "Preallocate the file of a new segment."),
        ConfigKey(
            "remote.log.copy.disable", .boolean, "false", .medium,
            "Stop copying to remote storage; existing remote data can still be read."),
        ConfigKey(
            "remote.log.delete.on.disable", .boolean, "false", .medium,
            "Delete remote data when tiered storage is disabled."),
        ConfigKey(
            "remote.storage.enable", .boolean, "false", .medium,
            "Enable tiered storage for the topic."),
        ConfigKey(
            "retention.bytes", .long, "-1", .medium,
            "The size of a partition above which old segments are deleted; -1 means no limit."),
        ConfigKey(
            "retention.ms", .long, "604800000", valid: .atLeast(-1), .medium,
            "How long records are kept; -1 means forever."),
        ConfigKey(
            "segment.bytes", .int, "1073741824", valid: .atLeast(1_048_576), .medium,
            "The size at which a segment is rolled."),
        ConfigKey(
            "segment.index.bytes", .int, "10485760", valid: .atLeast(4), .medium,
            "The maximum size of the offset index of a segment."),
        ConfigKey(
            "segment.jitter.ms", .long, "0", valid: .atLeast(0), .medium,
            "The maximum random reduction of the rolling age."),
        ConfigKey(
            "segment.ms", .long, "604800000", valid: .atLeast(1), .medium,
            "The age at which a segment is rolled."),
        ConfigKey(
            "unclean.leader.election.enable", .boolean, "false", .medium,
            "Allow replicas outside of the ISR to become leader as a last resort; records may be lost."),
    ]
}
