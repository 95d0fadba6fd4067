import Administration
import Client
import Controller
import Core
import Synchronization

/// Adds brokers to the cluster of a run, or removes them, as an operator would. On the run's thread; the requests run
/// in tasks and are repeated until they succeed, because nodes fail meanwhile.
///
/// | From | To | Cause |
/// |---|---|---|
/// | filling | done | the new brokers have replicas, and the balancer has nothing left to do |
/// | draining | stopping | the decommissioned brokers are empty; they get SIGTERM |
/// | stopping | unregistering | their processes have ended |
/// | unregistering | done | they are unregistered |
final class ScalingStep {
    private enum Phase {
        case filling, draining, stopping, unregistering
    }

    private final class Attempts: Sendable {
        let isDone = Atomic(false)
        let problem = Mutex("it has not ended")

        func run(_ body: @Sendable (Admin) async throws(ClientError) -> Bool, _ admin: Admin) async {
            while !Task.isCancelled {
                do {
                    if try await body(admin) { return self.isDone.store(true, ordering: .releasing) }
                } catch {
                    self.problem.withLock { $0 = error.message }
                }
                do {
                    try await Task.sleep(for: ScalingStep.pause)
                } catch {
                    return
                }
            }
        }
    }

    private let run: RunningCluster
    private let admin: Admin
    private let nodes: [Int]
    private var phase: Phase
    private var attempts = Attempts()
    private var task: Task<Void, Never>?

    private static let pause = Duration.milliseconds(200)

    /// Starts the nodes if they join, and decommissions them otherwise.
    init(_ nodes: [Int], joins: Bool, run: RunningCluster, admin: Admin) throws(ChaosError) {
        self.run = run
        self.admin = admin
        self.nodes = nodes
        self.phase = joins ? .filling : .draining
        let brokers = self.brokers
        guard joins else {
            self.attempt { admin throws(ClientError) in
                let retirement = BrokerRetirement(admin)
                return try await retirement.waitUntilEmpty(retirement.decommission(brokers)) { _ in }.isDone
            }
            return
        }
        run.processes.absent.subtract(nodes)
        for node in nodes { try run.processes.start(node) }
        self.attempt { admin throws(ClientError) in
            let status = BalancerStatus(try await ScalingSample.take(admin))
            let plan = status.sample.plan()
            // Elections remain if a broker is killed after the last move.
            return status.isIdle && plan.moves.isEmpty && plan.leaderChanges.isEmpty && plan.isComplete
                && brokers.isSubset(of: status.sample.load.holdings.keys)
        }
    }

    deinit {
        self.task?.cancel()
    }

    private var brokers: Set<NodeID> { Set(self.nodes.map { NodeID(Int32($0)) }) }

    /// The last error, for a step that does not end.
    var problem: String { self.attempts.problem.withLock { $0 } }

    /// Returns whether the step is done.
    func advance() -> Bool {
        guard self.attempts.isDone.load(ordering: .acquiring) else { return false }
        switch self.phase {
        case .filling, .unregistering:
            return true
        case .draining:
            self.run.processes.absent.formUnion(self.nodes)
            for node in self.nodes { self.run.processes.terminate(node) }
            self.phase = .stopping
        case .stopping:
            guard !self.nodes.contains(where: self.run.processes.isAlive) else { break }
            for node in self.nodes { self.run.proxy.nodeEnded(node) }
            self.phase = .unregistering
            let brokers = self.brokers
            self.attempt { admin throws(ClientError) in
                let registered = try await admin.describeCluster(includesFenced: true).brokers.map(\.node)
                for broker in registered where brokers.contains(broker) {
                    try await BrokerRetirement(admin).unregister(broker)
                }
                return true
            }
        }
        return false
    }

    /// Repeats `body` until it returns true.
    private func attempt(_ body: @escaping @Sendable (Admin) async throws(ClientError) -> Bool) {
        let (admin, attempts) = (self.admin, Attempts())
        self.attempts = attempts
        self.task = Task.detached { await attempts.run(body, admin) }
    }
}
