import Client
import Core
import System

/// The only member of a group. To change its topics, it leaves the group and joins it as a new process.
final class MovingConsumer: GroupConsumerHandler, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let client: SimulatedClient
    private let group: String
    private var member: GroupConsumer?
    /// Empty without a process.
    private var topics: [String] = []
    private var isAssigned = false
    private var isLeaving = false

    init(_ client: SimulatedClient, group: String) {
        self.client = client
        self.group = group
    }

    /// Takes a step towards reading just these topics, and returns whether it does. Must not be called on its loop.
    func move(to topics: [String]) -> Bool {
        if self.topics == topics, !self.isLeaving { return topics.isEmpty || self.isAssigned }
        if self.topics.isEmpty { self.join(topics) } else { self.leave() }
        return false
    }

    func leave() {
        guard !self.topics.isEmpty, !exchange(&self.isLeaving, with: true) else { return }
        self.client.run { self.member?.leave() }
    }

    private func join(_ topics: [String]) {
        self.topics = topics
        self.isAssigned = false
        self.client.restart()
        self.client.run {
            var configuration = GroupConsumerConfiguration(group: self.group, topics: topics)
            configuration.sessionTimeout = .seconds(6)
            configuration.rebalanceTimeout = .seconds(2)
            configuration.heartbeatInterval = .seconds(1)
            configuration.commitInterval = .milliseconds(100)
            self.member = GroupConsumer(
                configuration, coordination: self.client.makeCluster(), fetching: self.client.makeCluster(),
                handler: self)
            self.member?.start()
        }
    }

    func consume(_ batch: FetchedBatch) -> Offset { batch.nextOffset }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {}

    func noticed(_ event: GroupConsumerEvent) {
        switch event {
        case .assigned(let partitions, _): self.isAssigned = partitions.count == self.topics.count
        case .released: self.isAssigned = false
        case .committed: break
        case .ended:
            self.topics = []
            self.isLeaving = false
        }
    }
}
