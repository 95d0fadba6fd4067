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

    /// `__share_group_state`. Unless its replication factor is set, it has no more replicas than `__consumer_offsets`, so
    /// that the configuration of a small cluster need not change for share groups.
    static func shares(_ settings: ConfigSettings, _ layers: ConfigLayers) -> InternalTopicConfiguration {
        let name = "share.coordinator.state.topic.replication.factor"
        let limit = layers.properties[name] == nil ? settings.integer("offsets.topic.replication.factor") : .max
        let replicas = min(settings.integer(name), limit)
        // Unless one of the two is set, a broker can be restarted without stopping acknowledgements.
        let minimum = "share.coordinator.state.topic.min.isr"
        let isChosen = layers.properties[name] != nil || layers.properties[minimum] != nil
        return InternalTopicConfiguration(
            partitionCount: Int32(clamping: settings.integer("share.coordinator.state.topic.num.partitions")),
            replicationFactor: Int16(clamping: replicas),
            segmentBytes: settings.int("share.coordinator.state.topic.segment.bytes"),
            minInsyncReplicas: min(settings.int(minimum), Int(isChosen ? replicas : max(1, replicas - 1))),
            compressionCodec: Int8(clamping: settings.integer("share.coordinator.state.topic.compression.codec")))
    }
}
