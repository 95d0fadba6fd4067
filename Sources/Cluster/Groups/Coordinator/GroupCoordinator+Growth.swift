import ApusCore
import ClusterMetadata
import KafkaProtocol
import KafkaStoredMessages
import StateMachine

/// The added partitions for which groups still get the offset 0. OffsetFetch already returns it.
struct OwedStarts: Sendable {
    /// Contains no empty sets.
    fileprivate(set) var partitions: [GroupID: Set<TopicIDPartition>] = [:]
    fileprivate(set) var deadline = Instant.distantFuture

    mutating func remove(_ partition: TopicIDPartition, of group: GroupID) {
        self.partitions[group]?.remove(partition)
        if self.partitions[group]?.isEmpty == true { self.partitions[group] = nil }
    }
}

// A consumer without an offset begins at the end by default. It would skip what was written to an added partition before the
// group has noticed it.
extension GroupCoordinator {
    private static let startsPerTick = 5000
    private static let startsPause = Interval.seconds(1)
    /// A coordinator that accepts a commit has the metadata of this long ago, also if its clock differs.
    private static let metadataDelayMilliseconds: Int64 = 60_000

    /// Lets each group that has members or offsets for a topic begin at the start of its added partitions.
    ///
    /// - Parameter now: nil if the partitions are added at this moment. Otherwise an earlier coordinator may have seen
    ///   them, and a group that was active long after them is left alone: it has its offsets, or has begun later.
    mutating func oweStarts(for growths: [PartitionGrowth], recalledAt now: Timestamp?) {
        for growth in growths {
            guard let topic = self.environment.topics.image.topics[growth.topic] else { continue }
            let number = self.topics.number(of: topic.name)
            for position in self.groups.positionRange {
                guard let entry = self.groups[position: position], !RedriveGroup.matches(entry.id.text) else {
                    continue
                }
                let offsets = number.map { entry.offsets.entries(of: $0) } ?? []
                let lastCommit = offsets.filter { !self.isOfDeletedTopic($0, nil) }.map(\.commitTimestamp).max()
                guard lastCommit != nil || entry.group.hasConsumers(of: topic.name) else { continue }
                if let now, (lastCommit ?? now) - growth.time > Self.metadataDelayMilliseconds { continue }
                self.owedStarts.partitions[entry.id, default: []].formUnion(
                    growth.partitions.map { TopicIDPartition(topicID: topic.id, partition: PartitionIndex($0)) })
                self.owedStarts.deadline = Instant(nanoseconds: .min)
            }
        }
    }

    /// Commits offsets that are owed. They stay owed until their records are applied, so a refused append is repeated.
    mutating func commitOwedStarts(_ turn: inout Turn) {
        for (id, partitions) in self.owedStarts.partitions.sorted(by: {
            ExactText($0.key.text) < ExactText($1.key.text)
        }) {
            for partition in partitions.sorted() where turn.records.count < Self.startsPerTick {
                guard let entry = self.groups[id], let topic = self.environment.topics.image.topics[partition.topicID]
                else {
                    self.owedStarts.remove(partition, of: id)
                    continue
                }
                let own = self.topics.number(of: topic.name).map {
                    GroupOffsets.Partition(topic: $0, index: partition.partition)
                }
                if let own, let committed = entry.offsets[own], !self.isOfDeletedTopic(committed, nil) {
                    self.owedStarts.remove(partition, of: id)
                    continue
                }
                // A later record would win against the offset of an open transaction.
                if let own, entry.offsets.hasPending(own) { continue }
                var value = OffsetCommitValue()
                value.commitTimestamp = turn.context.time
                value.topicId = topic.id
                turn.records.append(.offset(Self.key(id.text, topic.name, partition.partition), value, nil))
            }
        }
        let saved = self.recordsForBin(replacedBy: turn.records)
        turn.records.insert(contentsOf: saved, at: 0)
        self.owedStarts.deadline =
            self.owedStarts.partitions.isEmpty ? .distantFuture : turn.context.now + Self.startsPause
    }

    /// The partitions at whose start the group begins, although that is not stored yet. It has all such among `wanted`.
    func unstoredStarts(of entry: GroupEntry, for wanted: [OffsetFetchRequest.OffsetFetchRequestTopics]) -> Set<
        TopicIDPartition
    > {
        let image = self.environment.topics.image
        var starts = self.owedStarts.partitions[entry.id, default: []]
        let isAhead = wanted.contains { asked in
            image.topics[asked.topicId].map { topic in !asked.partitionIndexes.allSatisfy(topic.contains) } ?? false
        }
        guard isAhead, let group = entry.group.classic else { return starts }
        // The group's leader can learn of a partition before this broker does.
        for assigned in group.members.values.flatMap({ $0.assignment.consumerAssignment?.assignedPartitions ?? [] }) {
            guard let topic = image.topic(named: assigned.topic) else { continue }
            for index in assigned.partitions where !topic.contains(index) {
                starts.insert(TopicIDPartition(topicID: topic.id, partition: index))
            }
        }
        return starts
    }
}

extension Group {
    /// Share groups have no committed offsets, and start added partitions by themselves.
    fileprivate func hasConsumers(of topic: String) -> Bool {
        switch self {
        case .simple, .share: false
        case .classic(let group): !self.isEmpty && group.subscribedTopics?.contains(topic) == true
        case .consumer, .streams: !self.isEmpty && self.isSubscribed(to: topic)
        }
    }
}
