package import Core

/// The metadata of a cluster at one offset of the metadata log. Immutable after it was published.
///
/// Copying is cheap. Only `apply(_:at:epoch:)` changes an image, on brokers and on the controller. Everything that
/// clients can create shares most of its storage with earlier copies, so an image can be published after each batch
/// whatever its size is.
package struct MetadataImage: Equatable, Sendable {
    /// The offset of the last applied record; -1 if there is none.
    package internal(set) var lastOffset: Offset = -1
    /// The leader epoch of the last record applied.
    package internal(set) var lastEpoch: LeaderEpoch = 0
    /// The finalized features by name, including `metadata.version`. Features with level 0 are omitted.
    package internal(set) var features: [String: Int16] = [:]
    package internal(set) var brokers: [NodeID: BrokerRegistration] = [:]
    package internal(set) var controllers: [NodeID: ControllerRegistration] = [:]
    package internal(set) var topics = PersistentDictionary<TopicID, TopicImage>()
    package internal(set) var topicIDs = PersistentDictionary<String, TopicID>()
    /// The dynamic configs by resource. Resources without configs are omitted.
    package internal(set) var configurations = PersistentDictionary<ConfigResource, [String: String]>()
    package internal(set) var clientQuotas = ClientQuotas()
    package internal(set) var scramCredentials = PersistentDictionary<ScramCredential.Key, ScramCredential>()
    package internal(set) var accessControl = AccessControlList()
    package internal(set) var delegationTokens = PersistentDictionary<String, DelegationToken>()
    /// The first producer id that was not allocated; nil if none was allocated.
    package internal(set) var nextProducerID: ProducerID?

    // The following parts are decoded from `configurations`, which keeps their texts for snapshots.

    package internal(set) var lossReports = LossReportStore()
    package internal(set) var quorumLineage = QuorumLineage()
    /// The latest term; nil before the first.
    package internal(set) var term: QuorumTerm?
    package internal(set) var registryMark: RegistryMark?
    package internal(set) var bin = PersistentDictionary<TopicID, BinEntry>()
    /// When the deleted topics in `bin` entered it, by name. Contains no empty values.
    var deletionTimes = PersistentDictionary<String, [TopicID: Timestamp]>()
    /// By `MirrorLink.key`.
    var decodedMirrorLinks: [String: Decoded<MirrorLink>] = [:]
    var decodedMirrorTopics = PersistentDictionary<ConfigResource, Decoded<MirrorTopic>>()

    /// The image of an empty log.
    package init() {}
}

extension MetadataImage {
    /// The finalized `metadata.version`; nil before the bootstrap records.
    package var metadataVersion: MetadataVersion? {
        self.features[MetadataVersion.featureName].map { MetadataVersion(rawValue: $0) }
    }

    /// Whether eligible leader replicas are enabled (KIP-966).
    package var isELREnabled: Bool {
        (self.features[FeatureName.eligibleLeaderReplicas] ?? 0) > 0
    }

    /// Whether `share.version` enables share groups (KIP-932). Otherwise their APIs return UNSUPPORTED_VERSION.
    package var hasShareGroups: Bool { (self.features[FeatureName.share] ?? 0) > 0 }

    /// Whether `streams.version` enables streams groups (KIP-1071). Otherwise their APIs return UNSUPPORTED_VERSION.
    package var hasStreamsGroups: Bool { (self.features[FeatureName.streams] ?? 0) > 0 }

    package func topic(named name: String) -> TopicImage? {
        self.topicIDs[name].flatMap { self.topics[$0] }.flatMap { ExactText($0.name) == ExactText(name) ? $0 : nil }
    }

    package func topic(id: TopicID) -> TopicImage? {
        self.topics[id]
    }

    package func partition(_ partition: TopicIDPartition) -> PartitionState? {
        self.topics[partition.topicID]?[partition.partition]
    }

    package func partition(_ partition: TopicPartition) -> PartitionState? {
        self.topic(named: partition.topic)?[partition.partition]
    }

    /// The dynamic configs of a resource, without defaults and inherited values.
    package func configuration(of resource: ConfigResource) -> [String: String] {
        self.configurations[resource] ?? [:]
    }

    /// The config of a topic, or the dynamic default of all brokers; nil if neither is set.
    package func dynamicValue(topic: String, key: String) -> String? {
        self.configurations[.topic(topic)]?[key] ?? self.configurations[.defaultBroker]?[key]
    }

    /// The dynamic config of a broker, or the dynamic default of all brokers; nil if neither is set.
    package func dynamicValue(broker: NodeID, key: String) -> String? {
        self.configurations[.broker(broker)]?[key] ?? self.configurations[.defaultBroker]?[key]
    }

    /// The ids of all registered brokers, ascending.
    package var brokerIDs: [NodeID] { self.brokers.keys.sorted() }

    /// Whether the broker is registered and can lead partitions and join an ISR.
    package func isActive(_ broker: NodeID) -> Bool {
        self.brokers[broker]?.isActive ?? false
    }
}
