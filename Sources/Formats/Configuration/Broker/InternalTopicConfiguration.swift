/// The configuration of an internal topic.
package struct InternalTopicConfiguration: Hashable, Sendable {
    package var partitionCount: Int32
    package var replicationFactor: Int16
    package var segmentBytes: Int
    /// Nil uses the default of the cluster.
    package var minInsyncReplicas: Int?
    /// The id of the codec with which the coordinator compresses its batches; 0 for none.
    package var compressionCodec: Int8 = 0

    /// `__consumer_offsets`.
    static func offsets(_ settings: ConfigSettings) -> InternalTopicConfiguration {
        InternalTopicConfiguration(
            partitionCount: Int32(clamping: settings.integer("offsets.topic.num.partitions")),
            replicationFactor: Int16(clamping: settings.integer("offsets.topic.replication.factor")),
            segmentBytes: settings.int("offsets.topic.segment.bytes"), minInsyncReplicas: nil,
            compressionCodec: Int8(clamping: settings.integer("offsets.topic.compression.codec")))
    }

    /// `__transaction_state`.
    static func transactions(_ settings: ConfigSettings) -> InternalTopicConfiguration {
        InternalTopicConfiguration(
            partitionCount: Int32(clamping: settings.integer("transaction.state.log.num.partitions")),
            replicationFactor: Int16(clamping: settings.integer("transaction.state.log.replication.factor")),
            segmentBytes: settings.int("transaction.state.log.segment.bytes"),
            minInsyncReplicas: settings.int("transaction.state.log.min.isr"))
    }
}
