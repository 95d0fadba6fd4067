package import Core
import Metadata
package import Replication
import Synchronization

/// The replicas on this broker by topic name and by topic id.
package final class ReplicaRegistry: Sendable {
    private struct Index {
        var byID: [TopicIDPartition: Partition] = [:]
        var byName: [TopicPartition: Partition] = [:]
        var byTopic: [TopicID: Set<PartitionIndex>] = [:]
        /// The replicas in order when `all` was last read, which every checkpoint does.
        var inOrder: [Partition] = []
        /// The replicas that were added or removed since `inOrder` was stored.
        var changedIDs: Set<TopicIDPartition> = []
        var changes = 0

        mutating func changed(_ id: TopicIDPartition) {
            self.changedIDs.insert(id)
            self.changes += 1
        }
    }

    private let index = Mutex(Index())
    /// The `flush.ms` of the replicas whose topic sets it.
    private let flushIntervals = Mutex<[TopicIDPartition: Interval]>([:])
    /// What the tables have committed. Locked before the index and before any partition.
    private let tablePositions = Mutex<[TopicID: [PartitionIndex: EpochEndOffset]]>([:])
    /// Whether retention waits for share groups. Locked before the index and before any partition.
    private let awaitsQueues = Mutex(false)

    package init() {}

    package subscript(id: TopicIDPartition) -> Partition? { self.index.withLock { $0.byID[id] } }

    package subscript(name: TopicPartition) -> Partition? { self.index.withLock { $0.byName[name] } }

    /// All replicas in the order of their topics' names.
    package var all: [Partition] {
        let (known, changedIDs, added, changes) = self.index.withLock { index in
            let byID = index.byID
            return (index.inOrder, index.changedIDs, index.changedIDs.compactMap { byID[$0] }, index.changes)
        }
        guard !changedIDs.isEmpty else { return known }
        // Without the lock, because there may be many replicas. The sort takes linear time for the part that is in order.
        let kept = known.filter { !changedIDs.contains($0.id) }
        let sorted = added.isEmpty ? kept : Self.sorted(kept + added)
        self.index.withLock { index in
            guard index.changes == changes else { return }
            index.inOrder = sorted
            index.changedIDs = []
        }
        return sorted
    }

    /// The replicas of some topics, in the same order as in `all`.
    package func partitions(of topics: some Sequence<TopicID>) -> [Partition] {
        let topics = Array(topics)
        let partitions = self.index.withLock { index in
            topics.flatMap { topic in
                index.byTopic[topic, default: []].compactMap { index.byID[.init(topicID: topic, partition: $0)] }
            }
        }
        return Self.sorted(partitions)
    }

    private static func sorted(_ partitions: [Partition]) -> [Partition] {
        partitions.sorted { ($0.topicPartition, $0.id) < ($1.topicPartition, $1.id) }
    }

    /// The number of added and removed replicas.
    package var changes: Int { self.index.withLock { $0.changes } }

    package func add(_ partition: Partition) {
        self.awaitsQueues.withLock { (isOn) -> Void in
            if isOn { partition.holdAllForQueues(true) }
            self.index.withLock { index in
                index.byID[partition.id] = partition
                index.byName[partition.topicPartition] = partition
                index.byTopic[partition.id.topicID, default: []].insert(partition.id.partition)
                index.changed(partition.id)
            }
        }
        self.tablePositions.withLock { (known) -> Void in
            if let positions = known[partition.id.topicID] {
                partition.noteTablePosition(positions[partition.id.partition])
            }
        }
    }

    /// Replaces the committed positions of a topic's table, also for replicas that are added later. Retention and compaction
    /// stop at them, and a replica without a position keeps all its records.
    package func noteTablePositions(_ positions: [PartitionIndex: EpochEndOffset], of topic: TopicID) {
        self.tablePositions.withLock { (known) -> Void in
            known[topic] = positions.isEmpty ? nil : positions
            for partition in self.partitions(of: [topic]) {
                partition.noteTablePosition(positions[partition.id.partition])
            }
        }
    }

    /// Begins or ends the wait of retention for share groups. During it, a replica keeps all records until it learns what
    /// the groups need.
    package func awaitQueues(_ isOn: Bool) {
        self.awaitsQueues.withLock { (wasOn) -> Void in
            guard wasOn != isOn else { return }
            wasOn = isOn
            for partition in self.all { partition.holdAllForQueues(isOn) }
        }
    }

    /// Stores the topic's `flush.ms`.
    func noteFlushInterval(of partition: Partition, milliseconds: Int64) {
        self.flushIntervals.withLock { intervals in
            intervals[partition.id] = milliseconds == .max ? nil : .milliseconds(milliseconds)
        }
    }

    /// The replicas whose topic sets `flush.ms`, in ascending order. In most clusters there are none.
    var flushedByTime: [(partition: Partition, interval: Interval)] {
        self.flushIntervals.withLock { $0 }.sorted { $0.key < $1.key }.compactMap { id, interval in
            self[id].map { ($0, interval) }
        }
    }

    package func remove(_ partition: Partition) {
        self.flushIntervals.withLock { $0[partition.id] = nil }
        self.index.withLock { index in
            index.byID[partition.id] = nil
            index.byTopic[partition.id.topicID]?.remove(partition.id.partition)
            if index.byTopic[partition.id.topicID]?.isEmpty == true { index.byTopic[partition.id.topicID] = nil }
            index.changed(partition.id)
            // A new topic with the same name may have replaced the entry.
            if index.byName[partition.topicPartition] === partition { index.byName[partition.topicPartition] = nil }
        }
    }
}
