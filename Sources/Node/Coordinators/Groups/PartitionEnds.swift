import ApusCore
import ClusterMetadata
import Configuration
import KafkaProtocol
import LogStorage
import Replicas
import Replication
import Serving

/// Finds the high watermarks of partitions, also of those with a leader on another broker.
final class PartitionEnds: Sendable {
    private let services: CoordinatorServices
    private let replicas: LocalReplicas
    private let queues: PeerQueues<HighWatermarkBatch>

    init(services: CoordinatorServices, replicas: LocalReplicas, access: PeerAccess) {
        self.services = services
        self.replicas = replicas
        self.queues = PeerQueues(services: services, access: access, name: "high-watermarks")
    }

    func stop() { self.queues.stop() }

    /// The high watermarks that were available in time. Do not call it on an event loop.
    func highWatermarks(of partitions: Set<TopicPartition>, patience: Interval) -> [TopicPartition: Offset] {
        let image = self.services.metadata.current.image
        var found: [TopicPartition: Offset] = [:]
        var byLeader: [NodeID: [TopicPartition]] = [:]
        for partition in partitions {
            guard let state = image.partition(partition), state.hasLeader else { continue }
            if state.leader == self.services.configuration.nodeID {
                found[partition] = self.localEnd(of: partition)
            } else {
                byLeader[state.leader, default: []].append(partition)
            }
        }
        let awaited = AwaitedValues<[TopicPartition: Offset]>(count: byLeader.count)
        for (leader, partitions) in byLeader {
            let item = HighWatermarkBatch.Item(partitions: partitions.sorted()) { awaited.add($0) }
            if !self.queues.add(item, to: leader, image) { awaited.add([:]) }
        }
        for ends in awaited.wait(atMost: patience) { found.merge(ends) { $1 } }
        return found
    }

    private func localEnd(of name: TopicPartition) -> Offset? {
        guard case .here(let partition) = self.replicas.replica(name) else { return nil }
        let query = OffsetQuery(
            timestamp: ListOffsetsTimestamp.latest, currentLeaderEpoch: nil, isolation: .highWatermark, leaderOnly: true
        )
        guard case .success(let end) = partition.offset(for: query) else { return nil }
        return end.offset
    }
}

/// ListOffsets, key 2, to another broker: the high watermarks of the partitions that it leads.
enum HighWatermarkBatch: PeerBatch {
    struct Item: Sendable {
        /// In ascending order, without duplicates.
        var partitions: [TopicPartition]
        /// Called once with the offsets that the broker returned.
        var completion: @Sendable ([TopicPartition: Offset]) -> Void
    }

    /// One item at a time: a partition must not occur twice in a request.
    static let itemsMax = 1

    static func request(for items: [Item]) -> ListOffsetsRequest {
        var request = ListOffsetsRequest()
        request.replicaId = .none
        for partition in items.flatMap(\.partitions) {
            if request.topics.last?.name != partition.topic {
                var topic = ListOffsetsRequest.ListOffsetsTopic()
                topic.name = partition.topic
                request.topics.append(topic)
            }
            var wanted = ListOffsetsRequest.ListOffsetsPartition()
            wanted.partitionIndex = partition.partition
            wanted.timestamp = ListOffsetsTimestamp.latest
            request.topics[request.topics.count - 1].partitions.append(wanted)
        }
        return request
    }

    static func answer(_ items: [Item], with response: ListOffsetsResponse?) {
        var ends: [TopicPartition: Offset] = [:]
        for topic in response?.topics ?? [] {
            for partition in topic.partitions where partition.errorCode == .noError {
                ends[TopicPartition(topic: topic.name, partition: partition.partitionIndex)] = partition.offset
            }
        }
        for item in items { item.completion(ends) }
    }
}
