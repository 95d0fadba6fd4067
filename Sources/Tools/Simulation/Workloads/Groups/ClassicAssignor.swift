import Client
import Core
import Messages
import Metadata
import Wire

/// The leader of a classic group of consumers. It deals out each topic's partitions, but withholds those that another
/// member still reports as owned.
struct ClassicAssignor {
    private(set) var assignments: [SyncGroupRequest.SyncGroupRequestAssignment] = []
    /// Of all subscribed topics.
    private(set) var partitionCounts: [String: Int] = [:]

    /// The first version with owned partitions.
    private static let version: Int16 = 1

    init(_ members: [JoinGroupResponse.JoinGroupResponseMember], _ image: MetadataImage) {
        let subscriptions = members.map { Self.subscription(in: $0.metadata) }
        var assigned = [Set<TopicPartition>](repeating: [], count: members.count)
        for topic in Set(subscriptions.flatMap(\.topics)) {
            let subscribers = members.indices.filter { subscriptions[$0].topics.contains(topic) }
            let partitions = image.partitionNames(of: topic)
            self.partitionCounts[topic] = partitions.count
            for (index, partition) in partitions.enumerated() {
                let taker = subscribers[index % subscribers.count]
                let isHeld = members.indices.contains { $0 != taker && subscriptions[$0].owned.contains(partition) }
                if !isHeld { assigned[taker].insert(partition) }
            }
        }
        self.assignments = zip(members, assigned).map { member, partitions in
            var entry = SyncGroupRequest.SyncGroupRequestAssignment()
            entry.memberId = member.memberId
            entry.assignment = Self.assignment(of: partitions)
            return entry
        }
    }

    static func subscription(to topics: [String], owning owned: Set<TopicPartition>) -> ByteSlice {
        var subscription = ConsumerProtocolSubscription()
        subscription.topics = topics
        subscription.ownedPartitions = owned.byTopic.map { name, partitions in
            var entry = ConsumerProtocolSubscription.TopicPartition()
            entry.topic = name
            entry.partitions = partitions
            return entry
        }
        var writer = ByteWriter()
        writer.writeInt16(Self.version)
        subscription.encode(into: &writer, version: Self.version)
        return writer.finish()
    }

    static func partitions(in assignment: ByteSlice) -> Set<TopicPartition> {
        Set(ConsumerProtocolAssignment.partitions(in: assignment) ?? [])
    }

    private static func subscription(in metadata: ByteSlice) -> (topics: [String], owned: [TopicPartition]) {
        var reader = ByteReader(metadata)
        do throws(DecodeError) {
            let version = try reader.readInt16()
            let subscription = try ConsumerProtocolSubscription(from: &reader, version: version)
            let owned = subscription.ownedPartitions.flatMap { entry in
                entry.partitions.map { TopicPartition(topic: entry.topic, partition: $0) }
            }
            return (subscription.topics, owned)
        } catch {
            preconditionFailure("the coordinator has changed the subscription of a member: \(error)")
        }
    }

    private static func assignment(of partitions: Set<TopicPartition>) -> ByteSlice {
        var assignment = ConsumerProtocolAssignment()
        assignment.assignedPartitions = partitions.byTopic.map { name, partitions in
            var entry = ConsumerProtocolAssignment.TopicPartition()
            entry.topic = name
            entry.partitions = partitions
            return entry
        }
        var writer = ByteWriter()
        writer.writeInt16(Self.version)
        assignment.encode(into: &writer, version: Self.version)
        return writer.finish()
    }
}

extension Set<TopicPartition> {
    /// In ascending order.
    var byTopic: [(name: String, partitions: [PartitionIndex])] {
        Dictionary(grouping: self.sorted(), by: \.topic).sorted { $0.key < $1.key }.map { ($0, $1.map(\.partition)) }
    }
}

extension MetadataImage {
    func partitionNames(of topic: String) -> [TopicPartition] {
        self.topic(named: topic)?.partitionIndexes.map { TopicPartition(topic: topic, partition: $0) } ?? []
    }
}
