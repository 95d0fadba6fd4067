/// The configuration of a topic: its own configs and the defaults of the broker.
///
/// The names have the units. As in Kafka, `Int64.max` milliseconds or records mean "never", and -1 bytes or
/// milliseconds of retention mean "no limit".
package struct TopicConfiguration: Hashable, Sendable {
    package var cleanupPolicy: CleanupPolicy
    package var compressionType: CompressionType
    package var compressionGzipLevel: Int
    package var compressionLz4Level: Int
    package var compressionZstdLevel: Int
    package var deleteRetentionMs: Int64
    package var fileDeleteDelayMs: Int64
    /// Nil if keys or values are not validated.
    package var keySubjects: SubjectNameStrategy?
    package var valueSubjects: SubjectNameStrategy?
    /// Whether `apus.durability` is `disk`.
    package var isDurable: Bool
    package var flushMessages: Int64
    package var flushMs: Int64
    /// `*` or `partition:broker` entries.
    package var followerThrottledReplicas: [String]
    package var indexIntervalBytes: Int
    package var leaderThrottledReplicas: [String]
    /// Both may be `totalRetention`.
    package var localRetentionBytes: Int64
    package var localRetentionMs: Int64
    package var maxCompactionLagMs: Int64
    /// The maximum size of a batch in bytes, including its header.
    package var maxMessageBytes: Int
    package var messageTimestampAfterMaxMs: Int64
    package var messageTimestampBeforeMaxMs: Int64
    package var messageTimestampType: TopicTimestampType
    package var minCleanableDirtyRatio: Double
    package var minCompactionLagMs: Int64
    package var minInsyncReplicas: Int
    package var preallocate: Bool
    package var remoteLogCopyDisable: Bool
    package var retentionBytes: Int64
    package var retentionMs: Int64
    package var segmentBytes: Int
    package var segmentIndexBytes: Int
    package var segmentJitterMs: Int64
    package var segmentMs: Int64
    package var storage: TopicStorage
    package var uncleanLeaderElectionEnable: Bool

    /// The local retention that stands for the retention of the whole log.
    package static let totalRetention: Int64 = -2

    /// Kafka's defaults.
    package init() {
        self.init(Self.settings(TopicConfigResolver(layers: ConfigLayers(properties: Properties())), overrides: [:]))
    }

    /// Creates the configuration of a topic with `overrides` on a node with `layers`.
    ///
    /// Undeclared configs are ignored, and invalid values are replaced by the default, because another version may have
    /// accepted them.
    package init(layers: ConfigLayers, overrides: [String: String]) {
        self.init(Self.settings(TopicConfigResolver(layers: layers), overrides: overrides))
    }

    private static func settings(_ resolver: TopicConfigResolver, overrides: [String: String]) -> ConfigSettings {
        let pairs = ConfigTable.topic.keys.map { ($0.name, resolver.value($0, overrides: overrides)) }
        return ConfigSettings(values: Dictionary(uniqueKeysWithValues: pairs))
    }

    private init(_ settings: ConfigSettings) {
        self.cleanupPolicy = CleanupPolicy(settings.list("cleanup.policy"))
        self.compressionType = settings.string("compression.type").flatMap(CompressionType.init) ?? .producer
        self.compressionGzipLevel = settings.int("compression.gzip.level")
        self.compressionLz4Level = settings.int("compression.lz4.level")
        self.compressionZstdLevel = settings.int("compression.zstd.level")
        self.deleteRetentionMs = settings.integer("delete.retention.ms")
        self.fileDeleteDelayMs = settings.integer("file.delete.delay.ms")
        self.keySubjects = SubjectNameStrategy(
            "confluent.key.subject.name.strategy", if: "confluent.key.schema.validation", settings)
        self.valueSubjects = SubjectNameStrategy(
            "confluent.value.subject.name.strategy", if: "confluent.value.schema.validation", settings)
        self.isDurable = settings.string("apus.durability") != "memory"
        self.flushMessages = settings.integer("flush.messages")
        self.flushMs = settings.integer("flush.ms")
        self.followerThrottledReplicas = settings.list("follower.replication.throttled.replicas")
        self.indexIntervalBytes = settings.int("index.interval.bytes")
        self.leaderThrottledReplicas = settings.list("leader.replication.throttled.replicas")
        self.localRetentionBytes = settings.integer("local.retention.bytes")
        self.localRetentionMs = settings.integer("local.retention.ms")
        self.maxCompactionLagMs = settings.integer("max.compaction.lag.ms")
        self.maxMessageBytes = settings.int("max.message.bytes")
        self.messageTimestampAfterMaxMs = settings.integer("message.timestamp.after.max.ms")
        self.messageTimestampBeforeMaxMs = settings.integer("message.timestamp.before.max.ms")
        self.messageTimestampType =
            settings.string("message.timestamp.type").flatMap(TopicTimestampType.init) ?? .createTime
        self.minCleanableDirtyRatio = settings.double("min.cleanable.dirty.ratio")
        self.minCompactionLagMs = settings.integer("min.compaction.lag.ms")
        self.minInsyncReplicas = settings.int("min.insync.replicas")
        self.preallocate = settings.boolean("preallocate")
        self.remoteLogCopyDisable = settings.boolean("remote.log.copy.disable")
        self.retentionBytes = settings.integer("retention.bytes")
        self.retentionMs = settings.integer("retention.ms")
        self.segmentBytes =
            settings.optionalInteger("internal.segment.bytes").map(Int.init) ?? settings.int("segment.bytes")
        self.segmentIndexBytes = settings.int("segment.index.bytes")
        self.segmentJitterMs = settings.integer("segment.jitter.ms")
        self.segmentMs = settings.integer("segment.ms")
        self.storage = TopicStorage(
            name: settings.string("apus.storage"), isRemote: settings.boolean("remote.storage.enable"))
        self.uncleanLeaderElectionEnable = settings.boolean("unclean.leader.election.enable")
    }
}

/// The cleanup policy of a topic. Empty means that nothing is deleted or compacted.
package struct CleanupPolicy: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) {
        self.rawValue = rawValue
    }

    package static let delete = CleanupPolicy(rawValue: 1)
    package static let compact = CleanupPolicy(rawValue: 2)

    init(_ names: [String]) {
        self = []
        if names.contains("delete") { self.insert(.delete) }
        if names.contains("compact") { self.insert(.compact) }
    }
}

/// The compression of a topic: `compression.type`.
package enum CompressionType: String, Hashable, Sendable, CaseIterable {
    /// Keeps the compression of the producer.
    case producer
    case uncompressed
    case gzip
    case snappy
    case lz4
    case zstd
}

/// The meaning of record timestamps: `message.timestamp.type`.
package enum TopicTimestampType: String, Hashable, Sendable, CaseIterable {
    case createTime = "CreateTime"
    case logAppendTime = "LogAppendTime"
}

extension SubjectNameStrategy {
    fileprivate init?(_ key: String, if flag: String, _ settings: ConfigSettings) {
        guard settings.boolean(flag) else { return nil }
        self = settings.string(key).flatMap(Self.init) ?? .topicName
    }
}
