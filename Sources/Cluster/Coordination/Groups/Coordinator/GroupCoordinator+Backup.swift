import Core
import Messages
package import Metadata

extension GroupCoordinator {
    /// The records that give an empty coordinator all committed offsets. Pending ones of transactions are left out.
    package func committedOffsetRecords() -> [GroupRecord] {
        var records: [GroupRecord] = []
        for position in self.groups.positionRange {
            guard let entry = self.groups[position: position] else { continue }
            for (topic, offsets) in entry.offsets.sortedTopics {
                for committed in offsets.entries {
                    var key = OffsetCommitKey()
                    (key.group, key.topic, key.partition) = (entry.id.text, self.topics[topic], committed.partition)
                    records.append(.offset(key, self.value(of: committed), nil))
                }
            }
        }
        return records
    }

    func value(of committed: CommittedOffset) -> OffsetCommitValue {
        var value = OffsetCommitValue()
        value.offset = committed.offset
        value.leaderEpoch = committed.leaderEpoch
        value.metadata = committed.metadata
        value.commitTimestamp = committed.commitTimestamp
        value.expireTimestamp = committed.expireTimestamp ?? .none
        value.topicId = self.topics[committed.topicID]
        return value
    }
}

extension GroupRecord {
    /// The records of a share group without members that has a state in all partitions of these topics.
    package static func restoring(shareGroup id: String, of topics: [TopicImage], in image: MetadataImage)
        -> [GroupRecord]
    {
        let group = ShareGroup(GroupID(id))
        var known = ShareTopics()
        known.complete(.initialize(topics.flatMap { group.topics.missingStarts(of: $0) }, stateEpoch: group.epoch))
        return [group.epochRecord(group.epoch, hash: group.metadataHash), group.topicsRecord(known.value(image))]
    }
}
