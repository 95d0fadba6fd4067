import Configuration
package import Core
import Metadata
import Replication

/// Producers and consumers that want more than the ceiling of a cluster `withCeilings`, and whose load moves between brokers.
///
/// While faults last, no broker may serve more than the ceiling, and no ledger may be above the truth. The workload is quiet
/// when the clients have been near the ceiling again, and the ledger of each running broker has what they got from it.
package final class ThroughputWorkload: Workload {
    package let name = "throughput"
    private let context: WorkloadContext
    private let topic: WorkloadTopic
    private let making: TopicMaking
    private let clients: [BusyClient]
    /// Nil if the cluster does not meter.
    private let check: LedgerCheck?
    private var random: SeededRandom
    private var isMoving = true
    private var windingSince: Instant?
    private var rates: CeilingCheck
    /// What each process must have counted.
    private var served: [BusyClient.Process: Usage] = [:]
    /// The directions that have not been near the ceiling since the end of the faults.
    private var unsteady = Set(Direction.allCases)

    static let topicName = "billed"

    package convenience init(_ context: WorkloadContext) {
        self.init(context, replicationFactor: min(3, context.cluster.shape.brokers.count))
    }

    package init(_ context: WorkloadContext, replicationFactor: Int) {
        let client = context.makeClient("busy")
        self.context = context
        self.topic = WorkloadTopic(
            name: Self.topicName, partitionCount: Int32(min(3, context.cluster.shape.brokers.count)),
            replicationFactor: Int16(replicationFactor), discipline: .idempotent)
        self.making = TopicMaking(client, topics: [self.topic])
        self.clients = self.topic.partitions.flatMap { partition in
            Direction.allCases.map { BusyClient(client, $0, of: partition) }
        }
        self.check = context.cluster.shape.inspects ? LedgerCheck(context, topic: self.topic.name) : nil
        self.rates = CeilingCheck(context)
        self.random = context.random("throughput")
    }

    package func begin() {
        if let check = self.check {
            check.bytesOutMax = { [weak self] in self?.bytesOutMax ?? .max }
            self.context.watch.add(check)
        }
        self.making.begin()
        for client in self.clients { client.begin { [weak self] in self?.take($0) } }
        self.moveLater()
    }

    package func windDown() {
        self.isMoving = false
        self.windingSince = self.context.world.now
        if !self.clients.contains(where: \.isBusy) { self.unsteady = [] }
    }

    package var isQuiet: Bool { self.unsteady.isEmpty && self.isSettled && self.unbilled == nil }

    package var unfinished: String {
        if let direction = Direction.allCases.first(where: self.unsteady.contains) {
            return "clients \(direction) \(self.rates.percent(direction)) % of the ceiling"
        }
        return self.unbilled ?? "a batch for \(self.topic.name) is not acknowledged"
    }

    // MARK: - For scenarios

    package var partitions: [TopicPartition] { self.topic.partitions }

    /// From now on, only the partitions that these brokers lead now have busy clients.
    package func load(_ brokers: NodeID...) {
        let metadata = self.context.watch.memory.metadata
        self.isMoving = false
        for client in self.clients {
            client.isBusy = metadata.partition(client.partition).map { brokers.contains($0.leader) } ?? false
        }
    }

    /// The rates of the producers and of the consumers in the last four seconds, in percent of the ceiling.
    package var percents: [Int] { Direction.allCases.map(self.rates.percent) }

    /// Whether the clients are idle, and the ledger has exactly the committed and the received bytes.
    package var isBilledExactly: Bool {
        guard self.isSettled, let billed = self.check?.ledger.total(of: self.topic.name) else { return false }
        return billed.bytesIn == self.context.watch.memory.committedBytes(of: self.topic.name)
            && billed.bytesOut == self.received
    }

    // MARK: - The load

    private func moveLater() {
        let pause = Interval.milliseconds(Int64.random(in: 500...5000, using: &self.random))
        self.context.world.schedule(after: pause, .client, label: "the load moves") { [weak self] in
            guard let self, self.isMoving else { return }
            let partitions = self.topic.partitions.shuffled(using: &self.random)
            let busy = partitions.prefix(Int.random(in: 1...partitions.count, using: &self.random))
            for client in self.clients { client.isBusy = busy.contains(client.partition) }
            self.moveLater()
        }
    }

    private var isSettled: Bool { self.clients.allSatisfy { !$0.isBusy && $0.isSettled } }

    private func take(_ transfer: BusyClient.Transfer) {
        let (direction, process, now) = (transfer.direction, transfer.process, self.context.world.now)
        let bytes = Int64(BusyClient.batchBytes)
        if !transfer.isRepeated {
            self.served[process, default: Usage()] +=
                direction == .produce ? Usage(bytesIn: bytes) : Usage(bytesOut: bytes)
        }
        self.rates.take(transfer)
        guard let since = self.windingSince, now - since >= CeilingCheck.window,
            (85...115).contains(self.rates.percent(direction))
        else { return }
        self.unsteady.remove(direction)
        if self.unsteady.isEmpty { for client in self.clients { client.end() } }
    }

    // MARK: - The ledger

    private var received: Int64 { self.served.values.reduce(0) { $0 + $1.bytesOut } }

    private var bytesOutMax: Int64 {
        self.received + Int64(self.clients.reduce(0) { $0 + $1.unansweredFetches } * BusyClient.batchBytes)
    }

    /// Describes what a running broker has served, and has not written to its ledger yet.
    private var unbilled: String? {
        guard let ledger = self.check?.ledger else { return nil }
        for node in self.context.cluster.running {
            guard let served = self.served[BusyClient.Process(broker: node.id, start: node.starts)],
                !ledger.totals(of: self.topic.name, at: node.id).contains(where: {
                    $0.bytesIn >= served.bytesIn && $0.bytesOut >= served.bytesOut
                })
            else { continue }
            return "no ledger of broker \(node.id) has its \(served.bytesIn) bytes in and \(served.bytesOut) bytes out"
        }
        return nil
    }
}

extension ClusterShape {
    /// The same cluster with the ceilings of `ThroughputWorkload`. It meters only `withInspection`.
    package var withCeilings: ClusterShape {
        self.with(ThroughputConfiguration.produceCeilingKey, "\(CeilingCheck.ceiling)")
            .with(ThroughputConfiguration.fetchCeilingKey, "\(CeilingCheck.ceiling)")
            .with(Self.inspectionKey, "\(self.inspects)")
    }

    var hasCeilings: Bool { self == self.withCeilings }
}
