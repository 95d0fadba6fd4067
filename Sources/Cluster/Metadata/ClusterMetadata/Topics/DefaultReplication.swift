package import Core

/// The replication of topics for which no request and no config chooses one.
///
/// The controller stores the default minimum as an ordinary `min.insync.replicas` of the topic, so that every leader
/// follows it, also one of an earlier release or of Kafka. Hidden configs tell what is a default and what was chosen.
/// The value of each is its version.
package enum DefaultReplication {
    /// The number of replicas, if the cluster has that many brokers.
    package static let factor = 3
    /// `min.insync.replicas` of a topic with at least `factor` replicas.
    package static let minimum = 2
    package static let minimumKey = "min.insync.replicas"

    /// Of a topic that named no factor and got fewer than `factor` replicas. A reassignment deletes it.
    package static let growingMark = "apus.replicas.growing"
    /// Of an internal topic that was reassigned. The other internal topics grow without a mark.
    package static let reassignedMark = "apus.replicas.reassigned"
    /// Of a topic whose `min.insync.replicas` the controller has set.
    package static let minimumMark = "apus.minimum.default"
    package static let topicMarks: [String] = [Self.growingMark, Self.reassignedMark, Self.minimumMark]
    /// Beside the loss reports: a client has set the cluster's `min.insync.replicas` to 1. A new cluster stores that value too.
    package static let chosenMark = "apus.minimum.chosen"
    package static let markVersion = "1"

    /// Whether the `min.insync.replicas` among the configs of a topic is the default.
    package static func hasDefaultMinimum(_ configs: [String: String]) -> Bool {
        configs[Self.minimumMark] != nil && configs[Self.minimumKey] == String(Self.minimum)
    }

    /// The configs of a topic without the marks and the default minimum.
    package static func chosen(among configs: [String: String]) -> [String: String] {
        var chosen = configs.filter { !Self.topicMarks.contains($0.key) }
        if Self.hasDefaultMinimum(configs) { chosen[Self.minimumKey] = nil }
        return chosen
    }

    /// The client id of a broker's balancer, whose reassignments do not end the growth of a topic.
    package static func balancerID(of broker: NodeID) -> String { "broker-\(broker)-balancer" }

    package static func isBalancer(clientID: String) -> Bool {
        clientID.hasPrefix("broker-") && clientID.hasSuffix("-balancer")
    }

    /// The broker configs that choose the replication factor of an internal topic, its own first.
    package static func factorKeys(ofInternal topic: String) -> [String] {
        let offsets = "offsets.topic.replication.factor"
        switch topic {
        case InternalTopic.transactions: return ["transaction.state.log.replication.factor"]
        case InternalTopic.shares: return ["share.coordinator.state.topic.replication.factor", offsets]
        default: return [offsets]
        }
    }
}

extension TopicImage {
    /// The number of replicas of a partition that is added. One that is being reassigned has its old and new replicas.
    package var factorOfNewPartitions: Int {
        (self.partitions.first { !$0.isReassigning } ?? self.partitions.first)?.replicationFactor ?? 0
    }
}
