package import Core
package import Metadata

/// The leader partitions of a broker that would fall below `min.insync.replicas` if one zone failed.
package struct ZoneRiskCensus: Equatable, Sendable {
    package var partitionCount = 0
    /// The zones whose failure would affect any partition, in ascending order. Brokers without a rack count as a zone
    /// with an empty name.
    package var zones: [String] = []
    /// An affected partition for the log message: the first by topic and index.
    package var example: TopicPartition?

    package init() {}

    /// - Parameters:
    ///   - leader: the broker whose leader partitions are checked.
    ///   - defaultMinInsyncReplicas: `min.insync.replicas` for topics without their own value in the metadata.
    package init(_ image: MetadataImage, leader: NodeID, defaultMinInsyncReplicas: Int) {
        guard ZoneRisk.isMeaningful(image.brokers.values.lazy.map(\.rack)) else { return }
        let zone = { (broker: NodeID) in image.brokers[broker]?.rack }
        var zones: Set<String> = []
        image.topics.forEach { _, topic in
            // A broker in another zone takes over the partitions of a cloud topic.
            guard !image.isCloudTopic(topic.name) else { return }
            var minimum: Int?
            for (index, state) in zip(topic.partitionIndexes, topic.partitions) where state.leader == leader {
                let configured =
                    minimum ?? image.minInsyncReplicas(ofTopic: topic.name, node: leader) ?? defaultMinInsyncReplicas
                minimum = configured
                let needed = min(configured, state.replicas.count)
                guard ZoneRisk.isAtRisk(isr: state.isr, minInsyncReplicas: needed, zone: zone) else { continue }
                self.partitionCount += 1
                let lost = ZoneRisk.zones(isr: state.isr, minInsyncReplicas: needed, zone: zone)
                zones.formUnion(lost.map { $0 ?? "" })
                let partition = TopicPartition(topic: topic.name, partition: index)
                self.example = self.example.map { min($0, partition) } ?? partition
            }
        }
        self.zones = zones.sorted()
    }
}

extension MetadataImage {
    /// `min.insync.replicas` of a topic in the metadata of a node; nil if there is no valid value.
    package func minInsyncReplicas(ofTopic topic: String, node: NodeID) -> Int? {
        let key = "min.insync.replicas"
        let text =
            self.configurations[.topic(topic)]?[key] ?? self.configurations[.broker(node)]?[key]
            ?? self.configurations[.defaultBroker]?[key]
        return text.flatMap { Int($0) }.map { max(1, $0) }
    }
}
