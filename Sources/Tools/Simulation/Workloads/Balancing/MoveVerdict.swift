import Administration
import Client
import Configuration
import Controller
import Core
import Metadata

/// Compares the status that `apus balancer status` and `apus brokers decommission` would show with the real cluster.
struct MoveVerdict {
    private let cluster: SimulatedCluster
    private let image: MetadataImage
    private let offlineBroker: NodeID?

    /// - Parameter offlineBroker: the broker with an offline log directory, if any.
    init(_ cluster: SimulatedCluster, _ image: MetadataImage, offlineBroker: NodeID?) {
        self.cluster = cluster
        self.image = image
        self.offlineBroker = offlineBroker
    }

    /// Describes a move that runs without a true obstacle, or that the status does not explain; nil if there is none.
    func complaint(_ reports: [NodeID: DiskReport]) -> String? {
        let configs = self.cluster.shape.properties
        var sample = ScalingSample(load: ClusterLoad(self.image), configuration: BalancerConfiguration { configs[$0] })
        sample.load.measure(reports)
        sample.decommissioned = self.image.brokers(in: .decommissioned)
        sample.demoted = self.image.brokers(in: .demoted)
        if let silent = self.cluster.running.first(where: {
            $0.shape.isBroker && sample.load.broker($0.id)?.isUp != true
        }) {
            return "broker \(silent.id) runs, but is fenced or does not describe its log directories"
        }
        // Nothing has changed for a while, so an earlier sample would be the same.
        let status = BalancerStatus(sample, earlier: sample)
        for move in status.running {
            guard let state = self.image.partition(move.partition) else { continue }
            let name = "the move of \(move.partition) from \(move.removing) to \(move.adding)"
            guard let stall = move.stall else { return "\(name) neither ends nor names an obstacle" }
            guard status.isHeldUp else { return "\(name) cannot end, but the status has an estimate" }
            guard self.isHeldUp(state) else { return "\(name) could end, but waits: \(stall)" }
            if let spare = self.spareTarget(for: state) { return "\(name) is not planned again for broker \(spare)" }
        }
        var drain = DrainProgress(brokers: sample.decommissioned)
        drain.update(sample, elapsed: .zero)
        guard drain.isDone || (!drain.problems.isEmpty && drain.timeLeft == nil) else {
            return "the decommission of \(sample.decommissioned.sorted()) neither ends nor names an obstacle"
        }
        return nil
    }

    private func isRunning(_ broker: NodeID) -> Bool { self.cluster.node(broker).isRunning }

    /// Whether only an operator or the end of a demotion can let a move end. An offline log directory does not hold up
    /// an added replica.
    private func isHeldUp(_ state: PartitionState) -> Bool {
        guard state.hasLeader, state.awaitedReplicas.allSatisfy(self.isRunning) else { return true }
        let shrinks = state.awaitedReplicas.count < state.removingReplicas.count
        let needed = shrinks ? state.replicas.filter { !state.removingReplicas.contains($0) } : state.awaitedReplicas
        if state.isr.count >= 2, !self.image.brokers(in: .demoted).subtracting(state.isr).isDisjoint(with: needed) {
            return true
        }
        let absent = state.replicas.filter { !self.isRunning($0) || $0 == self.offlineBroker }
        if state.isMoveInterrupted(absent: absent) { return true }
        guard shrinks else { return false }
        return absent.contains { !state.removingReplicas.contains($0) && !state.addingReplicas.contains($0) }
    }

    /// A broker that could take the replica of a decommissioned one in place of a dead target, without costing a zone.
    private func spareTarget(for state: PartitionState) -> NodeID? {
        let decommissioned = self.image.brokers(in: .decommissioned)
        guard state.hasLeader, !state.isr.contains(where: state.addingReplicas.contains),
            !decommissioned.isDisjoint(with: state.removingReplicas),
            state.awaitedReplicas.contains(where: { !self.isRunning($0) })
        else { return nil }
        let before = state.replicas.filter { !state.addingReplicas.contains($0) }
        let zones = before.filter { !decommissioned.contains($0) }.map { self.cluster.node($0).shape.zone }
        let free = self.cluster.shape.brokers.filter { !before.contains($0.id) && !decommissioned.contains($0.id) }
        func occupancy(_ broker: NodeShape) -> Int { zones.count { $0 == broker.zone } }
        let least = free.map(occupancy).min()
        return free.first { broker in
            self.isRunning(broker.id) && occupancy(broker) == least
                && self.image.brokers[broker.id]?.isCordoned == false
        }?.id
    }
}

extension PartitionState {
    /// Whether a move waits for an operator, because an unclean election has left the new leader without a follower.
    /// Finishing the move would delete the replicas that may have the lost records.
    func isMoveInterrupted(absent: [NodeID]) -> Bool {
        self.isReassigning && self.leaderRecoveryState == .recovering
            && Set(absent + [self.leader]) == Set(self.replicas)
            && self.awaitedReplicas.allSatisfy(self.isr.contains)
    }
}
