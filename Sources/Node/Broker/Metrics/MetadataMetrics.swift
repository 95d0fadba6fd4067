package import Core
package import Metadata
package import Serving
package import System

/// The metrics of the cluster metadata, which all nodes have.
package final class MetadataMetrics: Sendable {
    private let metadata: PublishedMetadata
    private let nodeID: NodeID
    private let clock: NodeClock
    private let census = RecentValue<MetadataCensus>(age: .seconds(1))

    /// Registers all metrics. Their values are computed when they are read.
    package init(registry: MetricRegistry, metadata: PublishedMetadata, nodeID: NodeID, clock: NodeClock = .system) {
        self.metadata = metadata
        self.nodeID = nodeID
        self.clock = clock
        registry.gauge("apus_controller_active", "1 while this node is the active controller.") {
            self.metadata.current.controller == self.nodeID ? 1 : 0
        }
        registry.gauge("apus_controller_known", "1 while this node knows an active controller.") {
            self.metadata.current.controller == .none ? 0 : 1
        }
        registry.gauge("apus_metadata_applied_offset", "Offset up to which the metadata log is applied.") {
            Double(self.metadata.current.endOffset.rawValue)
        }
        self.register(registry, "apus_cluster_brokers_fenced", "Registered brokers that are fenced.", \.fencedBrokers)
        self.register(
            registry, "apus_cluster_brokers_active", "Registered brokers that are not fenced.", \.activeBrokers)
        self.register(registry, "apus_cluster_topics", "Topics of the cluster.", \.topics)
        self.register(registry, "apus_cluster_partitions", "Partitions of the cluster.", \.partitions)
        self.register(
            registry, "apus_cluster_partitions_offline", "Partitions without a leader.",
            \.offlinePartitions)
        self.register(
            registry, "apus_cluster_partitions_off_preferred_leader",
            "Partitions whose leader is not the preferred replica.", \.partitionsOffPreferredLeader)
        registry.gauges("apus_cluster_replicas", "Replicas assigned to a broker. Only the active controller has it.") {
            self.assignedReplicas()
        }
    }

    private func assignedReplicas() -> [MetricRegistry.Sample] {
        guard self.metadata.current.controller == self.nodeID else { return [] }
        let census = self.census.value(now: self.clock.monotonic) { MetadataCensus(self.metadata.current.image) }
        return census.replicas.sorted { $0.key < $1.key }.map { entry -> MetricRegistry.Sample in
            (labels: MetricLabels([("broker", "\(entry.key.rawValue)")]), value: Double(entry.value))
        }
    }

    private func register(
        _ registry: MetricRegistry, _ name: MetricName, _ help: String,
        _ figure: any KeyPath<MetadataCensus, Int> & Sendable
    ) {
        registry.gauge(name, help) {
            let census = self.census.value(now: self.clock.monotonic) { MetadataCensus(self.metadata.current.image) }
            return Double(census[keyPath: figure])
        }
    }
}

/// The numbers of brokers, topics and partitions in the metadata.
package struct MetadataCensus: Equatable, Sendable {
    package var topics = 0
    package var partitions = 0
    package var offlinePartitions = 0
    /// Partitions whose leader is not the preferred one. This is the first replica, unless zones determine another one.
    package var partitionsOffPreferredLeader = 0
    package var fencedBrokers = 0
    package var activeBrokers = 0
    /// Omits brokers without replicas.
    package var replicas: [NodeID: Int] = [:]

    package init() {}

    package init(_ image: MetadataImage) {
        for broker in image.brokers.values {
            if broker.isFenced { self.fencedBrokers += 1 } else { self.activeBrokers += 1 }
        }
        for id in image.topics.sortedKeys() {
            guard let topic = image.topics[id] else { continue }
            self.topics += 1
            self.partitions += topic.partitions.count
            let preference = image.leaderPreference(ofTopic: topic.name)
            for partition in topic.partitions {
                for broker in partition.replicas { self.replicas[broker, default: 0] += 1 }
                if !partition.hasLeader {
                    self.offlinePartitions += 1
                } else if partition.leader
                    != preference.preferredLeader(of: partition.replicas, brokers: image.brokers)
                {
                    self.partitionsOffPreferredLeader += 1
                }
            }
        }
    }
}
