import Assembly
import Chaos
import Core
import Messages
import Metadata
import Serving

/// A client that reaches all brokers, and uses each one that takes itself for a leader, whatever its quorum.
final class RecoveryClient {
    private let context: WorkloadContext
    private let client: SimulatedClient
    private let ledger: RecoveryLedger
    private var topicCount = 0

    /// A broker that needs longer may still answer later.
    private static let patience = Interval.milliseconds(500)

    init(_ context: WorkloadContext, ledger: RecoveryLedger) {
        self.context = context
        self.client = context.makeClient("writer")
        self.ledger = ledger
    }

    /// Asks a broker for a topic with a new name.
    func createTopic(at node: SimulatedNode, partitions: Int32, replicas: Int16, isCompacted: Bool) {
        self.topicCount += 1
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = "topic\(self.topicCount)"
        topic.numPartitions = partitions
        topic.replicationFactor = replicas
        var policy = CreateTopicsRequest.CreatableTopicConfig()
        policy.name = "cleanup.policy"
        policy.value = isCompacted ? "compact" : "delete"
        topic.configs = [policy]
        var request = CreateTopicsRequest()
        request.topics = [topic]
        DirectCall(request, from: self.client) { _ in }.send(to: node.id)
        self.context.world.run(for: Self.patience)
    }

    /// Sends a record to each leader, and returns the brokers that have acknowledged one in time.
    @discardableResult
    func write() -> Set<NodeID> {
        var acknowledging: Set<NodeID> = []
        var open = 0
        for node in self.context.cluster.running {
            for name in self.partitions(ledBy: node) {
                let value = self.context.makeValue()
                let time = self.client.machine.clock.wall(at: self.context.world.now)
                let request = ProduceRequest(value, key: "\(value)", padding: 0, to: name, at: time)
                let epoch: LeaderEpoch = node.node?.metadata.image.partition(name)?.leaderEpoch ?? .unknown
                open += 1
                DirectCall(request, newest: ProduceRequest.versionWithNames, from: self.client) {
                    [ledger, id = node.id] in
                    open -= 1
                    guard let answer = $0?.responses.first?.partitionResponses.first, answer.errorCode == .noError
                    else { return }
                    ledger.acknowledged(value, in: name, at: answer.baseOffset, epoch: epoch)
                    acknowledging.insert(id)
                }.send(to: node.id)
            }
        }
        _ = self.context.world.run(atMost: Self.patience) { open == 0 }
        return acknowledging
    }

    private func partitions(ledBy node: SimulatedNode) -> [TopicPartition] {
        guard let image = node.node?.metadata.image else { return [] }
        return image.topicIDs.sortedKeys().compactMap { image.topic(named: $0) }.flatMap { topic in
            topic.partitionIndexes.filter { topic[$0]?.leader == node.id }
                .map { TopicPartition(topic: topic.name, partition: $0) }
        }
    }
}
