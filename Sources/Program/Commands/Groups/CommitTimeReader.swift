import Administration
import Broker
import Client
import Coordination
import Core
import Messages
import Metadata
import Wire

/// Reads from `__consumer_offsets` when a group committed its offsets, because no API returns that. This works with every
/// Kafka broker.
enum CommitTimeReader {
    /// The time of the last commit for each partition. Empty if the user may not read the topic, or if its end is not
    /// reached within `timeout`.
    static func times(of group: String, _ admin: Admin, timeout: Interval) async -> [TopicPartition: Timestamp] {
        do {
            guard let count = try await admin.topics([InternalTopic.offsets]).first?.partitions.count, count > 0 else {
                return [:]
            }
            let log = TopicPartition(
                topic: InternalTopic.offsets, partition: CoordinatorKey.partition(of: group, count: count))
            return try await admin.cluster.fold(log, into: [:], timeout: timeout) { times, record in
                guard let encoded = record.key.map({ EncodedRecord(key: $0, value: record.value) }),
                    case .offset(let key, let value, _) = try GroupRecord.decode(encoded, producer: nil),
                    GroupID(key.group) == GroupID(group)
                else { return }
                times[TopicPartition(topic: key.topic, partition: key.partition)] = value?.commitTimestamp
            }
        } catch {
            // Most users of a secured cluster have no access to this topic.
            return [:]
        }
    }
}
