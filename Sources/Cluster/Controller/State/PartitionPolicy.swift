import Core
import Metadata

/// The configs that affect elections, from an image and the defaults of this node.
struct PartitionPolicy: Sendable {
    /// The controller node, whose dynamic configs apply.
    let nodeID: NodeID
    let minInsyncReplicas: Int
    let isUncleanLeaderElectionEnabled: Bool
    /// Brokers that were fenced early, less than a session ago.
    var newlyFenced: Set<NodeID> = []
    /// Brokers that were fenced early before that, and still send heartbeats.
    var lingering: Set<NodeID> = []
    /// Brokers that are the last choice as leaders.
    var suspected: Set<NodeID> = []

    static let minInsyncReplicasKey = "min.insync.replicas"
    static let uncleanLeaderElectionKey = "unclean.leader.election.enable"

    /// The topic's `min.insync.replicas`. Each partition may have fewer replicas.
    func minInsyncReplicas(of topic: TopicImage, in image: MetadataImage) -> Int {
        let configured = image.dynamicValue(topic: topic.name, key: Self.minInsyncReplicasKey).flatMap { Int($0) }
        return configured ?? self.minInsyncReplicas
    }

    /// Whether an unclean election would give up records that only an early fence has put out of reach.
    func awaitsReplica(of partition: PartitionState) -> Bool {
        !self.newlyFenced.isDisjoint(with: partition.replicas) || !self.lingering.isDisjoint(with: partition.isr)
            || !self.lingering.isDisjoint(with: partition.eligibleLeaders)
    }

    /// Whether unclean elections are allowed.
    func allowsUncleanElection(of topic: String, in image: MetadataImage) -> Bool {
        let key = Self.uncleanLeaderElectionKey
        let configured =
            image.configurations[.topic(topic)]?[key] ?? image.configurations[.broker(self.nodeID)]?[key]
            ?? image.configurations[.defaultBroker]?[key]
        guard let configured else { return self.isUncleanLeaderElectionEnabled }
        return configured.lowercased() == "true"
    }
}
