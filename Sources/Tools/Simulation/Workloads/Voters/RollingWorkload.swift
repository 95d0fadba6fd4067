import Assembly
import ControllerNode
import Core
import Metadata
import Raft
import Serving

/// An operator who stops the next node as soon as all are ready, sometimes replaces one of its disks, and starts it again.
/// It makes voters of controllers that are observers, at its own pace, and gets some of those requests wrong.
///
/// No stop may cost the quorum or a partition that has several replicas, so the cluster must have no other faults.
final class RollingWorkload: Workload {
    private enum Phase {
        case waitingForReady
        /// The node is down or leaving, at least until `until`. If `staysDown`, also until the others have taken over.
        case stopped(SimulatedNode, since: Instant, until: Instant, staysDown: Bool, start: () -> Void)
    }

    let name = "rolling"
    private let context: WorkloadContext
    private let injector: FaultInjector
    private let changes: VoterRequests
    private var random: SeededRandom
    private var phase = Phase.waitingForReady
    /// When each registration was last seen unfenced.
    private var unfencedAt: [BrokerEpoch: Instant] = [:]
    private var isWinding = false

    private static let pollInterval = Interval.milliseconds(10)
    /// More than any session or election takes.
    private static let takeoverMax = Interval.seconds(30)

    private var cluster: SimulatedCluster { self.context.cluster }

    init(_ context: WorkloadContext, injector: FaultInjector) {
        self.context = context
        self.injector = injector
        self.random = context.random("rolling")
        let pause = context.cluster.shape.voterPlan?.pause ?? .seconds(1)
        self.changes = VoterRequests(
            cluster: context.cluster,
            requests: RandomRequests(context, of: "quorum-operator", purpose: "voters", pause: pause))
        context.watch.add(VoterCheck())
        context.watch.add(NewVoterCheck(context.cluster))
    }

    func begin() {
        self.changes.requests.begin { [weak self] in self?.changeVoters($0) }
        self.poll()
    }

    /// The end of all faults starts the node that is down.
    func windDown() {
        self.isWinding = true
        self.changes.requests.windDown()
    }

    var isQuiet: Bool { self.changes.requests.isQuiet }

    private func changeVoters(_ admin: AdminClient) {
        guard self.cluster.shape.voterPlan?.initialVoters != nil, self.changes.requests.isQuiet,
            let voters = self.cluster.activeController?.node?.quorum.voters
        else { return }
        if Int.random(in: 0..<3, using: &self.random) == 0 { return self.changes.addWrongly(admin) }
        let replicas = self.cluster.running.filter(\.shape.isController).compactMap { $0.node?.quorum.replica }
        guard let observer = replicas.first(where: { !voters.contains($0) }) else { return }
        if let former = voters[observer.id] {
            self.changes.remove(former.key, admin)
        } else {
            self.changes.add(observer, admin)
        }
    }

    private func poll() {
        self.context.world.schedule(after: Self.pollInterval, .fault, label: FaultInjector.watchLabel) { [weak self] in
            guard let self, !self.isWinding else { return }
            self.advance()
            self.poll()
        }
    }

    private func advance() {
        let now = self.context.world.now
        let hasNews = self.hasUnheardFencing(now: now)
        switch self.phase {
        case .waitingForReady:
            guard !hasNews else { return }
            let areReady = self.cluster.nodes.allSatisfy { node in
                // A paused process does not answer its probe.
                node.state == .running && node.host?.isPaused == false
                    && node.node.map { $0.status.readinessProblem == nil } == true
            }
            if areReady, let node = self.cluster.nodes.randomElement(using: &self.random) { self.stop(node) }
        case .stopped(let node, let since, let until, let staysDown, let start):
            guard !node.isRunning, now >= until else { return }
            if staysDown, let loss = self.outage(without: node) {
                if now - since > Self.takeoverMax { self.report(node, loss) }
                return
            }
            self.phase = .waitingForReady
            start()
        }
    }

    /// A broker whose disk hangs hears of its fencing with the answer to its next beat. If its control loop hangs too, it
    /// only notices a second after its fetch of metadata has timed out.
    private func hasUnheardFencing(now: Instant) -> Bool {
        self.cluster.nodes.count { node in
            guard let broker = self.context.watch.memory.metadata.brokers[node.id],
                broker.epoch == node.node?.brokerEpoch
            else { return false }
            if !broker.isFenced { self.unfencedAt[broker.epoch] = now }
            let delay: Interval = node.machine.hangs.flushes > 0 ? .seconds(3) : .milliseconds(300)
            return broker.isFenced && self.unfencedAt[broker.epoch].map { now - $0 < delay } == true
        } > 0
    }

    private func stop(_ node: SimulatedNode) {
        if let loss = self.shortage(without: node) { return self.report(node, loss) }
        let fault: Fault = [.kill(node.id), .shutDown(node.id), .replaceDisk(node.id)][
            Int.random(in: 0..<3, using: &self.random)]
        guard let release = self.injector.inflict(fault) else { return }
        self.context.world.note(.fault, "all nodes are ready, so the operator stops node \(node.id)")
        let replacesMetadata =
            self.cluster.shape.voterPlan?.initialVoters != nil && node.shape.isController
            && node.shape.hasMetadataDirectory && Bool.random(using: &self.random)
        let now = self.context.world.now
        self.phase = .stopped(
            node, since: now, until: now + .milliseconds(Int64.random(in: 0...300, using: &self.random)),
            staysDown: Bool.random(using: &self.random)
        ) {
            if replacesMetadata { node.replaceMetadataDisk() }
            release()
        }
    }

    private func report(_ node: SimulatedNode, _ loss: String) {
        self.context.watch.report(
            Violation(.safeWhenReady, "all nodes were ready, but without node \(node.id) \(loss)"))
    }

    // MARK: What the cluster has, whatever its nodes say

    /// What would lack its majority or its last in-sync replica.
    private func shortage(without node: SimulatedNode) -> String? {
        let states = self.cluster.nodes.compactMap { $0.node?.quorum }
        guard let voters = states.max(by: { $0.logEndOffset < $1.logEndOffset })?.voters else { return nil }
        let left = states.count { $0.id != node.id && voters.contains($0.replica) }
        guard left >= voters.majority else { return "only \(left) of the voters \(voters.voters) run" }
        return self.partition { $0.isr.allSatisfy { $0 == node.id } }.map { "\($0) has no replica in sync" }
    }

    /// What has no leader now.
    private func outage(without node: SimulatedNode) -> String? {
        guard self.cluster.activeController != nil else { return "there is no active controller" }
        return self.partition { !$0.hasLeader || $0.leader == node.id }.map { "\($0) has no leader" }
    }

    /// The name of a partition with several replicas that satisfies `predicate`.
    private func partition(where predicate: (PartitionState) -> Bool) -> String? {
        let metadata = self.context.watch.memory.metadata
        for name in metadata.topicIDs.sortedKeys() {
            for (index, state) in (metadata.topic(named: name)?.partitions ?? []).enumerated()
            where state.replicas.count - state.addingReplicas.count > 1 && predicate(state) {
                return "\(name)-\(index)"
            }
        }
        return nil
    }
}
