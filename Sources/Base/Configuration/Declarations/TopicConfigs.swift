/// The configs of topics, with the broker configs that are their defaults.
///
/// Source: Kafka 4.3, `LogConfig`. Configs that begin with `apus.` or `confluent.` are not part of Kafka.
enum TopicConfigs {
    /// Sorted by name.
    static let all = (Self.declared + [Self.internalSegmentBytes]).sorted { $0.key.name < $1.key.name }

    static let byName = Dictionary(uniqueKeysWithValues: Self.all.map { ($0.key.name, $0) })

    /// The broker configs that these declarations add to a section.
    static func brokerKeys(in section: TopicConfig.Section) -> [ConfigKey] {
        Self.all.compactMap { $0.brokerKey(in: section) }
    }

    static let internalSegmentBytes = TopicConfig(
        "internal.segment.bytes", .int, nil, isInternal: true, "A smaller segment size, for tests.")

    private static let declared: [TopicConfig] = [
        TopicConfig(
            "apus.deletion.protection", .boolean, "false",
            "Whether every request to delete the topic is refused. Retention and DeleteRecords still remove records."),
        TopicConfig(
            "apus.durability", \.durability, importance: .high,
            broker: .key(
                "apus.durability", importance: .high,
                documentation:
                    "Where the in-sync replicas have a record when it is acknowledged. Internal topics always use the disk."
            ),
            "Where the in-sync replicas have a record when it is acknowledged. With memory, a power loss can lose it, and "
                + "acks=1 waits only for the leader."),
        TopicConfig(
            "apus.leader.zones", .list, "", valid: .list(),
            "The preferred zones (broker.rack) of leaders, best first; empty for no preference."),
        TopicConfig(
            "apus.storage", .string, "local", valid: .oneOf(["local", "cloud"]),
            "Where records are when they are acknowledged: local (on the replicas) or cloud (in the object store). "
                + "Fixed when the topic is created."),
        TopicConfig(
            "apus.table", .string, "off", valid: .oneOf(["off", "append", "upsert", "debezium"]),
            "Keeps an Iceberg table with a row for each record (append) or key (upsert, debezium); off freezes it."),
        TopicConfig(
            "apus.table.history.ms", .long, "-2", valid: .atLeast(-2),
            "How long the table keeps a replaced snapshot, in at most 8 MiB of metadata; -1 means forever, and -2 uses "
                + "apus.table.delete.delay.ms."),
        TopicConfig(
            "apus.table.hold.ms", .long, "604800000", valid: .atLeast(-1),
            "How long retention and compaction wait for a record to reach the table; -1 means forever."),
        TopicConfig(
            "apus.table.lag.ms", .long, "60000", valid: .between(100, 86_400_000),
            "How often new records are committed to the table."),
        TopicConfig(
            "apus.table.partition.by", .string, "day(_kafka_timestamp)",
            "The partitioning of an append table: columns and Iceberg's transforms, separated by commas, or none."),
        TopicConfig(
            "apus.table.placeholder", .string, "__debezium_unavailable_value", importance: .low,
            "Debezium's unavailable.value.placeholder. A table with upserts keeps the former value in its place."),
        TopicConfig(
            "apus.table.retention.ms", .long, "-1", valid: .atLeast(-1),
            "How long an append table keeps rows; -1 means forever. Only whole files are dropped."),
        TopicConfig(
            "apus.table.values", .string, "registry", valid: .oneOf(["registry", "latest", "bytes"]),
            "How the table decodes values: by their schema id (registry), by the subject's latest schema, or not (bytes)."
        ),
        TopicConfig(
            "cleanup.policy", \.log.cleanupPolicy, broker: .key("log.cleanup.policy"),
            "The cleanup policy of old segments: delete, compact, both or none."),
        TopicConfig(
            "compression.gzip.level", \.compressionGzipLevel, valid: .gzipLevel, broker: .key("compression.gzip.level"),
            "The gzip compression level, 1 to 9, or -1 for the default."),
        TopicConfig(
            "compression.lz4.level", \.compressionLz4Level, valid: .between(1, 17),
            broker: .key("compression.lz4.level"),
            "The lz4 compression level."),
        TopicConfig(
            "compression.type", \.compressionType, broker: .key("compression.type", importance: .high),
            "The compression of stored batches; producer keeps the codec of the producer."),
        TopicConfig(
            "compression.zstd.level", \.compressionZstdLevel, valid: .between(-131072, 22),
            broker: .key("compression.zstd.level"),
            "The zstd compression level."),
        TopicConfig(
            "confluent.key.schema.validation", \.validatesKeys,
            "Whether each key that is not null must name a schema that is registered under its subject."),
        TopicConfig(
            "confluent.key.subject.name.strategy", \.keySubjects, importance: .low,
            "How the subject of a key is named."),
        TopicConfig(
            "confluent.value.schema.validation", \.validatesValues,
            "Whether each value that is not null must name a schema that is registered under its subject."),
        TopicConfig(
            "confluent.value.subject.name.strategy", \.valueSubjects, importance: .low,
            "How the subject of a value is named."),
        TopicConfig(
            "delete.retention.ms", \.log.deleteRetentionMilliseconds, valid: .atLeast(0),
            broker: .key("log.cleaner.delete.retention.ms", in: .logCleaner),
            "How long tombstones are kept."),
        TopicConfig(
            "errors.deadletterqueue.group.enable", .boolean, "false",
            "Whether share groups may use the topic for their dead letters."),
        TopicConfig(
            "file.delete.delay.ms", \.log.fileDeleteDelay, valid: .atLeast(0),
            broker: .key("log.segment.delete.delay.ms", importance: .high),
            "How long a deleted file stays on disk."),
        TopicConfig(
            "flush.messages", \.log.flushMessages, valid: .atLeast(1),
            broker: .key(
                "log.flush.interval.messages", importance: .high,
                documentation: "With apus.durability=memory, the number of records after which a partition is flushed."),
            "With apus.durability=memory, the number of records after which the partition is flushed."),
        TopicConfig(
            "flush.ms", \.log.flushMilliseconds, valid: .atLeast(0), broker: .chain(ConfigSynonym.flush),
            "The maximum time before records are flushed to disk."),
        TopicConfig(
            "follower.replication.throttled.replicas", \.followerThrottledReplicas, valid: .throttledReplicas,
            "Replicas that are throttled as followers."),
        TopicConfig(
            "index.interval.bytes", \.log.indexIntervalBytes, valid: .atLeast(0),
            broker: .key("log.index.interval.bytes"),
            "Bytes of records between two entries of the offset index."),
        TopicConfig(
            "leader.replication.throttled.replicas", \.leaderThrottledReplicas, valid: .throttledReplicas,
            "Replicas that are throttled as leaders."),
        TopicConfig(
            "local.retention.bytes", \.localRetentionBytes, valid: .atLeast(-2),
            broker: .key("log.local.retention.bytes"),
            "How many bytes stay on local disk with tiered storage; -2 uses the retention of the topic."),
        TopicConfig(
            "local.retention.ms", \.localRetentionMs, valid: .atLeast(-2), broker: .key("log.local.retention.ms"),
            "How long records stay on local disk with tiered storage; -2 uses the retention of the topic."),
        TopicConfig(
            "max.compaction.lag.ms", \.log.compactionLagMaxMilliseconds, valid: .atLeast(1),
            broker: .key("log.cleaner.max.compaction.lag.ms", in: .logCleaner),
            "The maximum time before a record is compacted."),
        TopicConfig(
            "max.message.bytes", \.maxMessageBytes, valid: .atLeast(0),
            broker: .key("message.max.bytes", importance: .high),
            "The largest record batch that is accepted, after compression."),
        TopicConfig(
            "message.timestamp.after.max.ms", \.messageTimestampAfterMaxMs, valid: .atLeast(0),
            broker: .key("log.message.timestamp.after.max.ms"),
            "How far the timestamp of a record may be after the broker's time."),
        TopicConfig(
            "message.timestamp.before.max.ms", \.messageTimestampBeforeMaxMs, valid: .atLeast(0),
            broker: .key("log.message.timestamp.before.max.ms"),
            "How far the timestamp of a record may be before the broker's time."),
        TopicConfig(
            "message.timestamp.type", \.messageTimestampType, broker: .key("log.message.timestamp.type"),
            "Whether the timestamp of a record is its create time or its append time."),
        TopicConfig(
            "min.cleanable.dirty.ratio", \.log.cleanableDirtyRatioMin, valid: .fraction(0, 1),
            broker: .key(
                "log.cleaner.min.cleanable.ratio", in: .logCleaner,
                documentation: "The minimum ratio of dirty bytes in a log before it is compacted."),
            "The minimum ratio of dirty bytes in the log before it is compacted."),
        TopicConfig(
            "min.compaction.lag.ms", \.log.compactionLagMinMilliseconds, valid: .atLeast(0),
            broker: .key("log.cleaner.min.compaction.lag.ms", in: .logCleaner),
            "The minimum time before a record is compacted."),
        TopicConfig(
            "min.insync.replicas", \.minInsyncReplicas, valid: .atLeast(1),
            broker: .key(
                "min.insync.replicas", importance: .high, in: .topics,
                documentation:
                    "The minimum number of in-sync replicas for a write. If it is not set, topics with three or more replicas "
                    + "have 2."),
            "The minimum number of in-sync replicas for a write."),
        TopicConfig(
            "preallocate", .boolean, "false", broker: .key("log.preallocate"),
            "Preallocate the file of a new segment."),
        TopicConfig(
            "remote.log.copy.disable", \.remoteLogCopyDisable,
            "Stop copying to remote storage; existing remote data can still be read."),
        TopicConfig(
            "remote.log.delete.on.disable", .boolean, "false",
            "Delete remote data when tiered storage is disabled."),
        TopicConfig("remote.storage.enable", .boolean, "false", "Enable tiered storage for the topic."),
        TopicConfig(
            "retention.bytes", \.log.retentionBytes, broker: .key("log.retention.bytes", importance: .high),
            "The size of a partition above which old segments are deleted; -1 means no limit."),
        TopicConfig(
            "retention.ms", \.log.retentionMilliseconds, valid: .atLeast(-1), broker: .chain(ConfigSynonym.retention),
            "How long records are kept; -1 means forever."),
        TopicConfig(
            "segment.bytes", \.log.segmentBytes, valid: .atLeast(1_048_576),
            broker: .key("log.segment.bytes", importance: .high),
            "The size at which a segment is rolled."),
        TopicConfig(
            "segment.index.bytes", \.log.segmentIndexBytes, valid: .atLeast(4),
            broker: .key("log.index.size.max.bytes"),
            "The maximum size of the offset index of a segment."),
        TopicConfig(
            "segment.jitter.ms", \.log.segmentJitterMilliseconds, valid: .atLeast(0),
            broker: .chain(ConfigSynonym.rollJitter),
            "The maximum random reduction of the rolling age."),
        TopicConfig(
            "segment.ms", \.log.segmentMilliseconds, valid: .atLeast(1), broker: .chain(ConfigSynonym.roll),
            "The age at which a segment is rolled."),
        TopicConfig(
            "unclean.leader.election.enable", \.log.uncleanLeaderElection,
            broker: .key("unclean.leader.election.enable", importance: .high, in: .topics),
            "Allow replicas outside of the ISR to become leader as a last resort; records may be lost."),
    ]
}
