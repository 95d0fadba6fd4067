import Assembly
package import Core
import Metadata
import Serving

/// Checks whether the cluster has recovered, according to its nodes.
extension SimulatedCluster {
    /// The node that considers itself the active controller; nil if there is none or more than one.
    package var activeController: SimulatedNode? {
        let active = self.nodes.filter { $0.node?.controllerImage != nil }
        return active.count == 1 ? active[0] : nil
    }

    /// Whether a broker has been unfenced since its last start and is in the ISR of all its partitions.
    package func hasCaughtUp(_ id: NodeID) -> Bool {
        guard !self.node(id).isCrashPlanned, !self.node(id).isRotten, let node = self.node(id).node,
            let controller = self.activeController?.node
        else { return false }
        let epoch = node.brokerEpoch
        for image in [node.metadata.image, controller.metadata.image] {
            guard let broker = image.brokers[id], broker.epoch == epoch, !broker.isFenced else { return false }
            for topic in image.topicIDs.sortedKeys() {
                for partition in image.topic(named: topic)?.partitions ?? []
                where partition.replicas.contains(id) && !partition.isr.contains(id) {
                    return false
                }
            }
        }
        return true
    }

    /// Whether all running nodes agree: there is one active controller, every broker has the latest metadata and is
    /// unfenced, every partition has a leader, and all running replicas are in the ISR.
    package var hasConverged: Bool {
        guard let controller = self.activeController?.node else { return false }
        let image = controller.metadata.image
        let living = Set(self.nodes.filter(\.isRunning).map(\.id))
        for node in self.nodes where node.isRunning {
            guard let running = node.node, running.metadata.image.lastOffset == image.lastOffset else { return false }
            guard node.shape.isBroker else { continue }
            guard let broker = image.brokers[node.id], !broker.isFenced, broker.epoch == running.brokerEpoch else {
                return false
            }
        }
        for topic in image.topicIDs.sortedKeys() {
            for partition in image.topic(named: topic)?.partitions ?? [] {
                guard partition.hasLeader, living.contains(partition.leader) else { return false }
                for replica in partition.replicas where living.contains(replica) {
                    guard partition.isr.contains(replica) else { return false }
                }
            }
        }
        return true
    }
}
