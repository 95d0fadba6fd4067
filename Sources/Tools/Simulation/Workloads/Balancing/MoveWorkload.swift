import Administration
import Client
import Controller
import Core
import Messages
import Metadata
import System

/// An operator who decommissions brokers and moves replicas while the targets die and log directories are offline.
///
/// One target may stay dead, and one log directory stays offline after the healing. The operator then reads the status
/// until each move has ended or names its obstacle, and only then repairs the disk.
final class MoveWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    let name = "moves"
    private let context: WorkloadContext
    private let requests: RandomRequests
    private let disks: DiskOperator
    /// The broker that dies while it is the target of a move, and never returns.
    private let victim: NodeID?
    /// Why the operator still waits after the healing; nil once the moves are settled.
    private var complaint: String? = "the status of the moves was not read"

    /// The time after the healing in which moves must end or name their obstacle.
    private static let patience = Interval.seconds(60)
    private static let statusPause = Interval.milliseconds(500)

    /// - Parameter kill: ends a broker until the healing.
    init(
        _ context: WorkloadContext, pause: Interval, disks: DiskOperator, victim: NodeID?,
        kill: @escaping (NodeID) -> Void
    ) {
        self.context = context
        self.disks = disks
        self.victim = victim
        self.requests = RandomRequests(context, of: "mover", purpose: "moves", pause: pause)
        guard let victim else { return }
        context.watch.add(
            FirstDeparture(to: victim) { [world = context.world] in
                world.schedule(after: .zero, .fault, label: "the target of a move dies") { kill(victim) }
            })
    }

    func begin() { self.requests.begin { [weak self] in self?.act($0) } }

    func windDown() {
        self.requests.windDown()
        self.readStatus(until: self.context.world.now + Self.patience)
    }

    var isQuiet: Bool { self.requests.isQuiet && self.complaint == nil }

    var unfinished: String { self.complaint ?? "requests to move replicas are in flight" }

    private func act(_ admin: AdminClient) {
        let brokers = self.context.cluster.shape.brokers.map(\.id).shuffled(using: &self.requests.random)
        let key = BrokerListConfig.decommissioned.rawValue
        switch Int.random(in: 0..<8, using: &self.requests.random) {
        case 0, 1:
            guard let broker = brokers.first(where: { $0 != self.victim }) else { return }
            admin.change(
                SettingChange(.set, key, "\(broker)"), of: .allBrokers, self.requests.start("decommissioning \(broker)")
            )
        case 2: admin.change(SettingChange(.delete, key, nil), of: .allBrokers, self.requests.start("recommissioning"))
        case 3: self.disks.failOrRepair(brokers[0])
        default: self.move(admin, among: brokers)
        }
    }

    /// Replaces one replica. A broker with an offline log directory loses its replicas and gets them back.
    private func move(_ admin: AdminClient, among brokers: [NodeID]) {
        guard let topic = self.context.topics.randomElement(using: &self.requests.random), !topic.isCloud,
            let partition = topic.partitions.randomElement(using: &self.requests.random),
            let state = self.context.watch.memory.metadata.partition(partition), !state.isReassigning
        else { return }
        let order = brokers.filter { $0 == self.disks.offlineBroker } + brokers
        guard let from = order.first(where: state.replicas.contains),
            let to = order.first(where: { !state.replicas.contains($0) })
        else { return }
        let replicas = state.replicas.map { $0 == from ? to : $0 }
        admin.reassign(partition, to: replicas, self.requests.start("moving \(partition) to \(replicas)"))
    }

    private func readStatus(until deadline: Instant) {
        self.requests.later(after: Self.statusPause) { [weak self] admin in
            guard let self else { return }
            let brokers = self.context.cluster.running.filter(\.shape.isBroker).map(\.id)
            var reports: [NodeID: DiskReport] = [:]
            var left = brokers.count
            for broker in brokers {
                admin.cluster.ask(
                    DiskReport.request, of: .broker(broker), deadline: admin.cluster.loop.now + .seconds(1)
                ) {
                    if case .success(let response) = $0 { reports[broker] = DiskReport(response) }
                    left -= 1
                    if left == 0 { self.judge(reports, deadline: deadline) }
                }
            }
            if brokers.isEmpty { self.readStatus(until: deadline) }
        }
    }

    private func judge(_ reports: [NodeID: DiskReport], deadline: Instant) {
        let verdict = MoveVerdict(
            self.context.cluster, self.context.watch.memory.metadata, offlineBroker: self.disks.offlineBroker)
        self.complaint = self.requests.isQuiet ? verdict.complaint(reports) : "requests to move replicas are in flight"
        guard let complaint = self.complaint else { return self.disks.repair() }
        guard self.context.world.now < deadline else {
            return self.context.watch.report(Violation(.namedObstacles, complaint))
        }
        self.readStatus(until: deadline)
    }
}

/// Calls a function when a replica first begins to move from a decommissioned broker to a certain other one.
private final class FirstDeparture: Check {
    private let target: NodeID
    private var action: (() -> Void)?

    init(to target: NodeID, _ action: @escaping () -> Void) {
        self.target = target
        self.action = action
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) {
        guard case .partition(_, let state) = observation, state.addingReplicas.contains(self.target),
            !memory.metadata.brokers(in: .decommissioned).isDisjoint(with: state.removingReplicas)
        else { return }
        self.action?()
        self.action = nil
    }
}
