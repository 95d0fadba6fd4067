import Assembly
import ControllerNode
import Core
import Metadata
import Operations
import Raft
import Serving

/// A seed in which a careless operator recovers the quorum: on wrong nodes, with missing reports, and with repeated and
/// competing plans. It has oracles of its own, because `ClusterWatch` follows one history of the metadata.
///
/// In each round, some nodes fall behind, the others are lost or only seem so, the operator recovers, and all return in some
/// state. The operator then joins them into one cluster.
final class RecoveryRun {
    /// The name by which these seeds are selected.
    static let name = "recovery"

    private let world: World
    private let cluster: SimulatedCluster
    private let context: WorkloadContext
    private let ledger: RecoveryLedger
    private let client: RecoveryClient
    private let commands: RecoveryOperator
    private var random: SeededRandom
    private var phase = Outcome.Phase.starting
    private var faults: [String: Int] = [:]
    /// The plans that were begun twice. Applying one does not move a node to its other beginning.
    private var repeated: Set<String> = []

    /// What happens to the nodes that the operator takes for lost.
    private enum Loss: CaseIterable { case stopped, frozen, cutOff, mistaken }
    /// What the operator does with a stopped node before it starts.
    private enum Treatment: CaseIterable { case untouched, anyPlan, emptyMetadata, newDisks }

    /// The time for quorums that reach each other to end all but one: a call that times out, a rest and another call.
    private static let meetingTime = Interval.seconds(5)

    /// One seed of 20 is of this kind.
    static func isChosen(_ seed: UInt64) -> Bool { seed % 20 == 19 }

    init(seed: UInt64, sink: ((String) -> Void)?) {
        self.world = World(seed: seed)
        var random = self.world.random.branch(Self.name).generator
        self.cluster = SimulatedCluster(Self.shape(&random), in: self.world)
        self.context = WorkloadContext(self.cluster, watch: ClusterWatch(self.cluster), topics: [])
        self.ledger = RecoveryLedger(self.cluster)
        self.client = RecoveryClient(self.context, ledger: self.ledger)
        self.commands = RecoveryOperator(self.cluster, joinsVoters: Bool.random(using: &random))
        self.random = random
        if let sink { self.world.trace.sink = { sink($0.line) } }
    }

    private static func shape(_ random: inout SeededRandom) -> ClusterShape {
        var shape = ClusterShape.combined(Int.random(in: 3...5, using: &random))
        if shape.nodes.count == 4 || Bool.random(using: &random) {
            for index in shape.nodes.indices.dropFirst(3) { shape.nodes[index].isController = false }
            shape.nodes[0].isBroker = shape.nodes.count == 3 || Bool.random(using: &random)
        }
        if Bool.random(using: &random) {
            shape.voterPlan = VoterPlan(initialVoters: shape.controllers.map(\.id), pause: .zero)
        }
        // A single survivor acknowledges records, and a power loss takes none of them.
        shape.properties = [
            "min.insync.replicas": "1", "log.flush.interval.messages": "1", "apus.log.stray.delete.delay.ms": "0",
            "log.flush.offset.checkpoint.interval.ms": "500",
        ]
        return shape
    }

    func run() -> Outcome {
        var violation: Violation?
        do throws(Violation) {
            self.cluster.start()
            try self.expect("the nodes did not start") { self.cluster.isWhole }
            self.createTopic(partitions: 3, replicas: 3)
            self.phase = .faulty
            for _ in 0..<Int.random(in: 1...3, using: &self.random) { try self.playRound() }
            self.phase = .judging
        } catch {
            violation = error
        }
        defer {
            self.context.close()
            self.cluster.close()
        }
        return Outcome(
            seed: self.world.seed, violation: violation, phase: self.phase, events: self.world.eventCount,
            faultyEvents: self.world.eventCount, virtualTime: self.world.now - Instant(nanoseconds: 0),
            traceHash: self.world.trace.hash, lastEvents: self.world.trace.last.map(\.line), faults: self.faults,
            sight: SightTable(checked: [.lastCopy, .oneQuorum, .convergence], blind: []))
    }

    // MARK: - A round

    private func playRound() throws(Violation) {
        try self.work()
        let nodes = self.cluster.nodes.shuffled(using: &self.random)
        let survivors = Array(nodes.prefix(Int.random(in: 1...2, using: &self.random)))
        let lost = Array(nodes.dropFirst(survivors.count))
        if self.chance() {
            self.isolate(survivors)
            try self.work()
        }
        self.stop(survivors)
        self.world.network.mendAll()
        if self.chance() {
            // The survivors know nothing of this topic.
            self.createTopic(partitions: 3, replicas: 1)
            self.client.write()
        }
        switch self.draw(Loss.allCases) {
        case .stopped: self.stop(lost)
        case .frozen: for node in lost { node.pause() }
        case .cutOff: self.isolate(survivors)
        case .mistaken: break
        }
        let planCount = self.commands.plans.count
        let groups = self.chance() ? [survivors] : survivors.map { [$0] }
        for group in groups { self.recover(group) }
        if self.chance(oneIn: 4) { self.recover(survivors) }
        if groups.count == 1, self.commands.plans.count > planCount, self.chance(oneIn: 4) {
            try self.serveAndRestoreVoter(among: survivors)
        }
        if self.chance(oneIn: 4) {
            try self.startBesideHealthyQuorum(survivors)
        } else {
            if self.chance() { self.isolate(groups[0]) }
            for node in survivors { node.start() }
        }
        try self.work()
        for node in lost where !node.isRunning { self.treat(node) }
        self.heal()
        self.cluster.start()
        try self.work()
        try self.checkOneQuorum()
        try self.reunite()
    }

    /// Lets failures be noticed, and writes wherever that is possible.
    private func work() throws(Violation) {
        self.client.write()
        self.world.run(for: .milliseconds(Int64.random(in: 500...5000, using: &self.random)))
        if self.chance() { self.createTopic(partitions: 1, replicas: self.chance() ? 1 : 2) }
        self.client.write()
        try self.ledger.checkDisks()
    }

    private func createTopic(partitions: Int32, replicas: Int16) {
        guard let node = self.cluster.serving.randomElement(using: &self.random) else { return }
        self.client.createTopic(at: node, partitions: partitions, replicas: replicas, isCompacted: self.chance())
    }

    private func recover(_ nodes: [SimulatedNode]) {
        guard let plan = self.commands.plan(from: nodes, atNewAddresses: self.chance()) else { return }
        for node in nodes {
            self.faults[self.commands.apply(plan, on: node) ? "recovery-applied" : "recovery-refused", default: 0] += 1
        }
    }

    /// The voter gets its disk back as the plan has left it, so it begins that plan again.
    private func serveAndRestoreVoter(among nodes: [SimulatedNode]) throws(Violation) {
        guard let plan = self.commands.plans.last, let voter = nodes.first(where: { $0.id == plan.voter.key.id }),
            self.commands.apply(plan, on: voter)
        else { return }
        let copy = DiskCopy(of: voter, withMetadata: true)
        for node in nodes { node.start() }
        try self.work()
        self.stop(nodes)
        self.ledger.wiping(voter)
        copy.restore(on: voter)
        self.repeated.insert(plan.id)
        self.faults["recovery-repeated", default: 0] += 1
    }

    private func treat(_ node: SimulatedNode) {
        // Without a recovery, empty voters are faults that the quorum need not survive.
        guard self.cluster.activeController.map(self.plans)?.isEmpty == false else { return }
        switch self.draw(Treatment.allCases) {
        case .untouched: break
        case .anyPlan:
            if let plan = self.commands.plans.suffix(2).randomElement(using: &self.random) {
                self.commands.apply(plan, on: node)
            }
        case .emptyMetadata: self.commands.emptyMetadata(of: node)
        case .newDisks:
            self.ledger.wiping(node)
            self.commands.emptyMetadata(of: node)
            node.replaceDisk()
        }
    }

    /// Joins all nodes to the quorum that serves, or recovers from the reports of all.
    private func reunite() throws(Violation) {
        if let leader = self.cluster.activeController, !self.chance(oneIn: 4) {
            let plans = self.plans(of: leader)
            let id = QuorumLineage(plans: plans).planID
            let plan = self.commands.plans.last { $0.id == id && !self.repeated.contains($0.id) }
            for node in self.cluster.nodes
            where node.node?.health.controller != leader.id || self.plans(of: node) != plans {
                node.kill()
                if let plan, self.chance(), self.commands.apply(plan, on: node) { continue }
                self.commands.emptyMetadata(of: node)
            }
        } else {
            self.stop(self.cluster.nodes)
            self.recover(self.cluster.nodes)
        }
        self.cluster.start()
        try self.expect("the nodes did not form one cluster") { self.cluster.isWhole && self.cluster.hasConverged }
        self.client.write()
        self.world.run(for: .seconds(1))
        try self.expect("the cluster did not come to rest") { self.cluster.isWhole && self.cluster.hasConverged }
        try self.ledger.checkDisks()
        if let image = self.cluster.activeController?.node?.controllerImage { try self.ledger.checkServed(in: image) }
    }

    // MARK: - The quorums

    /// The lost nodes are back before the recovered ones start.
    private func startBesideHealthyQuorum(_ survivors: [SimulatedNode]) throws(Violation) {
        self.heal()
        for node in self.cluster.nodes where !node.isRunning && !survivors.contains(where: { $0 === node }) {
            node.start()
        }
        self.world.run(for: Self.meetingTime)
        let healthy = self.cluster.activeController == nil ? [] : self.cluster.running
        for node in survivors { node.start() }
        self.world.run(for: Self.meetingTime)
        guard let ended = healthy.first(where: { !$0.isRunning }) else { return }
        throw Violation(.oneQuorum, "node \(ended.id) of a healthy quorum has stopped for \(survivors.map(\.id))")
    }

    private func checkOneQuorum() throws(Violation) {
        self.world.run(for: Self.meetingTime)
        let writers = self.client.write()
        let leaders = self.cluster.running.filter { $0.node?.controllerImage != nil }
        let brokers = self.cluster.running.filter { writers.contains($0.id) }
        for nodes in [leaders, leaders.isEmpty ? [] : brokers] where Set(nodes.map(self.plans)).count > 1 {
            throw Violation(.oneQuorum, "nodes \(nodes.map(\.id)) serve with the plans \(nodes.map(self.plans))")
        }
    }

    private func plans(of node: SimulatedNode) -> [String] {
        node.node.map { ($0.controllerImage ?? $0.metadata.image).quorumLineage.plans } ?? []
    }

    // MARK: - Faults

    private func stop(_ nodes: [SimulatedNode]) {
        for node in nodes {
            if self.chance() { node.shutDown() } else if self.chance() { node.kill() } else { node.losePower() }
        }
        _ = self.world.run(atMost: .seconds(40)) { !nodes.contains(where: \.isRunning) }
        for node in nodes { node.kill() }
    }

    private func isolate(_ nodes: [SimulatedNode]) {
        for other in self.cluster.nodes where !nodes.contains(where: { $0 === other }) {
            for node in nodes {
                self.world.network.cut(from: node.machine, to: other.machine)
                self.world.network.cut(from: other.machine, to: node.machine)
            }
        }
    }

    private func heal() {
        self.world.network.mendAll()
        for node in self.cluster.running { node.resume() }
    }

    private func expect(_ complaint: String, _ condition: () -> Bool) throws(Violation) {
        let end = self.world.now + .seconds(120)
        while !condition() {
            guard self.world.now < end else {
                throw Violation(.convergence, "\(complaint); brokers \(self.cluster.serving.map(\.id)) serve")
            }
            self.world.run(for: .milliseconds(100))
        }
    }

    private func chance(oneIn count: Int = 2) -> Bool { Int.random(in: 0..<count, using: &self.random) == 0 }

    private func draw<Choice>(_ choices: [Choice]) -> Choice {
        let choice = choices[Int.random(in: choices.indices, using: &self.random)]
        self.world.note(.fault, "the operator's case: \(choice)")
        return choice
    }
}
