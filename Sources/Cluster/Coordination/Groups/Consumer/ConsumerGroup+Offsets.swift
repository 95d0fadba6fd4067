import Core

extension ConsumerGroup {
    /// A commit with an earlier epoch is accepted for partitions that were assigned to the member at or before that
    /// epoch.
    func admitCommit(
        by committer: OffsetCommitter, topicID: TopicID, partition: PartitionIndex
    ) throws(GroupRefusal) {
        guard let member = self.members[committer.memberID], committer.generation < member.epoch else { return }
        let epoch = member.assigned[topicID][partition] ?? member.revoking[topicID][partition]
        guard let epoch, committer.generation >= epoch else { throw member.staleEpoch }
    }
}
