import Configuration
package import Core
import Log

/// How the quorum of a simulated cluster begins, and how often an operator changes its voters.
package struct VoterPlan: Hashable, Sendable {
    /// The controllers that are formatted as voters; nil for a static quorum, which the operator upgrades.
    package var initialVoters: [NodeID]?
    /// The mean interval between the operator's actions.
    package var pause: Interval

    package init(initialVoters: [NodeID]?, pause: Interval) {
        self.initialVoters = initialVoters
        self.pause = pause
    }
}

extension SimulatedCluster {
    /// The configs of a node that finds the voters in the log. They name only two controllers, so that nodes must learn
    /// the addresses of the others.
    var bootstrapProperties: [String: String] {
        let controllers = self.shape.controllers.map(\.id)
        // One of them must know the first voters.
        let first = self.shape.voterPlan?.initialVoters?.first ?? controllers[0]
        let named = [first] + controllers.filter { $0 != first }.prefix(1)
        let servers = named.map { "\(self.controllerAddress(of: $0))" }
        return ["controller.quorum.voters": "", "controller.quorum.bootstrap.servers": servers.joined(separator: ",")]
    }

    func controllerAddress(of id: NodeID) -> HostPort {
        HostPort(host: self.node(id).machine.address, port: ClusterShape.controllerPort)
    }
}

extension SimulatedNode {
    /// Prepares the node for a quorum that is dynamic from the start.
    func adopt(_ plan: VoterPlan?, in cluster: SimulatedCluster) {
        guard let voters = plan?.initialVoters else { return }
        self.overrides.merge(cluster.bootstrapProperties) { $1 }
        let initial = voters.map { id in
            InitialVoter(
                id: id, endpoint: cluster.controllerAddress(of: id),
                directoryID: KafkaUUID(high: 853, low: UInt64(id.rawValue)))
        }
        self.quorumChoice = voters.contains(self.id) ? .voters(initial) : .none
    }
}
