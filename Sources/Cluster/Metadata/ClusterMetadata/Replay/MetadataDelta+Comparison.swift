import Core

extension MetadataDelta {
    /// The differences between two images whose intermediate records are unknown, after a snapshot was loaded.
    package init(from old: MetadataImage, to new: MetadataImage) {
        self.init()
        self.compareTopics(old, new)
        self.changedBrokers = Self.differences(old.brokers, new.brokers)
        self.changedControllers = Self.differences(old.controllers, new.controllers)
        self.changedFeatures = Self.differences(old.features, new.features)
        self.changedClientQuotas = Set(new.clientQuotas.changedKeys(from: old.clientQuotas))
        let credentials = new.scramCredentials.changedKeys(from: old.scramCredentials)
        self.changedScramUsers = Set(credentials.map(\.user))
        // A new password cannot be told from a namesake.
        self.deletedScramUsers = Set(credentials.filter { old.scramCredentials[$0] != nil }.map { ExactText($0.user) })
        self.hasChangedAccessControl = old.accessControl != new.accessControl
        self.hasChangedDelegationTokens = old.delegationTokens != new.delegationTokens
        self.hasChangedProducerIDs = old.nextProducerID != new.nextProducerID
        self.changedConfigurations = Set(new.configurations.changedKeys(from: old.configurations))
    }

    private mutating func compareTopics(_ old: MetadataImage, _ new: MetadataImage) {
        var deleted: [TopicID: String] = [:]
        old.topics.forEach { id, topic in
            if new.topics[id] == nil { deleted[id] = topic.name }
        }
        self.deletedTopics = deleted
        var created: Set<TopicID> = []
        var changed: Set<TopicIDPartition> = []
        new.topics.forEach { id, topic in
            let before = old.topics[id]
            if before == nil { created.insert(id) }
            for (index, state) in zip(topic.partitionIndexes, topic.partitions) where before?[index] != state {
                changed.insert(TopicIDPartition(topicID: id, partition: index))
            }
        }
        self.createdTopics = created
        self.changedPartitions = changed
    }

    private static func differences<Key, Value: Equatable>(_ old: [Key: Value], _ new: [Key: Value]) -> Set<Key> {
        var keys = Set(old.keys.filter { new[$0] != old[$0] })
        keys.formUnion(new.keys.filter { new[$0] != old[$0] })
        return keys
    }
}
