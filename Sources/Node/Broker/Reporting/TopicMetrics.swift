import Core
import Metadata
package import Replicas
package import Serving
import Synchronization
package import System

/// The traffic and size of each topic on this broker. They are computed when the metrics are read.
package final class TopicMetrics: Sendable {
    private struct Reading: Sendable {
        var traffic: [String: Traffic] = [:]
        var localBytes: [String: Int64] = [:]
        var leaderBytes: [String: Int64] = [:]
        var omittedCount = 0
    }

    private let replication: ReplicaServices
    private let metadata: PublishedMetadata
    private let topicsMax: Int
    private let traffic = Mutex(TopicTraffic())
    private let recent = RecentValue<Reading>(age: .seconds(1))

    /// The label of all topics beyond the limit. It is not a valid name of a topic.
    private static let other = "(other)"

    /// - Parameter topicsMax: counts the topics of the cluster, so that all brokers name the same ones and a sum over
    ///   brokers is complete.
    package init(replication: ReplicaServices, metadata: PublishedMetadata, topicsMax: Int) {
        self.replication = replication
        self.metadata = metadata
        self.topicsMax = topicsMax
    }

    package func register(in registry: MetricRegistry) {
        guard self.topicsMax > 0 else { return }
        registry.counters("apus_topic_produced_bytes_total", "Bytes appended for producers and mirrors, as stored.") {
            Self.samples(self.current.traffic.mapValues(\.bytesIn))
        }
        registry.counters("apus_topic_produced_records_total", "Records appended for producers and mirrors.") {
            Self.samples(self.current.traffic.mapValues(\.recordsIn))
        }
        registry.counters("apus_topic_consumed_bytes_total", "Record bytes fetched by consumers.") {
            Self.samples(self.current.traffic.mapValues(\.bytesOut))
        }
        registry.gauges("apus_topic_size_bytes", "Size of leader partitions, with what is only in the object store.") {
            Self.samples(self.current.leaderBytes)
        }
        registry.gauges("apus_topic_disk_bytes", "Size of all replicas on this broker's disks.") {
            Self.samples(self.current.localBytes)
        }
        registry.gauge("apus_topics_omitted", "Topics of the cluster beyond apus.metrics.topics.max.") {
            Double(self.current.omittedCount)
        }
    }

    private var current: Reading { self.recent.value(now: self.replication.clock.monotonic) { self.read() } }

    private func read() -> Reading {
        let image = self.metadata.current.image
        let named = Set(image.firstTopics(limitedTo: self.topicsMax, size: { _ in 1 }).map(\.id))
        var reading = Reading()
        reading.omittedCount = image.topics.count - named.count
        var replicas: [TopicTraffic.Reading] = []
        for replica in self.replication.replicas.all where image.topic(id: replica.id.topicID) != nil {
            let topic = named.contains(replica.id.topicID) ? replica.topicPartition.topic : Self.other
            replicas.append((id: replica.id, topic: topic, traffic: Traffic(replica.traffic.totals)))
            reading.localBytes[topic, default: 0] += replica.localLogBytes
            reading.leaderBytes[topic, default: 0] += replica.leaderLog?.logBytes ?? 0
        }
        reading.traffic = self.traffic.withLock { traffic in
            traffic.update(replicas)
            return traffic.totals
        }
        return reading
    }

    private static func samples(_ values: [String: Int64]) -> [MetricRegistry.Sample] {
        values.sorted { $0.key < $1.key }.map { entry -> MetricRegistry.Sample in
            (labels: ["topic": entry.key], value: Double(entry.value))
        }
    }
}
