import Core
import Messages

// Creates the records of the group with their keys. The order is the one in which Kafka writes them.
extension ConsumerGroup {
    func epochRecord(_ epoch: Int32, hash: Int64) -> GroupRecord {
        var value = ConsumerGroupMetadataValue()
        value.epoch = epoch
        value.metadataHash = hash
        return .consumerGroup(self.groupKey, value)
    }

    func targetRecord(_ epoch: Int32, _ time: Timestamp) -> GroupRecord {
        var value = ConsumerGroupTargetAssignmentMetadataValue()
        value.assignmentEpoch = epoch
        value.assignmentTimestamp = time
        return .consumerTarget(self.targetKey, value)
    }

    /// - Parameter value: nil for the tombstone.
    func memberRecord(_ member: String, _ value: ConsumerGroupMemberMetadataValue?) -> GroupRecord {
        var key = ConsumerGroupMemberMetadataKey()
        key.groupId = self.id.text
        key.memberId = member
        return .consumerMember(key, value)
    }

    /// - Parameter target: nil for the tombstone.
    func memberTargetRecord(_ member: String, _ target: PartitionsByTopic?) -> GroupRecord {
        var key = ConsumerGroupTargetAssignmentMemberKey()
        key.groupId = self.id.text
        key.memberId = member
        guard let target else { return .consumerMemberTarget(key, nil) }
        var value = ConsumerGroupTargetAssignmentMemberValue()
        value.topicPartitions = target.entries(.init(), topic: \.topicId, partitions: \.partitions)
        return .consumerMemberTarget(key, value)
    }

    /// - Parameter value: nil for the tombstone.
    func assignmentRecord(_ member: String, _ value: ConsumerGroupCurrentMemberAssignmentValue?) -> GroupRecord {
        var key = ConsumerGroupCurrentMemberAssignmentKey()
        key.groupId = self.id.text
        key.memberId = member
        return .consumerMemberAssignment(key, value)
    }

    /// - Parameter resolved: nil for the tombstone.
    func patternRecord(_ pattern: String, _ resolved: ResolvedPattern?) -> GroupRecord {
        var key = ConsumerGroupRegularExpressionKey()
        key.groupId = self.id.text
        key.regularExpression = pattern
        guard let resolved else { return .consumerRegularExpression(key, nil) }
        var value = ConsumerGroupRegularExpressionValue()
        value.topics = resolved.topics.sorted()
        value.version = resolved.version
        value.timestamp = resolved.timestamp
        return .consumerRegularExpression(key, value)
    }

    var topicsTombstone: GroupRecord {
        var key = ConsumerGroupPartitionMetadataKey()
        key.groupId = self.id.text
        return .consumerTopics(key, nil)
    }

    /// The tombstones that remove a member.
    func tombstones(ofMember member: String) -> [GroupRecord] {
        [
            self.assignmentRecord(member, nil), self.memberTargetRecord(member, nil), self.memberRecord(member, nil),
        ]
    }

    /// The tombstones that remove the group and all its members.
    var tombstones: [GroupRecord] {
        let members = self.members.keys.sorted()
        return members.map { self.assignmentRecord($0, nil) } + members.map { self.memberTargetRecord($0, nil) }
            + [.consumerTarget(self.targetKey, nil)] + members.map { self.memberRecord($0, nil) }
            + self.patterns.keys.sorted().map { self.patternRecord($0, nil) }
            + [self.topicsTombstone, .consumerGroup(self.groupKey, nil)]
    }

    private var groupKey: ConsumerGroupMetadataKey {
        var key = ConsumerGroupMetadataKey()
        key.groupId = self.id.text
        return key
    }

    private var targetKey: ConsumerGroupTargetAssignmentMetadataKey {
        var key = ConsumerGroupTargetAssignmentMetadataKey()
        key.groupId = self.id.text
        return key
    }
}
