import Assembly
import Core
import Metadata
import Serving

/// A consumer group, shared by its members.
final class ConsumingGroup {
    let id: String
    let topics: [String]
    let context: WorkloadContext
    /// Nil unless it is a streams group.
    let application: StreamsApplication?
    private(set) var ledger: GroupLedger
    /// The latest assignment of each running member with the consumer protocol, by machine.
    var assignments: [String: [TopicPartition]] = [:]
    /// For each topic with an acknowledged commit, the partitions that may have been added before the first.
    private var addedBeforeCommit: [String: Set<TopicPartition>] = [:]

    private static let offsetsTopic = "__consumer_offsets"

    init(_ id: String, topics: [String], kind: GroupProtocolKind = .classic, context: WorkloadContext) {
        self.id = id
        self.application = kind == .streams ? StreamsApplication(id, sources: topics) : nil
        self.topics = topics + (self.application.map { [$0.repartitionTopic] } ?? [])
        self.context = context
        self.ledger = GroupLedger(group: id, isIncremental: kind != .classic, hasTasks: kind == .streams)
    }

    /// All partitions that the group reads, in ascending order.
    var partitions: [TopicPartition] {
        self.topics.compactMap { self.context.topic($0) }.flatMap(\.partitions)
            + (self.application?.statefulTasks ?? [])
    }

    var isFullyAssigned: Bool {
        Set(self.assignments.values.joined()).isSuperset(of: self.partitions) && self.application?.isAtRest != false
    }

    /// A member's position after it has read on. In the end it catches up, because the promotion of a mirror waits for that.
    func position(
        after position: Offset, in partition: TopicPartition, catchesUp: Bool, using random: inout SeededRandom
    ) -> Offset {
        let end: Offset = catchesUp ? self.context.watch.memory.highWatermark(of: partition) : 0
        return max(position + Int64.random(in: 1...9, using: &random), end)
    }

    /// Notes that a member sends a commit.
    func commit(_ offset: Offset, of partition: TopicPartition, in generation: Int32) -> GroupLedger.Commit {
        self.ledger.commit(offset, of: partition, in: generation)
    }

    /// Notes that a commit for the topic was acknowledged.
    func committed(to topic: String) {
        if self.addedBeforeCommit[topic] == nil { self.addedBeforeCommit[topic] = self.context.addedPartitions }
    }

    /// Whether the partition was added after the group had offsets for its topic, and each running broker knows that.
    func isOwedStart(of partition: TopicPartition) -> Bool {
        guard self.context.addedPartitions.contains(partition), let earlier = self.addedBeforeCommit[partition.topic],
            !earlier.contains(partition)
        else { return false }
        let brokers: [SimulatedNode] = self.context.cluster.running.filter { $0.shape.isBroker }
        for broker in brokers {
            guard let image = broker.node?.metadata.image, let id = image.topicIDs[partition.topic] else {
                return false
            }
            let growths = PartitionGrowth.all(in: image.configuration(of: PartitionGrowth.resource))
            let index: Int32 = partition.partition.rawValue
            guard growths.contains(where: { $0.topic == id && $0.partitions.contains(index) }) else { return false }
        }
        return !brokers.isEmpty
    }

    /// Whether the coordinator's log has lost records of this group, after which generations and offsets can go back.
    var hasLostState: Bool { self.context.lostBatches.concern(self.id, in: Self.offsetsTopic) }

    /// Updates the ledger with the response to a member, and reports a violation if the response is wrong.
    func note(_ change: (inout GroupLedger) throws(Violation) -> Void) {
        do throws(Violation) {
            try change(&self.ledger)
        } catch {
            if !self.hasLostState { self.context.watch.report(error) }
        }
    }

    /// Whether the group has no coordinator, because too few replicas of `__consumer_offsets` are running.
    /// The same goes for the internal topics of a streams group until they exist.
    var isOutOfService: Bool {
        let missing = (self.application?.internalTopics ?? []).filter {
            self.context.watch.memory.metadata.topic(named: $0) == nil
        }
        return (missing + [Self.offsetsTopic]).contains(where: self.context.isOutOfService)
    }
}

extension WorkloadContext {
    /// Whether a topic is unavailable because too few of its replicas are running, or cannot be created because there
    /// are too few brokers.
    func isOutOfService(_ name: String) -> Bool {
        guard let topic = self.watch.memory.metadata.topic(named: name) else {
            return self.cluster.running.count < self.cluster.nodes.count
        }
        let rest = Convergence(self.cluster, watch: self.watch)
        return topic.partitionIndexes.contains { rest.isShort(TopicPartition(topic: name, partition: $0)) }
    }
}
