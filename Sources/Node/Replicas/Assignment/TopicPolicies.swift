package import Configuration
import Core
import Log
package import Metadata
import Replication
import Synchronization
import Wire

/// Resolves topic configurations on this broker: the values in the metadata, or else those of the broker.
final class TopicPolicies: Sendable {
    let configuration: BrokerConfiguration
    private let producerTally: ProducerTally
    /// The last result, with all that it came from. The partitions of a topic are usually opened one after the other, and many
    /// topics have the same configs.
    let last = Mutex<(inputs: Inputs, policy: TopicPolicy)?>(nil)
    private let defaultRetention = Mutex<TopicRetention?>(nil)

    struct Inputs: Equatable {
        /// Those of the topic, of this broker and of all brokers.
        let configs: [[String: String]]
        let writers: TopicWriters
        let isTurning: Bool
        let isUpgraded: Bool
        let isInternal: Bool
        let defaultRetention: TopicRetention?
        let binEntry: BinEntry?
        let undeletedEpoch: LeaderEpoch?
    }

    init(configuration: BrokerConfiguration, producerTally: ProducerTally) {
        self.configuration = configuration
        self.producerTally = producerTally
    }

    /// Call it before `policy` whenever the brokers or their configs have changed. Returns whether policies change with them.
    func brokersChanged(_ image: MetadataImage) -> Bool {
        let retention = image.defaultRetention
        return self.defaultRetention.withLock { exchange(&$0, with: retention) } != retention
    }

    func policy(of topic: String, _ image: MetadataImage) -> TopicPolicy {
        var configs = [.topic(topic), .broker(self.configuration.nodeID), .defaultBroker].map(image.configuration(of:))
        // Each mirror topic has another value here, but its policy depends only on `writers` and `isTurning`.
        configs[0][MirrorTopic.key] = nil
        let id = image.topicIDs[topic]
        let inputs = Inputs(
            configs: configs, writers: image.writers(ofTopic: topic),
            isTurning: image.mirrorTopic(named: topic)?.isTurning == true,
            isUpgraded: image.isUpgraded, isInternal: InternalTopic.isInternal(topic),
            defaultRetention: self.defaultRetention.withLock { $0 },
            binEntry: id.flatMap { image.bin[$0] }, undeletedEpoch: id.flatMap { image.undeletedEpoch(of: $0) })
        if let last = self.last.withLock({ $0 }), last.inputs == inputs { return last.policy }
        let policy = self.resolve(topic, image, inputs)
        self.last.withLock { $0 = (inputs, policy) }
        return policy
    }

    private func resolve(_ topic: String, _ image: MetadataImage, _ inputs: Inputs) -> TopicPolicy {
        let layers = self.layers(image)
        let overrides = image.configuration(of: .topic(topic))
        var values = TopicConfiguration(layers: layers, overrides: overrides)
        if let longest = inputs.defaultRetention { values.extend(to: longest.overridden(by: overrides)) }
        // An object store or a compaction cannot give records back, so there the former retention holds while the entry does.
        let keepsSegments = values.log.storage == .local && !values.log.cleanupPolicy.contains(.compact)
        if !keepsSegments, inputs.binEntry?.isRestored == false, var former = inputs.binEntry?.retention {
            former.compacts = true
            values.extend(to: former)
        }
        var log = Self.log(values)
        if values.log.storage == .local, let entry = inputs.binEntry {
            if entry.isRestored { log.restoredBinID = entry.offset } else if keepsSegments { log.binID = entry.offset }
        }
        let isAlwaysDurable = inputs.isInternal && !self.configuration.settings.boolean("apus.data.temporary")
        // The log of a cloud partition is only a cache.
        log.isDurable = (values.durability == .disk || isAlwaysDurable) && log.storage != .cloud
        // An earlier release could not replay the journal.
        log.mayJournal = inputs.isUpgraded
        // A mirror deletes what its source has deleted, and nothing else.
        if inputs.writers != .clients { (log.retentionBytes, log.retentionMilliseconds) = (-1, -1) }
        let dynamic = DynamicBrokerConfiguration(layers)
        log.producerIDExpirationMilliseconds = dynamic.producerExpiration.milliseconds
        var limits = ProducerLimits()
        limits.perPartition = dynamic.producersPerPartitionMax
        limits.perBroker = dynamic.producersPerBrokerMax
        limits.tally = self.producerTally
        var rules = Self.rules(values)
        if log.storage != .local {
            limits.perPartition = min(limits.perPartition, ObjectLimits.producerCountMax)
            rules.messageBytesMax = min(rules.messageBytesMax, ObjectLimits.partBytesMax)
        }
        let broker = self.configuration.nodeID
        let table = TableConfig(overrides)
        let hold: Interval = table.hold ?? Interval(nanoseconds: Int64.max)
        return TopicPolicy(
            log: log,
            replica: ReplicaPolicy(
                lagTimeMax: self.configuration.replication.lagTimeMax,
                minInSyncReplicas: max(1, values.minInsyncReplicas)),
            validation: BatchValidator(rules: rules),
            verifiesTransactions: self.verifiesTransactions(image),
            throttledAsLeader: ThrottledPartitions(values.leaderThrottledReplicas, broker: broker),
            throttledAsFollower: ThrottledPartitions(values.followerThrottledReplicas, broker: broker),
            producerLimits: limits, writers: inputs.writers, isTurning: inputs.isTurning,
            tableHoldMax: table.isOn && hold > Interval.zero ? hold : nil,
            retentionMilliseconds: values.log.retentionMilliseconds,
            undeletedEpoch: inputs.undeletedEpoch, keepsDeadLetters: self.keepsDeadLetters(overrides))
    }

    private func keepsDeadLetters(_ overrides: [String: String]) -> Bool {
        let hasRetention = overrides["retention.ms"] != nil || overrides["retention.bytes"] != nil
        return DeadLetterConfigKey.takesLetters(overrides) && !hasRetention
            && self.configuration.settings.interval("apus.share.hold.ms") > Interval.zero
    }

    private func verifiesTransactions(_ image: MetadataImage) -> Bool {
        let key = "transaction.partition.verification.enable"
        let value = image.dynamicValue(broker: self.configuration.nodeID, key: key)
        return value.map { $0.lowercased() == "true" } ?? self.configuration.settings.boolean(key)
    }

    /// The static broker configuration and its dynamic changes.
    func layers(_ image: MetadataImage) -> ConfigLayers {
        var layers = self.configuration.layers
        layers.dynamicDefault = image.configuration(of: .defaultBroker)
        layers.dynamicBroker = image.configuration(of: .broker(self.configuration.nodeID))
        return layers
    }

    private static func log(_ values: TopicConfiguration) -> LogConfiguration {
        var log = values.log
        if values.log.cleanupPolicy.contains(.compact) {
            // The active segment is not compacted, so it must be rolled before a record exceeds
            // `max.compaction.lag.ms`.
            log.segmentMilliseconds = min(log.segmentMilliseconds, values.log.compactionLagMaxMilliseconds)
        }
        Self.setStorage(of: &log, values)
        return log
    }

    /// How long the disk caches the records of a cloud topic by default.
    private static let cloudCacheMilliseconds: Int64 = 3_600_000

    private static func setStorage(of log: inout LogConfiguration, _ values: TopicConfiguration) {
        var (bytes, milliseconds) = (values.log.retentionBytes, values.log.retentionMilliseconds)
        switch values.log.storage {
        case .local:
            // The local retention says what is given up when tiering is switched off.
            break
        case .tiered:
            log.isUploadDisabled = values.remoteLogCopyDisable
        case .cloud:
            bytes = min(bytes < 0 ? .max : bytes, Int64(values.log.segmentBytes))
            milliseconds = min(milliseconds < 0 ? .max : milliseconds, Self.cloudCacheMilliseconds)
        }
        let total = TopicConfiguration.totalRetention
        log.localRetentionBytes = values.localRetentionBytes == total ? bytes : values.localRetentionBytes
        log.localRetentionMilliseconds = values.localRetentionMs == total ? milliseconds : values.localRetentionMs
    }

    private static func rules(_ values: TopicConfiguration) -> TopicRecordRules {
        var rules = TopicRecordRules()
        rules.messageBytesMax = values.maxMessageBytes
        rules.isCompacted = values.log.cleanupPolicy.contains(.compact)
        rules.timestampType = Self.timestampType(values)
        rules.timestampBeforeMaxMs = values.messageTimestampBeforeMaxMs
        rules.timestampAfterMaxMs = values.messageTimestampAfterMaxMs
        rules.compression = Self.compression(values)
        if values.validatesKeys || values.validatesValues {
            rules.schemas = SchemaRules(
                key: values.validatesKeys ? Self.strategy(values.keySubjects) : nil,
                value: values.validatesValues ? Self.strategy(values.valueSubjects) : nil)
        }
        return rules
    }

    private static func strategy(_ configured: SubjectNameStrategy) -> SchemaRules.Strategy {
        switch configured {
        case .topicName: .topicName
        case .recordName: .recordName
        case .topicRecordName: .topicRecordName
        }
    }

    private static func timestampType(_ values: TopicConfiguration) -> TimestampType {
        switch values.messageTimestampType {
        case .createTime: .createTime
        case .logAppendTime: .logAppendTime
        }
    }

    private static func compression(_ values: TopicConfiguration) -> Wire.TopicCompression {
        switch values.compressionType {
        case .producer: .producer
        case .uncompressed: .fixed(CompressionSetting(.none))
        case .gzip: .fixed(CompressionSetting(.gzip, level: Int32(clamping: values.compressionGzipLevel)))
        case .snappy: .fixed(CompressionSetting(.snappy))
        case .lz4: .fixed(CompressionSetting(.lz4, level: Int32(clamping: values.compressionLz4Level)))
        case .zstd: .fixed(CompressionSetting(.zstd, level: Int32(clamping: values.compressionZstdLevel)))
        }
    }
}

extension TopicRetention {
    package init(_ values: TopicConfiguration) {
        self.init(
            milliseconds: values.log.retentionMilliseconds, bytes: values.log.retentionBytes,
            deletes: values.log.cleanupPolicy.contains(.delete), compacts: values.log.cleanupPolicy.contains(.compact))
    }
}

extension TopicConfiguration {
    fileprivate mutating func extend(to other: TopicRetention) {
        let longest = TopicRetention(self).extended(to: other)
        self.log.retentionMilliseconds = longest.milliseconds
        self.log.retentionBytes = longest.bytes
        if !longest.deletes { self.log.cleanupPolicy.remove(.delete) }
        if !longest.compacts { self.log.cleanupPolicy.remove(.compact) }
    }
}
