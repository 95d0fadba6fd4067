import API
import Core
import Metadata
import Synchronization

/// The topics that a caller may describe, and what they add up to.
struct TopicCounts: Sendable {
    /// Sorted by name.
    let topics: [TopicImage]
    private(set) var partitions = 0
    private(set) var offline = 0
    private(set) var underReplicated = 0
    private(set) var moving = 0
    private(set) var leaders: [NodeID: Int] = [:]
    private(set) var replicas: [NodeID: Int] = [:]

    init(_ topics: [TopicImage]) {
        self.topics = topics.sorted { $0.name < $1.name }
        for topic in topics {
            self.partitions += topic.partitions.count
            self.offline += topic.offlineCount
            self.underReplicated += topic.underReplicatedCount
            for partition in topic.partitions {
                if partition.isReassigning { self.moving += 1 }
                self.leaders[partition.leader, default: 0] += 1
                for replica in partition.replicas { self.replicas[replica, default: 0] += 1 }
            }
        }
    }
}

/// Keeps the counts of the latest callers until topics or ACLs change, so that polling costs the same in any cluster.
final class TopicCountsCache: Sendable {
    private struct State {
        var topics = PersistentDictionary<TopicID, TopicImage>()
        var rules = AccessControlList.Stamp()
        /// The oldest first.
        var entries: [(subject: Authorizer.Subject, counts: TopicCounts)] = []

        /// Cheap, because images share the storage of their unchanged topics.
        func isOf(_ image: MetadataImage) -> Bool {
            self.rules === image.accessControl.stamp && self.topics == image.topics
        }
    }

    private let state = Mutex(State())

    /// The counts of 10,000 topics take 400 KB.
    private static let entriesMax = 32

    func counts(for call: Call) -> TopicCounts {
        let (image, subject) = (call.node.image, call.subject)
        let known = self.state.withLock { $0.isOf(image) ? $0.entries.first { $0.subject == subject }?.counts : nil }
        if let known { return known }
        let counts = TopicCounts(
            image.topics.values.filter { topic in
                call.node.authorizer?.operations(allowedTo: subject, on: .topic, topic.name, in: image.accessControl)
                    .allows(.describe) ?? true
            })
        self.state.withLock { state in
            if !state.isOf(image) { state = State(topics: image.topics, rules: image.accessControl.stamp) }
            state.entries = state.entries.suffix(Self.entriesMax - 1) + [(subject, counts)]
        }
        return counts
    }
}

extension TopicImage {
    var offlineCount: Int { self.partitions.count { !$0.hasLeader } }

    var underReplicatedCount: Int { self.partitions.count(where: \.isUnderReplicated) }

    /// That of the first partition, without the replicas that are leaving it.
    var replicationFactor: Int { self.partitions.first.map { $0.replicas.count - $0.removingReplicas.count } ?? 0 }

    /// The partitions with their names.
    var places: [PartitionPlace] {
        zip(self.partitionIndexes, self.partitions).map {
            PartitionPlace(name: TopicPartition(topic: self.name, partition: $0), state: $1)
        }
    }
}

/// A partition with its name.
struct PartitionPlace: Sendable {
    var name: TopicPartition
    var state: PartitionState
}
