import Assembly
package import Core
package import Metadata
import Serving

/// Checks whether a cluster without faults has recovered.
struct Convergence {
    private let cluster: SimulatedCluster
    private let watch: ClusterWatch

    init(_ cluster: SimulatedCluster, watch: ClusterWatch) {
        self.cluster = cluster
        self.watch = watch
    }

    /// Describes what has not recovered yet; nil if everything has.
    func complaint() -> String? {
        let running = self.cluster.running
        let controllers = running.filter { $0.node?.controllerImage != nil }
        guard controllers.count == 1 else { return "\(controllers.count) nodes are the active controller" }
        let metadata = self.watch.memory.metadata
        let zones = LeadingZones(
            of: Dictionary(uniqueKeysWithValues: self.cluster.nodes.map { ($0.id, $0.shape.zone) }),
            drained: MetadataImage.zoneList(metadata.configurations[.defaultBroker]?[ZoneConfigKey.drained]))
        let brokers = Set(running.filter(\.shape.isBroker).map(\.id))
        for node in running {
            guard node.node?.health.isServing == true else { return "node \(node.id) is fenced or stopped" }
            if let batch = node.rottenBatches.first { return "node \(node.id) has not repaired \(batch.path)" }
            guard node.node?.metadata.endOffset == controllers[0].node?.metadata.endOffset else {
                return "node \(node.id) does not have the latest metadata"
            }
        }
        for id in metadata.topics.sortedKeys() {
            guard let topic = metadata.topics[id] else { continue }
            let wanted = MetadataImage.zoneList(metadata.configurations[.topic(topic.name)]?[ZoneConfigKey.leaders])
            for index in topic.partitionIndexes {
                guard let state = topic[index] else { continue }
                let name = "\(topic.name)-\(index)"
                if !state.hasLeader, metadata.isCloudTopic(topic.name) { return "\(name) has no owner" }
                if let complaint = self.complaint(name, state, brokers) { return complaint }
                if let better = zones.better(state, wanted: wanted, among: brokers) {
                    return "\(name) has leader \(state.leader), but its zone requires leader \(better)"
                }
            }
        }
        return nil
    }

    /// Whether too few replicas with all committed records are running. The partition has no leader then, or the high
    /// watermark cannot advance because the ISR is smaller than `min.insync.replicas`.
    func isShort(_ key: TopicPartition) -> Bool {
        guard let state = self.watch.memory.metadata.partition(key) else { return true }
        let brokers = Set(self.cluster.running.map(\.id))
        let needed = min(self.cluster.shape.minInsyncReplicas, state.replicas.count)
        return state.isr.filter { brokers.contains($0) }.count < needed
    }

    private func complaint(_ name: String, _ state: PartitionState, _ brokers: Set<NodeID>) -> String? {
        let alive = state.replicas.filter { brokers.contains($0) }
        let mayLead = (state.isr + state.eligibleLeaders).filter { brokers.contains($0) }
        // No running replica may become leader.
        if mayLead.isEmpty, !state.hasLostLastLog || alive != state.replicas { return nil }
        guard state.hasLeader else { return "\(name) has no leader" }
        let isr = state.isr.filter { brokers.contains($0) }
        guard isr.sorted() == alive.sorted() else {
            return "\(name) has ISR \(state.isr) of replicas \(state.replicas)"
        }
        return nil
    }
}

/// Determines which zones should lead a topic. It is independent of the production code.
package struct LeadingZones {
    /// The zone of each node.
    private let zones: [NodeID: String]
    private let drained: Set<String>

    package init(of zones: [NodeID: String], drained: [String]) {
        self.zones = zones
        self.drained = Set(drained)
    }

    /// A running in-sync replica that should be leader instead of the current one; nil if there is none. For drained
    /// zones, only the leaders in other zones are checked.
    ///
    /// - Parameter wanted: the preferred zones of the topic, the most preferred first.
    package func better(_ state: PartitionState, wanted: [String], among brokers: Set<NodeID>) -> NodeID? {
        guard state.hasLeader else { return nil }
        func place(_ node: NodeID) -> Int { wanted.firstIndex { $0 == self.zones[node] } ?? wanted.count }
        func isDrained(_ node: NodeID) -> Bool { self.zones[node].map { self.drained.contains($0) } ?? false }
        return state.isr.first {
            brokers.contains($0) && !isDrained($0) && (isDrained(state.leader) || place($0) < place(state.leader))
        }
    }
}
