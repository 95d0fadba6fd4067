import Client
import Core
import System
import Wire

/// A member of the consumer group, which reads and commits during the whole run.
final class WorkloadMember: GroupConsumerHandler, @unchecked Sendable {
    // Unchecked: the state is accessed on the loop.
    /// Set when the member has left the group, or has failed.
    let ended = OneShot<ClientError?>()
    private let place: Int
    private let record: RunRecord
    private let clusters: [ClusterClient]
    private let loop: EventLoop
    private var consumer: GroupConsumer?

    static let group = "chaos-readers"

    /// - Parameter place: the number of the member, from 0 on.
    init(place: Int, group: String, coordination: ClusterClient, fetching: ClusterClient, record: RunRecord) {
        self.place = place
        self.record = record
        self.clusters = [coordination, fetching]
        self.loop = fetching.loop
        var configuration = GroupConsumerConfiguration(
            group: group, topics: Set(record.written.map(\.topic)).sorted())
        configuration.commitInterval = .milliseconds(500)
        configuration.heartbeatInterval = .milliseconds(500)
        self.consumer = GroupConsumer(configuration, coordination: coordination, fetching: fetching, handler: self)
    }

    func start() { self.loop.execute { self.consumer?.start() } }

    /// Commits and leaves the group.
    func leave() { self.loop.execute { self.consumer?.leave() } }

    /// Stops without leaving the group.
    func close() {
        self.loop.execute {
            self.consumer = nil
            for cluster in self.clusters { cluster.close() }
        }
    }

    func consume(_ batch: FetchedBatch) -> Offset {
        let key = TopicPartition(topic: batch.topic, partition: batch.partition)
        guard let place = self.record.places[key] else { return batch.nextOffset }
        let offsets = batch.firstOffset.rawValue..<max(batch.firstOffset, batch.nextOffset).rawValue
        let first = max(offsets.lowerBound, batch.batch.header.baseOffset.rawValue)
        let now = self.loop.now
        self.record.change { $0.group?.read(first..<max(first, offsets.upperBound), of: place, at: now) }
        return batch.nextOffset
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        switch event {
        case .began, .reachedEnd: break
        case .reset, .outOfRange, .truncated, .failed: self.record.fail("reading \(topic)-\(partition): \(event)")
        }
    }

    func noticed(_ event: GroupConsumerEvent) {
        let place = self.place
        switch event {
        case .assigned(let partitions, let generation):
            self.record.change { $0.group?.assigned(partitions.count, to: place, in: generation) }
        case .released: self.record.change { $0.group?.assigned(nil, to: place, in: nil) }
        case .committed(let offsets):
            let places = self.record.places
            self.record.change { contents in
                for (partition, offset) in offsets {
                    if let place = places[partition] { contents.group?.committed(offset.rawValue, of: place) }
                }
            }
        case .ended(let error):
            self.record.change { $0.group?.assigned(nil, to: place, in: nil) }
            if let error { self.record.fail("a member of the group ended: \(error)") }
            self.ended.give(error)
        }
    }
}
