import Configuration
import Core
import Metadata

/// The topics that take the default replication factor, and have fewer replicas than the brokers now allow.
struct GrowingTopics: Sendable {
    private(set) var ids: Set<TopicID> = []
    private let properties: Properties

    /// - Parameter properties: the file of this broker. An internal topic does not grow if it names its factor.
    init(properties: Properties) {
        self.properties = properties
    }

    /// Whether a publication makes `follow` look at all topics. Of the others, it needs only those that change `ids`.
    static func concernsAll(_ delta: MetadataDelta) -> Bool {
        delta.changedConfigurations.contains(.defaultBroker) || !delta.changedBrokers.isEmpty
            || !delta.changedControllers.isEmpty
    }

    mutating func follow(_ publication: MetadataPublication) {
        let (image, delta) = (publication.image, publication.delta)
        let changed: Set<TopicID>
        if Self.concernsAll(delta) {
            changed = self.ids.union(image.topics.values.map(\.id))
        } else {
            let configured = delta.changedConfigurations.compactMap {
                $0.kind == .topic ? image.topicIDs[$0.name] : nil
            }
            changed = Set(delta.changedPartitions.map(\.topicID)).union(configured).union(delta.deletedTopics.keys)
        }
        self.ids.subtract(changed)
        self.ids.formUnion(changed.filter { id in image.topic(id: id).map { self.isGrowing($0, in: image) } ?? false })
    }

    private func isGrowing(_ topic: TopicImage, in image: MetadataImage) -> Bool {
        guard image.mayGainReplicas(topic: topic.name), image.isUpgraded else { return false }
        if InternalTopic.isInternal(topic.name),
            DefaultReplication.factorKeys(ofInternal: topic.name).contains(where: { self.properties[$0] != nil })
        {
            return false
        }
        let wanted = image.defaultReplicationFactor(needingObjectStore: image.needsObjectStore(topic: topic.name))
        return wanted > 1 && topic.partitions.contains { $0.replicationFactor < wanted }
    }
}
