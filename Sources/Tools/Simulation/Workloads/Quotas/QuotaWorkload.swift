import Core
import Messages

/// An operator who sets the byte rates of a client id, and a client with that id that tries to exceed them on every broker.
package final class QuotaWorkload: Workload {
    package let name = "quotas"
    private let context: WorkloadContext
    private let making: TopicMaking
    private let warden: SimulatedClient
    private let clientID: String
    private let greedy: [GreedyClient]
    private var random: SeededRandom
    private var isWinding = false

    package init(_ context: WorkloadContext) {
        let brokers = context.cluster.shape.brokers.map(\.id)
        let topic = WorkloadTopic(
            name: "metered", partitionCount: 1, replicationFactor: Int16(min(3, brokers.count)),
            discipline: .idempotent)
        let client = context.makeClient("greedy")
        self.context = context
        self.warden = context.makeClient("quota-operator")
        self.making = TopicMaking(self.warden, topics: [topic])
        self.clientID = client.machine.name
        self.greedy = brokers.flatMap { broker in
            GreedyClient.Direction.allCases.map { GreedyClient(client, $0, of: topic.partitions[0], at: broker) }
        }
        self.random = context.random("quotas")
    }

    package func begin() {
        self.making.begin()
        self.setQuotas()
        for client in self.greedy { client.begin() }
    }

    package func windDown() {
        self.isWinding = true
        for client in self.greedy { client.end() }
    }

    package var isQuiet: Bool { self.isWinding }

    /// Whether brokers have throttled both the producer and the consumer.
    package var isThrottled: Bool {
        Set(self.greedy.filter { $0.throttledCount > 0 }.map(\.direction)).count
            == GreedyClient.Direction.allCases.count
    }

    /// Retries until the quotas are acknowledged.
    private func setQuotas() {
        guard !self.isWinding, let broker = self.context.cluster.shape.brokers.randomElement(using: &self.random) else {
            return
        }
        let request = AlterClientQuotasRequest(
            GreedyClient.Direction.allCases.map(\.rawValue), to: GreedyClient.rate, of: "client-id", self.clientID)
        let call = DirectCall(request, from: self.warden) { [weak self] response in
            guard response?.entries.first?.errorCode != .noError else { return }
            self?.context.world.schedule(after: .milliseconds(200), .client, label: "quotas are set again") {
                [weak self] in self?.setQuotas()
            }
        }
        call.send(to: broker.id)
    }
}
