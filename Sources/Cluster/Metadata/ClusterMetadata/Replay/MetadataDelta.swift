package import Core
import Messages

/// The keys of everything that changed between two published images. The images have the values.
///
/// Brokers process only what is listed here, whatever the size of the cluster is. A delta may contain unchanged keys,
/// but it contains all changed ones.
package struct MetadataDelta: Equatable, Sendable {
    /// Topics that only the new image has.
    package internal(set) var createdTopics: Set<TopicID> = []
    /// Topics that only the old image has, with their names.
    package internal(set) var deletedTopics: [TopicID: String] = [:]
    /// Topics that neither image has, because the records between them have created and deleted them.
    package internal(set) var transientTopics: Set<TopicID> = []
    /// New or changed partitions, including those of new topics.
    package internal(set) var changedPartitions: Set<TopicIDPartition> = []
    package internal(set) var changedConfigurations: Set<ConfigResource> = []
    /// Brokers that were registered, changed or unregistered.
    package internal(set) var changedBrokers: Set<NodeID> = []
    package internal(set) var changedControllers: Set<NodeID> = []
    package internal(set) var changedFeatures: Set<String> = []
    package internal(set) var changedClientQuotas: Set<ClientQuotaEntity> = []
    package internal(set) var changedScramUsers: Set<String> = []
    /// Users that have lost their last credential, even if the new image has a namesake.
    package internal(set) var deletedScramUsers: Set<ExactText> = []
    package internal(set) var hasChangedAccessControl = false
    package internal(set) var hasChangedDelegationTokens = false
    package internal(set) var hasChangedProducerIDs = false

    /// No change.
    package init() {}

    package var isEmpty: Bool { self == MetadataDelta() }

    /// Whether the configs of a broker or their defaults have changed. Negative ids hold other state, such as roles and mirrors.
    package var hasChangedBrokerConfigurations: Bool {
        self.changedConfigurations.contains { $0.kind == .broker && !$0.name.hasPrefix("-") }
    }

    /// Adds the changes that `record` will make.
    ///
    /// - Parameter image: the image before the record.
    mutating func note(_ record: MetadataRecord, before image: MetadataImage) {
        switch record {
        case .registerBroker(let record): self.changedBrokers.insert(record.brokerId)
        case .unregisterBroker(let record): self.changedBrokers.insert(record.brokerId)
        case .brokerRegistrationChange(let record): self.changedBrokers.insert(record.brokerId)
        case .fenceBroker(let record): self.changedBrokers.insert(record.id)
        case .unfenceBroker(let record): self.changedBrokers.insert(record.id)
        case .registerController(let record): self.changedControllers.insert(record.controllerId)
        case .unregisterController(let record): self.changedControllers.insert(record.controllerId)
        case .topic(let record): self.createdTopics.insert(record.topicId)
        case .partition(let record):
            self.changedPartitions.insert(.init(topicID: record.topicId, partition: record.partitionId))
        case .partitionChange(let record):
            self.changedPartitions.insert(.init(topicID: record.topicId, partition: record.partitionId))
        case .removeTopic(let record): self.noteRemoval(of: record.topicId, before: image)
        case .clearElr(let record): self.noteClearedELR(of: record.topicName, before: image)
        case .config(let record):
            let kind = ConfigResource.Kind(rawValue: record.resourceType)
            let resource = ConfigResource(kind: kind, name: record.resourceName)
            self.changedConfigurations.insert(resource)
            if resource == RoleMember.resource { self.hasChangedAccessControl = true }
        case .featureLevel(let record): self.changedFeatures.insert(record.name)
        case .producerIds: self.hasChangedProducerIDs = true
        case .clientQuota(let record):
            let parts = record.entity.map { ClientQuotaEntity.Part(type: $0.entityType, name: $0.entityName) }
            self.changedClientQuotas.insert(ClientQuotaEntity(parts))
        case .userScramCredential(let record): self.changedScramUsers.insert(record.name)
        case .removeUserScramCredential(let record):
            self.changedScramUsers.insert(record.name)
            if image.scramMechanisms(of: record.name) == [record.mechanism] {
                self.deletedScramUsers.insert(ExactText(record.name))
            }
        case .accessControlEntry, .removeAccessControlEntry: self.hasChangedAccessControl = true
        case .delegationToken, .removeDelegationToken: self.hasChangedDelegationTokens = true
        case .noOp, .zkMigrationState, .beginTransaction, .endTransaction, .abortTransaction: break
        }
    }

    private mutating func noteRemoval(of id: TopicID, before image: MetadataImage) {
        guard let topic = image.topics[id] else { return }
        for partition in topic.partitionIndexes {
            self.changedPartitions.remove(TopicIDPartition(topicID: id, partition: partition))
        }
        // The configs are deleted with the topic. A new topic with the same name may have others in the same delta.
        self.changedConfigurations.insert(.topic(topic.name))
        if self.createdTopics.remove(id) == nil {
            self.deletedTopics[id] = topic.name
        } else {
            self.transientTopics.insert(id)
        }
    }

    private mutating func noteClearedELR(of name: String, before image: MetadataImage) {
        let cleared = name.isEmpty ? image.topics.sortedKeys() : image.topicIDs[name].map { [$0] } ?? []
        for id in cleared {
            guard let topic = image.topics[id] else { continue }
            for (index, state) in zip(topic.partitionIndexes, topic.partitions) where state.hasEligibleLeaderState {
                self.changedPartitions.insert(TopicIDPartition(topicID: id, partition: index))
            }
        }
    }
}
