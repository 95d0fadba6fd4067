import Client
import Core
import Synchronization
import System

/// Keeps a consumer instance in its group between requests. It reads no records. Thread-safe.
final class InstanceMember: GroupConsumerHandler {
    struct Standing: Sendable {
        /// It changes with each assignment, and when one ends.
        var number = 0
        var partitions: [TopicPartition] = []
        /// Nil until the first assignment.
        var identity: GroupMemberIdentity?
        /// Why the member has ended, if it has not left.
        var failure: ClientError?
    }

    private struct State {
        var standing = Standing()
        /// Nil when the member has ended.
        var consumer: GroupConsumer?
        var whenEnded: [@Sendable () -> Void] = []
        /// The topics that the consumed offsets of this assignment belong to.
        var consumedTopics: [TopicPartition: TopicID] = [:]
    }

    let topics: [String]
    private let cluster: ClusterClient
    private let topicID: @Sendable (String) -> TopicID?
    private let state = Mutex(State())

    /// A group leader assigns on the loop that all accounts share, also for members that are not on this broker.
    private static let groupSubscriptionBytesMax = 4 << 20
    /// A group leader asks for all topics in one Metadata request, which it repeats until a response arrives in time.
    private static let groupTopicsMax = 10_000

    /// Joins the group. `leave` must follow.
    ///
    /// - Parameters:
    ///   - cluster: acts as the owner of the instance. The member closes it.
    ///   - topicID: returns the id that a topic has now.
    init(
        of group: String, topics: [String], _ cluster: ClusterClient, topicID: @escaping @Sendable (String) -> TopicID?
    ) {
        self.topicID = topicID
        self.topics = topics
        self.cluster = cluster
        var configuration = GroupConsumerConfiguration(group: group, topics: topics)
        configuration.groupSubscriptionBytesMax = Self.groupSubscriptionBytesMax
        configuration.groupTopicsMax = Self.groupTopicsMax
        let consumer = GroupConsumer(configuration, coordination: cluster, fetching: nil, handler: self)
        self.state.withLock { $0.consumer = consumer }
        cluster.loop.execute { consumer.start() }
    }

    var standing: Standing { self.state.withLock { $0.standing } }

    /// Lets the member commit these positions, unless their assignment has ended.
    func consumed(_ positions: [TopicPartition: InstancePositions.Position], inAssignment number: Int) {
        self.cluster.loop.execute {
            let consumer = self.state.withLock { $0.standing.number == number ? $0.consumer : nil }
            guard let consumer else { return }
            for (partition, position) in positions {
                let former = self.state.withLock { $0.consumedTopics.updateValue(position.topic, forKey: partition) }
                if let former, former != position.topic { consumer.forgetOffsets(of: partition) }
                consumer.consumed(partition, upTo: position.offset)
            }
        }
    }

    func isDeleted(_ partition: TopicPartition) -> Bool {
        self.state.withLock { $0.consumedTopics[partition] } != self.topicID(partition.topic)
    }

    /// Commits what was consumed, and leaves the group. `completion` is dropped if the node stops first.
    func leave(completion: @escaping @Sendable () -> Void) {
        self.cluster.loop.execute {
            guard let consumer = self.state.withLock({ $0.consumer }) else { return completion() }
            // The consumer's reference to its handler is weak.
            self.state.withLock { $0.whenEnded.append { withExtendedLifetime(self, completion) } }
            consumer.leave()
        }
    }

    func noticed(_ event: GroupConsumerEvent) {
        let completions = self.state.withLock { state -> [@Sendable () -> Void] in
            switch event {
            case .committed: return []
            case .released: state.standing.partitions = []
            case .assigned(let partitions, _):
                state.standing.partitions = partitions
                state.standing.identity = state.consumer?.identity
                state.consumedTopics = [:]
            case .ended(let failure):
                state.standing.partitions = []
                state.standing.failure = failure
                state.consumer = nil
                self.cluster.close()
            }
            state.standing.number += 1
            return state.consumer == nil ? exchange(&state.whenEnded, with: []) : []
        }
        for completion in completions { completion() }
    }

    func consume(_ batch: FetchedBatch) -> Offset {
        preconditionFailure("a member without a fetching client gets no batch")
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {}
}
