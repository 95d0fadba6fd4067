import Broker
import Configuration
import ControllerNode
import Core
import Metadata
import Replicas
import Serving
import Synchronization

extension Node {
    /// Why the node is not healthy or not ready, as far as it knows without probing the controllers. Thread-safe.
    package var status: NodeStatus {
        let image = self.parts.metadata.current.image
        let quorum = self.parts.quorum.status
        var status = NodeStatus(nodeID: self.configuration.nodeID, image: image, leader: quorum.leader)
        status.votingProblem = quorum.votingProblem
        status.isStalled = self.parts.quorum.isStalled
        status.isHung = self.parts.quorum.isHung
        status.hungDirectories = self.parts.broker?.disks.hungPaths ?? []
        status.broker = self.parts.broker.map {
            NodeStatus.Broker(
                epoch: $0.records.replication.brokerEpoch.value, refusal: $0.runtime.refusal.withLock { $0 })
        }
        status.broker?.standsAside = self.parts.broker?.records.steering.standsAside == true
        status.controllerIncarnation = self.parts.controller?.incarnationID
        return status
    }
}
