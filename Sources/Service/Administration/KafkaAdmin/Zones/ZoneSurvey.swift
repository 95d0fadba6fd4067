package import Client
package import Core
import Metadata

/// The zones of a cluster, derived from its metadata.
package struct ZoneSurvey: Equatable, Sendable {
    /// One zone.
    package struct Zone: Equatable, Sendable {
        /// The `broker.rack` of its brokers; nil for brokers without one.
        package var name: String?
        package var brokers: [NodeID] = []
        /// The fenced brokers.
        package var fenced: [NodeID] = []
        package var isDrained = false
        package var leaders = 0
        package var replicas = 0
        /// Partitions that would have fewer in-sync replicas than `min.insync.replicas` without this zone.
        package var endangered = 0
        /// The partitions that a drained zone still leads, and those of them without an in-sync replica outside of
        /// drained zones. Sorted by topic and index.
        package var remainingLeaders: [TopicPartition] = []
        package var stuck: [TopicPartition] = []
    }

    /// Sorted by name, brokers without a zone last.
    package private(set) var zones: [Zone] = []

    /// - Parameters:
    ///   - drained: the drained zones.
    ///   - minInsyncReplicas: by topic; 1 if it is not known.
    ///   - cloudTopics: any broker can lead their partitions, so they depend on no zone.
    package init(
        _ cluster: DescribedCluster, topics: [TopicMetadata], drained: [String],
        minInsyncReplicas: [String: Int] = [:], cloudTopics: Set<String> = []
    ) {
        var racks: [NodeID: String] = [:]
        for broker in cluster.brokers { racks[broker.node] = broker.rack }
        let names: [String?] =
            Set(racks.values).union(drained).sorted() + (cluster.brokers.allSatisfy { $0.rack != nil } ? [] : [nil])
        var places: [String?: Int] = [:]
        for (place, name) in names.enumerated() {
            places[name] = place
            self.zones.append(Zone(name: name, isDrained: name.map { drained.contains($0) } ?? false))
        }
        for broker in cluster.brokers {
            guard let place = places[broker.rack] else { continue }
            self.zones[place].brokers.append(broker.node)
            if cluster.fenced.contains(broker.node) { self.zones[place].fenced.append(broker.node) }
        }
        let hasOpenBroker = self.zones.contains { !$0.isDrained && $0.brokers.count > $0.fenced.count }
        let isMeaningful = ZoneRisk.isMeaningful(cluster.brokers.map(\.rack))
        for topic in topics.sorted(by: { $0.name < $1.name }) {
            for (index, partition) in topic.partitions.enumerated() {
                for replica in partition.replicas {
                    if let place = places[racks[replica]] { self.zones[place].replicas += 1 }
                }
                if partition.leader >= 0, let place = places[racks[partition.leader]] {
                    self.zones[place].leaders += 1
                    if self.zones[place].isDrained {
                        let name = TopicPartition(topic: topic.name, partition: PartitionIndex(Int32(index)))
                        let isStuck = partition.isr.allSatisfy { racks[$0].map { drained.contains($0) } ?? false }
                        self.zones[place].remainingLeaders.append(name)
                        if isStuck, !cloudTopics.contains(topic.name) || !hasOpenBroker {
                            self.zones[place].stuck.append(name)
                        }
                    }
                }
                guard isMeaningful, !cloudTopics.contains(topic.name) else { continue }
                let minimum = min(minInsyncReplicas[topic.name] ?? 1, partition.replicas.count)
                let lost = ZoneRisk.zones(isr: partition.isr, minInsyncReplicas: minimum) { racks[$0] }
                for zone in lost {
                    if let place = places[zone] { self.zones[place].endangered += 1 }
                }
            }
        }
    }

    package func zone(_ name: String) -> Zone? { self.zones.first { $0.name == name } }
}

extension ZoneSurvey.Zone {
    /// The state in one word.
    package var state: String {
        guard self.isDrained else { return "leads" }
        return self.leaders == 0 ? "drained" : "draining"
    }
}
