import Core
import Messages
package import Metadata
package import Wire

extension GroupRecord {
    // MARK: - Reading

    package static func decode(
        _ record: EncodedRecord, producer: TransactionalProducer?
    ) throws(DecodeError) -> GroupRecord? {
        var key = ByteReader(record.key)
        let type = try key.readInt16()
        switch type {
        // Type 0 was written by brokers before 0.8.3. Its values have the same format.
        case LegacyOffsetCommitKey.recordType, OffsetCommitKey.recordType:
            return .offset(try OffsetCommitKey(from: &key, version: 0), try record.decodedValue(), producer)
        case GroupMetadataKey.recordType:
            return .classicGroup(try GroupMetadataKey(from: &key, version: 0), try record.decodedValue())
        case ConsumerGroupMetadataKey.recordType:
            return .consumerGroup(try ConsumerGroupMetadataKey(from: &key, version: 0), try record.decodedValue())
        case ConsumerGroupPartitionMetadataKey.recordType:
            return .consumerTopics(
                try ConsumerGroupPartitionMetadataKey(from: &key, version: 0), try record.decodedValue())
        case ConsumerGroupMemberMetadataKey.recordType:
            return .consumerMember(
                try ConsumerGroupMemberMetadataKey(from: &key, version: 0), try record.decodedValue())
        case ConsumerGroupTargetAssignmentMetadataKey.recordType:
            return .consumerTarget(
                try ConsumerGroupTargetAssignmentMetadataKey(from: &key, version: 0), try record.decodedValue())
        case ConsumerGroupTargetAssignmentMemberKey.recordType:
            return .consumerMemberTarget(
                try ConsumerGroupTargetAssignmentMemberKey(from: &key, version: 0), try record.decodedValue())
        case ConsumerGroupCurrentMemberAssignmentKey.recordType:
            return .consumerMemberAssignment(
                try ConsumerGroupCurrentMemberAssignmentKey(from: &key, version: 0), try record.decodedValue())
        case ConsumerGroupRegularExpressionKey.recordType:
            return .consumerRegularExpression(
                try ConsumerGroupRegularExpressionKey(from: &key, version: 0), try record.decodedValue())
        case ShareGroupMemberMetadataKey.recordType:
            return .shareMember(try ShareGroupMemberMetadataKey(from: &key, version: 0), try record.decodedValue())
        case ShareGroupMetadataKey.recordType:
            return .shareGroup(try ShareGroupMetadataKey(from: &key, version: 0), try record.decodedValue())
        case ShareGroupTargetAssignmentMetadataKey.recordType:
            return .shareTarget(
                try ShareGroupTargetAssignmentMetadataKey(from: &key, version: 0), try record.decodedValue())
        case ShareGroupTargetAssignmentMemberKey.recordType:
            return .shareMemberTarget(
                try ShareGroupTargetAssignmentMemberKey(from: &key, version: 0), try record.decodedValue())
        case ShareGroupCurrentMemberAssignmentKey.recordType:
            return .shareMemberAssignment(
                try ShareGroupCurrentMemberAssignmentKey(from: &key, version: 0), try record.decodedValue())
        case ShareGroupStatePartitionMetadataKey.recordType:
            return .shareTopics(
                try ShareGroupStatePartitionMetadataKey(from: &key, version: 0), try record.decodedValue())
        default:
            return try StreamsRecord.decode(type, &key, record).map(GroupRecord.streams)
        }
    }

    // MARK: - Writing

    package func encoded() throws(UnstorableValue) -> EncodedRecord {
        switch self {
        case .offset(let key, let value, _):
            try Self.check(value?.metadata, "metadata")
            // Only version 1 has a field for the expiry time of the offset.
            let hasRetention = value.map { $0.expireTimestamp != Timestamp.none } ?? false
            return EncodedRecord(type: OffsetCommitKey.recordType, key, value, version: hasRetention ? 1 : 4)
        case .classicGroup(let key, let value):
            if let value { try Self.check(value) }
            return EncodedRecord(type: GroupMetadataKey.recordType, key, value, version: 3)
        case .consumerGroup(let key, let value):
            return EncodedRecord(type: ConsumerGroupMetadataKey.recordType, key, value)
        case .consumerTopics(let key, let value):
            return EncodedRecord(type: ConsumerGroupPartitionMetadataKey.recordType, key, value)
        case .consumerMember(let key, let value):
            try Self.check(key.memberId, "memberId")
            if let value { try Self.check(value) }
            return EncodedRecord(type: ConsumerGroupMemberMetadataKey.recordType, key, value)
        case .consumerTarget(let key, let value):
            return EncodedRecord(type: ConsumerGroupTargetAssignmentMetadataKey.recordType, key, value)
        case .consumerMemberTarget(let key, let value):
            try Self.check(key.memberId, "memberId")
            return EncodedRecord(type: ConsumerGroupTargetAssignmentMemberKey.recordType, key, value)
        case .consumerMemberAssignment(let key, let value):
            try Self.check(key.memberId, "memberId")
            return EncodedRecord(type: ConsumerGroupCurrentMemberAssignmentKey.recordType, key, value)
        case .consumerRegularExpression(let key, let value):
            try Self.check(key.regularExpression, "regularExpression")
            return EncodedRecord(type: ConsumerGroupRegularExpressionKey.recordType, key, value)
        case .shareMember(let key, let value):
            if let value { try Self.check(value) }
            return EncodedRecord(type: ShareGroupMemberMetadataKey.recordType, key, value)
        case .shareGroup(let key, let value):
            return EncodedRecord(type: ShareGroupMetadataKey.recordType, key, value)
        case .shareTarget(let key, let value):
            return EncodedRecord(type: ShareGroupTargetAssignmentMetadataKey.recordType, key, value)
        case .shareMemberTarget(let key, let value):
            return EncodedRecord(type: ShareGroupTargetAssignmentMemberKey.recordType, key, value)
        case .shareMemberAssignment(let key, let value):
            return EncodedRecord(type: ShareGroupCurrentMemberAssignmentKey.recordType, key, value)
        case .shareTopics(let key, let value):
            return EncodedRecord(type: ShareGroupStatePartitionMetadataKey.recordType, key, value)
        case .streams(let record):
            return record.encoded
        case .marker:
            preconditionFailure("a marker is a control record, which the log writes itself")
        }
    }

    /// Strings are stored with a 16-bit length.
    private static func check(_ text: String?, _ field: String) throws(UnstorableValue) {
        guard let text, text.utf8.count > Int(Int16.max) else { return }
        throw UnstorableValue(field: field)
    }

    private static func check(_ value: GroupMetadataValue) throws(UnstorableValue) {
        try self.check(value.protocolType, "protocolType")
        try self.check(value.protocol, "protocol")
        try self.check(value.leader, "leader")
        for member in value.members {
            try self.check(member.memberId, "memberId")
            try self.check(member.groupInstanceId, "groupInstanceId")
            try self.check(member.clientId, "clientId")
            try self.check(member.clientHost, "clientHost")
        }
    }

    private static func check(_ value: ShareGroupMemberMetadataValue) throws(UnstorableValue) {
        try self.check(value.rackId, "rackId")
        try self.check(value.clientId, "clientId")
        try self.check(value.clientHost, "clientHost")
        for topic in value.subscribedTopicNames { try self.check(topic, "subscribedTopicNames") }
    }

    private static func check(_ value: ConsumerGroupMemberMetadataValue) throws(UnstorableValue) {
        try self.check(value.instanceId, "instanceId")
        try self.check(value.rackId, "rackId")
        try self.check(value.clientId, "clientId")
        try self.check(value.clientHost, "clientHost")
        try self.check(value.subscribedTopicRegex, "subscribedTopicRegex")
        try self.check(value.serverAssignor, "serverAssignor")
        for topic in value.subscribedTopicNames { try self.check(topic, "subscribedTopicNames") }
        for entry in value.classicMemberMetadata?.supportedProtocols ?? [] {
            try self.check(entry.name, "supportedProtocols")
        }
    }
}
