import Assembly
import Client
import Configuration
import Core
import Metadata
import Operations
import Raft
import SimulatedStorage
import System

/// Runs the commands of a quorum's recovery on stopped nodes, as `apus quorum recover` does. Any of them may be refused.
final class RecoveryOperator: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let cluster: SimulatedCluster
    private let joinsVoters: Bool
    private var answers: [QuorumStanding]?
    /// All that it has made, the oldest first.
    private(set) var plans: [RecoveryPlan] = []

    /// The controller port of a node with a new address. Only the nodes that the operator has touched know it.
    private static let otherPort: UInt16 = 9095

    init(_ cluster: SimulatedCluster, joinsVoters: Bool) {
        self.cluster = cluster
        self.joinsVoters = joinsVoters
    }

    /// Inspects the nodes. Nil if their reports give no plan.
    func plan(from nodes: [SimulatedNode], atNewAddresses: Bool) -> RecoveryPlan? {
        let before = nodes.map(\.overrides)
        defer { for (node, overrides) in zip(nodes, before) { node.overrides = overrides } }
        for node in nodes where atNewAddresses { self.move(node) }
        return self.attempt("plans with \(nodes.map(\.id))") {
            let plan = try RecoveryPlan(
                nodes.map {
                    try StoppedNode($0.configuration(), fileSystem: $0.disk)
                        .report(now: $0.machine.clock.wall(at: self.cluster.world.now))
                })
            self.plans.append(plan)
            return plan
        }
    }

    /// Returns false if it is refused.
    @discardableResult
    func apply(_ plan: RecoveryPlan, on node: SimulatedNode) -> Bool {
        let before = node.overrides
        self.reconfigure(node)
        if plan.voter.key.id == node.id, plan.voter.endpoints.first?.port == Self.otherPort { self.move(node) }
        let outcome = self.attempt("applies plan \(plan.id) on node \(node.id)") {
            try plan.check(against: self.survey(plan, from: node))
            return try StoppedNode(node.configuration(), fileSystem: node.disk).apply(plan)
        }
        if outcome == nil { node.overrides = before }
        return outcome != nil
    }

    /// Gives the node an empty metadata directory.
    func emptyMetadata(of node: SimulatedNode) {
        self.reconfigure(node)
        node.replaceMetadataDisk()
    }

    /// The command runs on the machine of the node, so it has the same cuts.
    private func survey(_ plan: RecoveryPlan, from node: SimulatedNode) throws -> [QuorumStanding] {
        let host = self.cluster.world.makeHost(on: node.machine.name)
        let runtime = ClientRuntime(loop: host.makeLoop("command"), network: host.sockets)
        defer {
            runtime.loop.stop()
            runtime.stop()
            host.end()
        }
        try plan.lineage.survey(
            node.configuration(), clusterID: self.cluster.clusterID, on: runtime.network, loop: runtime.loop
        ) { self.answers = $0 }
        _ = self.cluster.world.run(atMost: .seconds(10)) { self.answers != nil }
        guard let answers = self.answers.take() else { preconditionFailure("the survey has not ended") }
        return answers
    }

    private func reconfigure(_ node: SimulatedNode) {
        let hosts = self.cluster.nodes.filter(\.shape.isController).map(\.machine.address)
        node.overrides["controller.quorum.voters"] = ""
        node.overrides["controller.quorum.bootstrap.servers"] =
            hosts.map { "\($0):\(ClusterShape.controllerPort),\($0):\(Self.otherPort)" }.joined(separator: ",")
        node.overrides["controller.quorum.auto.join.enable"] = "\(self.joinsVoters && node.shape.isController)"
    }

    private func move(_ node: SimulatedNode) {
        guard node.shape.isController else { return }
        let broker = node.shape.isBroker ? "PLAINTEXT://\(node.machine.address):\(ClusterShape.clientPort)," : ""
        node.overrides["listeners"] = broker + "CONTROLLER://\(node.machine.address):\(Self.otherPort)"
    }

    private func attempt<Value>(_ action: String, _ work: () throws -> Value) -> Value? {
        self.cluster.world.note(.fault, "the operator \(action)")
        do {
            return try work()
        } catch {
            precondition(error is RecoveryError, "the operator \(action): \(error)")
            self.cluster.world.note(.fault, "the operator is refused: \(error)")
            return nil
        }
    }
}
