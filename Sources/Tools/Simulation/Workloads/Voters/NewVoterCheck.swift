import Configuration
import ControllerNode
import Core
import Raft

/// Checks that a leader adds only voters that can vote: controllers, at their own address and with a directory of theirs.
final class NewVoterCheck: Check {
    private unowned let cluster: SimulatedCluster
    /// The directories with which nodes have run.
    private var replicas: Set<ReplicaKey> = []

    init(_ cluster: SimulatedCluster) {
        self.cluster = cluster
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        guard case .quorum(_, let was, let now) = observation else { return }
        self.replicas.insert(now.replica)
        guard let was, was.role == .leader, now.role == .leader else { return }
        for voter in now.voters.members where !was.voters.contains(voter.key.id) {
            let address = self.cluster.controllerAddress(of: voter.key.id)
            let isReachable = voter.endpoints.contains { $0.host == address.host && $0.port == address.port }
            guard self.cluster.node(voter.key.id).shape.isController, isReachable, self.replicas.contains(voter.key)
            else {
                throw Violation(
                    .usableVoters, "node \(now.id) added \(voter.key) at \(voter.endpoints), which cannot vote")
            }
        }
    }
}
