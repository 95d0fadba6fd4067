import Administration
import Broker
import Client
import Coordination
import Core
import Messages
import Metadata
import Wire

/// Reads from `__consumer_offsets` when groups committed their offsets, because no API returns that. This works with every
/// Kafka broker.
enum CommitTimeReader {
    /// For each group, the time of the last commit in each partition. A group is missing if the user may not read the topic,
    /// or if the end of its log is not reached within `timeout`. Each log is read once.
    static func times(of groups: [String], _ admin: Admin, timeout: Interval) async
        -> [GroupID: [TopicPartition: Timestamp]]
    {
        var times: [GroupID: [TopicPartition: Timestamp]] = [:]
        guard !groups.isEmpty else { return times }
        let wanted = Set(groups.map { GroupID($0) })
        do {
            let count = try await admin.topics([InternalTopic.offsets]).first?.partitions.count ?? 0
            guard count > 0 else { return times }
            for index in Set(groups.map { CoordinatorKey.partition(of: $0, count: count) }).sorted() {
                let log = TopicPartition(topic: InternalTopic.offsets, partition: index)
                times.merge(await self.times(of: wanted, in: log, admin, timeout: timeout)) { $1 }
            }
        } catch {
            // Most users of a secured cluster have no access to this topic.
        }
        return times
    }

    private static func times(of groups: Set<GroupID>, in log: TopicPartition, _ admin: Admin, timeout: Interval) async
        -> [GroupID: [TopicPartition: Timestamp]]
    {
        do {
            return try await admin.cluster.fold(log, into: [:], timeout: timeout) { times, record in
                guard let encoded = record.key.map({ EncodedRecord(key: $0, value: record.value) }),
                    case .offset(let key, let value, _) = try GroupRecord.decode(encoded, producer: nil),
                    groups.contains(GroupID(key.group))
                else { return }
                let partition = TopicPartition(topic: key.topic, partition: key.partition)
                times[GroupID(key.group), default: [:]][partition] = value?.commitTimestamp
            }
        } catch {
            // The other logs may still be readable.
            return [:]
        }
    }
}
