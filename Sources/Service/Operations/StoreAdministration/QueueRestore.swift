import Broker
import Coordination
import Core
import Metadata
import Wire

/// Makes the records with which the share groups of a restored cluster begin. No side effects.
///
/// The groups follow from their states. Each share coordinator writes its own backups, so a group may have a state in only
/// some partitions of a topic. It reads the others from their beginning.
struct QueueRestore {
    /// The metadata of the restored cluster.
    private let image: MetadataImage
    /// Where the restored log of a partition ends.
    private let end: (TopicImage, PartitionIndex) -> Offset
    private var states: [ExactText: [TopicIDPartition: ShareState]] = [:]

    init(_ image: MetadataImage, end: @escaping (TopicImage, PartitionIndex) -> Offset) {
        self.image = image
        self.end = end
    }

    /// Takes the backup of a partition of `__share_group_state`.
    mutating func add(_ backup: Backup) throws(DamagedObject) {
        for record in backup.records {
            let decoded: ShareRecord?
            do {
                decoded = try ShareRecord.decode(EncodedRecord(key: record.key, value: record.value), producer: nil)
            } catch {
                throw DamagedObject(key: backup.key, reason: "the state of a share group is invalid: \(error)")
            }
            // A backup at another place is from a `__share_group_state` that was deleted.
            guard case .snapshot(let key, let snapshot?) = decoded, self.image.partition(key.partition) != nil,
                self.partition(of: key.coordinatorKey, in: InternalTopic.shares).map(Backup.Subject.shares)
                    == backup.subject
            else { continue }
            self.states[key.group, default: [:]][key.partition] = snapshot.state
        }
    }

    /// - Parameter others: the groups that have committed offsets, and so are no share groups.
    func records(except others: Set<ExactText>, at time: Timestamp) throws(UnstorableValue) -> [Backup.Record] {
        var records: [Backup.Record] = []
        for (group, states) in self.states.sorted(by: { $0.key < $1.key }) where !others.contains(group) {
            guard let coordinator = self.partition(of: group.text, in: InternalTopic.offsets) else { continue }
            let topics = Set(states.keys.map(\.topicID)).sorted().compactMap { self.image.topic(id: $0) }
            for record in GroupRecord.restoring(shareGroup: group.text, of: topics, in: self.image) {
                let encoded = try record.encoded()
                records.append(Backup.Record(partition: coordinator, key: encoded.key, value: encoded.value ?? .empty))
            }
            for topic in topics {
                for index in topic.partitionIndexes {
                    let key = SharePartitionKey(
                        group: group, partition: TopicIDPartition(topicID: topic.id, partition: index))
                    let state = states[key.partition] ?? ShareState(startOffset: 0)
                    let encoded = try ShareRecord(
                        restoring: key, start: state.startOffset, ranges: state.ranges, end: self.end(topic, index),
                        at: time
                    ).encoded()
                    guard let place = self.partition(of: key.coordinatorKey, in: InternalTopic.shares) else { continue }
                    records.append(
                        Backup.Record(
                            partition: place, topic: .shares, key: encoded.key, value: encoded.value ?? .empty))
                }
            }
        }
        return records
    }

    /// Nil if the restored cluster lacks that internal topic.
    private func partition(of key: String, in topic: String) -> PartitionIndex? {
        guard let count = self.image.topic(named: topic)?.partitions.count, count > 0 else { return nil }
        return CoordinatorKey.partition(of: key, count: count)
    }
}
