package import Core
package import Metadata

/// What a node knows about its place in the cluster, and why it is not healthy or ready. No side effects.
package struct NodeStatus: Sendable {
    /// The broker role.
    package struct Broker: Sendable {
        /// The epoch of this process's registration; unknown before it is registered.
        package var epoch: BrokerEpoch
        /// The error with which the controller has answered the latest registration.
        package var refusal: ErrorCode
        /// Whether it sends its clients to other brokers. With a disk that hangs, its metadata does not show why.
        package var standsAside = false
    }

    package var nodeID: NodeID
    package var image: MetadataImage
    /// The leader of the quorum that this node is in contact with, or none.
    package var leader: NodeID
    /// Why the quorum cannot count on this node.
    package var votingProblem: String?
    package var broker: Broker?
    /// The id of this process in its registration as a controller; nil without that role.
    package var controllerIncarnation: KafkaUUID?
    /// What is wrong with the connections to the controllers.
    package var connectionProblems: [String] = []
    /// Whether another process has recently been a controller with the id of this one.
    package var hasTwin = false
    package var isShuttingDown = false
    /// Whether the control loop or a flush of the metadata log is overdue.
    package var isStalled = false
    /// Whether that has lasted so long that the node is not healthy.
    package var isHung = false
    /// The paths of the log directories whose writes stand still.
    package var hungDirectories: [String] = []

    /// Why the node has no active controller, or is not registered as a broker; nil if it has joined.
    package var joinProblem: String? {
        if let refusal = self.broker?.refusal, let text = self.text(of: refusal) { return text }
        if self.hasTwin {
            return
                "duplicate node.id: another process is also controller \(self.nodeID); stop it, and give each node its own id"
        }
        guard self.leader == .none || self.broker?.epoch == .unknown else { return nil }
        guard self.connectionProblems.isEmpty else { return self.connectionProblems.joined(separator: ". ") }
        return self.leader == .none
            ? "no active controller is known; a majority of the voters must run and reach each other"
            : "controller \(self.leader) has not answered the registration of this broker"
    }

    /// Why the node does not serve its roles, for a node that does not or is hung.
    package var healthProblem: String {
        if self.isShuttingDown { return "the node is shutting down" }
        var hangs = self.hungDirectories.map { "the log directory \($0) hangs; check its disk and the kernel's log" }
        if self.isHung {
            hangs.append("the node has stopped handling metadata; check whether the disk of its metadata log hangs")
        }
        guard hangs.isEmpty else { return hangs.joined(separator: ". ") }
        return self.joinProblem
            ?? (self.broker == nil
                ? "the controller is reading the metadata log"
                : "the broker is fenced; it is opening its logs, or its heartbeats do not reach the controller")
    }

    /// Why another node must not be stopped yet; nil if this one is ready. Its cost grows with the partitions of the cluster.
    package var readinessProblem: String? {
        guard !self.isShuttingDown, self.joinProblem == nil else { return self.healthProblem }
        guard !self.isStalled else {
            return "the node was paused or is late in handling metadata; if this lasts, check whether the disk of its "
                + "metadata log hangs"
        }
        guard self.hungDirectories.isEmpty else { return self.healthProblem }
        if let incarnation = self.controllerIncarnation {
            // The registration of this process follows everything that was committed before its start.
            let hasCaughtUp = self.image.metadataVersion.map {
                $0 < .controllerRegistration || self.image.controllers[self.nodeID]?.incarnationID == incarnation
            }
            guard hasCaughtUp == true else { return "the controller has not caught up with the metadata log" }
        }
        // Until a node has caught up, its voters are those of the past.
        guard let broker = self.broker else { return self.votingProblem }
        guard let registration = self.image.brokers[self.nodeID], registration.epoch == broker.epoch,
            !registration.isFenced
        else { return self.healthProblem }
        guard !broker.standsAside else { return "the broker is fenced, demoted or cut off; its log has the reason" }
        return self.votingProblem ?? self.replicaProblem
    }

    /// Replicas that a reassignment is adding do not count: their partitions are complete without them.
    private var replicaProblem: String? {
        var (count, lagging, offline) = (0, 0, 0)
        var example: (topic: String, index: Int)?
        self.image.topics.forEach { _, topic in
            for (index, state) in topic.partitions.enumerated()
            where state.replicas.contains(self.nodeID) && !state.addingReplicas.contains(self.nodeID) {
                count += 1
                guard !state.isr.contains(self.nodeID) || !state.hasLeader else { continue }
                lagging += 1
                if !state.hasLeader { offline += 1 }
                example = example.map { $0.topic <= topic.name ? $0 : (topic.name, index) } ?? (topic.name, index)
            }
        }
        return example.map { topic, index in
            "\(lagging) of \(count) replicas are not in sync, such as \(topic)-\(index)"
                + (offline > 0 ? "; \(offline) of them have no leader to copy from" : "")
        }
    }

    /// Nil for errors that pass by themselves.
    private func text(of refusal: ErrorCode) -> String? {
        switch refusal {
        case .duplicateBrokerRegistration:
            let address = self.image.brokers[self.nodeID]?.endpoints.first.map { " at \($0.host):\($0.port)" } ?? ""
            return
                "duplicate node.id: another broker\(address) is registered as \(self.nodeID); give each node its own id. "
                + "If that is an earlier process of this node, its session ends within broker.session.timeout.ms"
        case .inconsistentClusterID:
            return "the controller has another cluster id; format empty directories with the id of the cluster"
        case .clusterAuthorizationFailed:
            return "the controller denies CLUSTER_ACTION to this node; add its principal to super.users there"
        case .unsupportedVersion:
            return "the cluster has a feature level that this version does not support; see 'apus features'"
        case .invalidRegistration:
            return
                "the controller rejects the log directories, which may be copies of those of another broker; format empty ones"
        default:
            return nil
        }
    }
}
