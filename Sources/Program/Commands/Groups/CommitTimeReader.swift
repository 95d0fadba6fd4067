import ApusCore
import ClusterMetadata
import Coordinators
import EventLoop
import Groups
import KafkaClient
import KafkaRecords
import KafkaStoredMessages
import StateMachine

/// Reads from `__consumer_offsets` when a group committed its offsets, because no API returns that. This works with every
/// Kafka broker. Everything happens on the cluster's loop.
final class CommitTimeReader: ConsumerHandler, @unchecked Sendable {
    // Unchecked: created and used on the loop only.

    typealias Times = [TopicPartition: Timestamp]

    private let group: GroupID
    private let scratch = CompressionScratch()
    private var consumer: Consumer?
    private var times: Times = [:]
    private var continuation: CheckedContinuation<Times, Never>?

    private init(_ group: GroupID, _ continuation: CheckedContinuation<Times, Never>) {
        self.group = group
        self.continuation = continuation
    }

    /// The time of the last commit for each partition. Empty if the user may not read the topic, or if its end is not
    /// reached within `timeout`.
    static func times(of group: String, _ admin: Admin, timeout: Interval) async -> Times {
        let count: Int
        do {
            count = try await admin.topics([InternalTopic.offsets]).first?.partitions.count ?? 0
        } catch {
            // Most users of a secured cluster have no access to this topic.
            return [:]
        }
        guard count > 0 else { return [:] }
        let index = CoordinatorKey.partition(of: group, count: count)
        let cluster = admin.cluster
        return await withCheckedContinuation { continuation in
            let isAccepted = cluster.loop.execute {
                let reader = CommitTimeReader(GroupID(group), continuation)
                var configuration = ConsumerConfiguration()
                configuration.readsCommitted = true
                configuration.endsAtStableOffset = true
                reader.consumer = Consumer(configuration, cluster: cluster, handler: reader)
                reader.consumer?.assign([TopicPartition(topic: InternalTopic.offsets, partition: index): .earliest])
                // The timer keeps the reader alive until then.
                _ = cluster.loop.schedule(after: timeout) { reader.finish([:]) }
            }
            if !isAccepted { continuation.resume(returning: [:]) }
        }
    }

    func received(_ batch: FetchedBatch) {
        guard !batch.batch.header.isControl else { return }
        do {
            var records = try RecordIterator(batch.batch, scratch: self.scratch)
            while let record = try records.next() {
                guard let encoded = record.key.map({ EncodedRecord(key: $0, value: record.value) }),
                    case .offset(let key, let value, _) = try GroupRecord.decode(encoded, producer: nil),
                    GroupID(key.group) == self.group
                else { continue }
                self.times[TopicPartition(topic: key.topic, partition: key.partition)] = value?.commitTimestamp
            }
        } catch {
            // The record may be the last commit.
            self.finish([:])
        }
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        switch event {
        case .began, .reset, .truncated: break
        case .reachedEnd: self.finish(self.times)
        case .outOfRange, .failed: self.finish([:])
        }
    }

    private func finish(_ times: Times) {
        guard let continuation = self.continuation.take() else { return }
        self.consumer?.close()
        continuation.resume(returning: times)
    }
}
