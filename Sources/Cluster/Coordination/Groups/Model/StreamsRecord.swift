package import Messages
import Metadata
import Wire

/// A record of a streams group: the key, and the value or nil for a tombstone.
package enum StreamsRecord: Equatable, Sendable {
    /// Type 17. Its tombstone deletes the group.
    case streamsGroup(StreamsGroupMetadataKey, StreamsGroupMetadataValue?)
    /// Type 19.
    case streamsMember(StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataValue?)
    /// Type 20.
    case streamsTarget(StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue?)
    /// Type 21.
    case streamsMemberTarget(StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberValue?)
    /// Type 22.
    case streamsMemberAssignment(StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentValue?)
    /// Type 23.
    case streamsTopology(StreamsGroupTopologyKey, StreamsGroupTopologyValue?)

    var subject: (group: GroupID, isTombstone: Bool) {
        switch self {
        case .streamsGroup(let key, let value): (GroupID(key.groupId), value == nil)
        case .streamsMember(let key, let value): (GroupID(key.groupId), value == nil)
        case .streamsTarget(let key, let value): (GroupID(key.groupId), value == nil)
        case .streamsMemberTarget(let key, let value): (GroupID(key.groupId), value == nil)
        case .streamsMemberAssignment(let key, let value): (GroupID(key.groupId), value == nil)
        case .streamsTopology(let key, let value): (GroupID(key.groupId), value == nil)
        }
    }

    /// Reads the rest of a record whose key began with `type`; nil if that is not a type of streams groups.
    static func decode(
        _ type: Int16, _ key: inout ByteReader, _ record: EncodedRecord
    ) throws(DecodeError) -> StreamsRecord? {
        switch type {
        case StreamsGroupMetadataKey.recordType:
            .streamsGroup(try .init(from: &key, version: 0), try record.decodedValue())
        case StreamsGroupMemberMetadataKey.recordType:
            .streamsMember(try .init(from: &key, version: 0), try record.decodedValue())
        case StreamsGroupTargetAssignmentMetadataKey.recordType:
            .streamsTarget(try .init(from: &key, version: 0), try record.decodedValue())
        case StreamsGroupTargetAssignmentMemberKey.recordType:
            .streamsMemberTarget(try .init(from: &key, version: 0), try record.decodedValue())
        case StreamsGroupCurrentMemberAssignmentKey.recordType:
            .streamsMemberAssignment(try .init(from: &key, version: 0), try record.decodedValue())
        case StreamsGroupTopologyKey.recordType:
            .streamsTopology(try .init(from: &key, version: 0), try record.decodedValue())
        default: nil
        }
    }

    /// All strings come from requests, whose decoder has the same limit of length as the encoder.
    var encoded: EncodedRecord {
        switch self {
        case .streamsGroup(let key, let value): EncodedRecord(type: type(of: key).recordType, key, value)
        case .streamsMember(let key, let value): EncodedRecord(type: type(of: key).recordType, key, value)
        case .streamsTarget(let key, let value): EncodedRecord(type: type(of: key).recordType, key, value)
        case .streamsMemberTarget(let key, let value): EncodedRecord(type: type(of: key).recordType, key, value)
        case .streamsMemberAssignment(let key, let value): EncodedRecord(type: type(of: key).recordType, key, value)
        case .streamsTopology(let key, let value): EncodedRecord(type: type(of: key).recordType, key, value)
        }
    }
}

/// A repartition topic or a changelog, with the settings that it is created with.
package struct StreamsInternalTopic: Equatable, Sendable {
    package var name: String
    package var partitionCount: Int32
    /// 0 for the default of the cluster.
    package var replicationFactor: Int16
    package var configs: [String: String]
}

/// The conditions that a StreamsGroupHeartbeat response reports in its list of statuses.
package enum StreamsStatusCode: Int8, Sendable {
    case staleTopology = 0
    case missingSourceTopics = 1
    case incorrectlyPartitionedTopics = 2
    case missingInternalTopics = 3
    case shutdownApplication = 4
    case assignmentDelayed = 5
}

extension Collection<String> {
    /// The first few elements and the number of the others, so that a message stays short.
    package var summary: String {
        let shown = self.prefix(3).map { String(decoding: $0.utf8.prefix(1000), as: UTF8.self) }.joined(separator: ", ")
        return self.count > 3 ? "\(shown) and \(self.count - 3) more" : shown
    }
}
