package import Core
import Metadata
package import Replicas

/// The result of a lookup: the replica, or the error code.
package enum ReplicaLookup {
    case here(Partition)
    case missing(ErrorCode)
}

/// The replicas of this broker, as requests name them.
package struct LocalReplicas: Sendable {
    package let replicas: ReplicaRegistry
    private let metadata: PublishedMetadata

    package init(replicas: ReplicaRegistry, metadata: PublishedMetadata) {
        self.replicas = replicas
        self.metadata = metadata
    }

    /// Finds the replica of a partition by topic name.
    package func replica(_ name: TopicPartition) -> ReplicaLookup {
        if let partition = self.replicas[name] { return .here(partition) }
        let isKnown = self.metadata.current.image.partition(name) != nil
        return .missing(isKnown ? .notLeaderOrFollower : .unknownTopicOrPartition)
    }

    /// Finds the replica of a partition by topic id.
    package func replica(_ id: TopicIDPartition) -> ReplicaLookup {
        if let partition = self.replicas[id] { return .here(partition) }
        guard let topic = self.metadata.current.image.topic(id: id.topicID) else { return .missing(.unknownTopicID) }
        return .missing(topic[id.partition] == nil ? .unknownTopicOrPartition : .notLeaderOrFollower)
    }
}
