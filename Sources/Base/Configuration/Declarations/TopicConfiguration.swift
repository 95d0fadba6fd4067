/// The configuration of a topic: its own configs and the defaults of the broker.
///
/// The names have the units. As in Kafka, `Int64.max` milliseconds or records mean "never", and -1 bytes or
/// milliseconds of retention mean "no limit". The initial values are the defaults of the configs; see `TopicConfigs`.
package struct TopicConfiguration: Hashable, Sendable {
    /// Only `storage` and the properties that `TopicConfigs` names are set here. `TopicPolicies` sets the others, such as
    /// `isDurable` and the local retention.
    package var log = LogConfiguration()
    package var compressionType = CompressionType.producer
    package var compressionGzipLevel = -1
    package var compressionLz4Level = 9
    package var compressionZstdLevel = 3
    package var durability = TopicDurability.disk
    package var validatesKeys = false
    package var validatesValues = false
    package var keySubjects = SubjectNameStrategy.topicName
    package var valueSubjects = SubjectNameStrategy.topicName
    /// `*` or `partition:broker` entries.
    package var followerThrottledReplicas: [String] = []
    package var leaderThrottledReplicas: [String] = []
    package var localRetentionBytes = Self.totalRetention
    package var localRetentionMs = Self.totalRetention
    /// The maximum size of a batch in bytes, including its header.
    package var maxMessageBytes = 1_048_588
    package var messageTimestampAfterMaxMs: Int64 = 3_600_000
    package var messageTimestampBeforeMaxMs = Int64.max
    package var messageTimestampType = TopicTimestampType.createTime
    package var minInsyncReplicas = 1
    package var remoteLogCopyDisable = false

    /// The local retention that stands for the retention of the whole log.
    package static let totalRetention: Int64 = -2

    /// Kafka's defaults.
    package init() {}
}

/// Where the in-sync replicas have a record when it is acknowledged: `apus.durability`.
package enum TopicDurability: String, CaseIterable, Sendable, TopicConfigChoice {
    case disk
    case memory
}

/// The compression of a topic: `compression.type`.
package enum CompressionType: String, CaseIterable, Sendable, TopicConfigChoice {
    case uncompressed
    case zstd
    case lz4
    case snappy
    case gzip
    /// Keeps the compression of the producer.
    case producer
}

/// The meaning of record timestamps: `message.timestamp.type`.
package enum TopicTimestampType: String, CaseIterable, Sendable, TopicConfigChoice {
    case createTime = "CreateTime"
    case logAppendTime = "LogAppendTime"
}
