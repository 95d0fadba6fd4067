package import Core
package import Messages
package import Metadata

/// The client that sent a group request.
package struct GroupCaller: Hashable, Sendable {
    /// The request version. Some error codes depend on it.
    package var apiVersion: Int16
    package var clientID: String
    /// The client address in Kafka's format: `/10.0.0.1`.
    package var clientHost: String

    package init(apiVersion: Int16, clientID: String, clientHost: String) {
        self.apiVersion = apiVersion
        self.clientID = clientID
        self.clientHost = clientHost
    }
}

/// A request to the coordinator of one partition. A request for several groups is split into one `GroupRequest` for
/// each group.
///
/// Topics have a name, and an id if known. The caller looks up the one that the request version does not contain.
package enum GroupRequest: Equatable, Sendable {
    case join(JoinGroupRequest)
    case sync(SyncGroupRequest)
    case heartbeat(HeartbeatRequest)
    /// For versions 0-2, `members` contains the single member of the request.
    case leave(LeaveGroupRequest)
    case commitOffsets(OffsetCommitRequest)
    case commitTransactionOffsets(TxnOffsetCommitRequest)
    case fetchOffsets(OffsetFetchRequest.OffsetFetchRequestGroup, requireStable: Bool)
    case deleteOffsets(OffsetDeleteRequest)
    case describeGroup(String)
    case deleteGroup(String)
    /// Lists all groups of the partition that match the filters.
    case listGroups(ListGroupsRequest)
    case consumerHeartbeat(ConsumerGroupHeartbeatRequest)
    case describeConsumerGroup(String)
    /// The result for the regular expressions returned with a heartbeat response. They were matched against all topics
    /// of the metadata at `version`.
    case resolvePatterns(group: String, [ResolvedTopicPattern], version: Offset)
    case shareHeartbeat(ShareGroupHeartbeatRequest)
    /// A connection was closed on which the member has sent a heartbeat.
    case shareMemberDisconnected(group: String, member: String)
    case describeShareGroup(String)
    /// Lists the partitions for which a share group has a state in the share coordinators, or a known start.
    case listSharePartitions(String)
    case alterShareOffsets(AlterShareGroupOffsetsRequest)
    case deleteShareOffsets(DeleteShareGroupOffsetsRequest)
    /// The outcome of a `ShareStateChange`: the error of any of its partitions, if there was one.
    case shareStateChanged(group: GroupID, id: Offset, ErrorCode)
    case streamsHeartbeat(StreamsGroupHeartbeatRequest)
    case describeStreamsGroup(String)
}

/// The response to a `GroupRequest`, for all versions.
package enum GroupAnswer: Equatable, Sendable {
    case join(JoinGroupResponse)
    case sync(SyncGroupResponse)
    case heartbeat(HeartbeatResponse)
    case leave(LeaveGroupResponse)
    case commitOffsets(OffsetCommitResponse)
    case commitTransactionOffsets(TxnOffsetCommitResponse)
    case fetchOffsets(OffsetFetchResponse.OffsetFetchResponseGroup)
    case deleteOffsets(OffsetDeleteResponse)
    case describeGroup(DescribeGroupsResponse.DescribedGroup)
    case deleteGroup(DeleteGroupsResponse.DeletableGroupResult)
    case listGroups([ListGroupsResponse.ListedGroup])
    /// The response with regular expressions that must be matched against topic names for `resolvePatterns`. Usually
    /// there are none.
    case consumerHeartbeat(ConsumerGroupHeartbeatResponse, patterns: [String])
    case describeConsumerGroup(ConsumerGroupDescribeResponse.DescribedGroup)
    case resolvePatterns
    case shareHeartbeat(ShareGroupHeartbeatResponse)
    case shareMemberDisconnected
    case describeShareGroup(ShareGroupDescribeResponse.DescribedGroup)
    /// The added partitions are not initialized yet, and will begin at offset 0.
    case listSharePartitions(initialized: PartitionsByTopic, added: PartitionsByTopic)
    case alterShareOffsets(AlterShareGroupOffsetsResponse)
    case deleteShareOffsets(DeleteShareGroupOffsetsResponse)
    case shareStateChanged
    /// The response, with the internal topics that must be created before the group has tasks.
    case streamsHeartbeat(StreamsGroupHeartbeatResponse, missingTopics: [StreamsInternalTopic])
    case describeStreamsGroup(StreamsGroupDescribeResponse.DescribedGroup)
}

/// An action that the coordinator requests after the preceding records are committed.
package enum GroupEffect: CoordinatorEffect, Equatable {
    case answer(CallID, GroupAnswer)
    /// An event for the log and the metrics.
    case event(GroupEvent)
    case changeShareState(ShareStateChange)
    /// Answered with `noteLogStarts`.
    case findLogStarts(Set<TopicPartition>)

    package var answer: (call: CallID, answer: GroupAnswer)? {
        guard case .answer(let call, let answer) = self else { return nil }
        return (call, answer)
    }
}

/// An event that operators may want to see.
package enum GroupEvent: Equatable, Sendable {
    /// A rebalance of a classic group started. The generation is the one that ends.
    case rebalanceStarted(group: GroupID, generation: Int32, cause: RebalanceCause, reason: String)
    case rebalanceCompleted(group: GroupID, generation: Int32, memberCount: Int)
    /// A group that is not classic has a new epoch and computes a new assignment. `member` is the first one that
    /// caused it.
    case epochBegan(group: GroupID, GroupType, epoch: Int32, cause: RebalanceCause, member: String?)
    /// The session timeout or the rebalance timeout of a member expired.
    case memberExpired(group: GroupID, member: String)
}

/// An error response of a group.
struct GroupRefusal: Error, Equatable {
    let code: ErrorCode
    /// The error message, for request versions that have a field for it.
    let message: String?

    init(_ code: ErrorCode, _ message: String? = nil) {
        self.code = code
        self.message = message
    }
}
