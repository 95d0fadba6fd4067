import Coordination
import Core
import Messages
import Metadata
import Wire

extension AccessCase {
    private static func group(_ operation: AccessOperation) -> Right {
        Right(operation: operation, type: .group, name: "reports")
    }

    private static func shareState<Message: ShareStateRequest>(_: Message.Type) -> AccessCase {
        AccessCase("\(Message.apiKey)", [.cluster(.clusterAction)], denial: .clusterAuthorizationFailed) {
            var request = Message()
            request.arguments = [(TopicIDPartition(topicID: .zero, partition: 0), ShareState())]
            return Message.answers(in: try $0.ask(request, through: $1)).first?.value.error
        }
    }

    static let groups: [AccessCase] = [
        Self.shareState(InitializeShareGroupStateRequest.self), Self.shareState(ReadShareGroupStateRequest.self),
        Self.shareState(WriteShareGroupStateRequest.self), Self.shareState(DeleteShareGroupStateRequest.self),
        Self.shareState(ReadShareGroupStateSummaryRequest.self),
        AccessCase(
            "FindCoordinator of a share partition", [.cluster(.clusterAction)], denial: .clusterAuthorizationFailed
        ) {
            let request = made(FindCoordinatorRequest()) { ($0.keyType, $0.coordinatorKeys) = (2, ["reports"]) }
            return try $0.ask(request, through: $1).coordinators.first?.errorCode
        },
        AccessCase("ShareFetch", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            try $0.ask(made(ShareFetchRequest()) { $0.groupId = "reports" }, through: $1).errorCode
        },
        AccessCase("ShareFetch of a topic", [Self.group(.read), .topic(.read)], denial: .topicAuthorizationFailed) {
            var request = made(ShareFetchRequest()) { ($0.groupId, $0.memberId, $0.maxRecords) = ("reports", "m", 1) }
            request.topics = Array([(TopicIDPartition(topicID: try Self.topicID($0), partition: 0), ())]) { _, _ in }
            // Without the right to the group, the response has no partitions.
            return try $0.ask(request, through: $1).responses.first?.partitions.first?.errorCode
                ?? .topicAuthorizationFailed
        },
        AccessCase("ShareAcknowledge", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            try $0.ask(made(ShareAcknowledgeRequest()) { $0.groupId = "reports" }, through: $1).errorCode
        },
        AccessCase("FindCoordinator", [Self.group(.describe)], [Self.group(.read)], denial: .groupAuthorizationFailed) {
            var request = FindCoordinatorRequest()
            request.coordinatorKeys = ["reports"]
            return try $0.ask(request, through: $1).coordinators.first?.errorCode
        },
        AccessCase(
            "FindCoordinator of a transaction", [Right(operation: .describe, type: .transactionalID, name: "t")],
            denial: .transactionalIDAuthorizationFailed
        ) {
            var request = FindCoordinatorRequest()
            request.keyType = 1
            request.coordinatorKeys = ["t"]
            return try $0.ask(request, through: $1).coordinators.first?.errorCode
        },
        AccessCase("JoinGroup", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            var request = JoinGroupRequest()
            request.groupId = "reports"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("SyncGroup", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            var request = SyncGroupRequest()
            request.groupId = "reports"
            request.protocolType = "consumer"
            request.protocolName = "range"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("Heartbeat", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            var request = HeartbeatRequest()
            request.groupId = "reports"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("LeaveGroup", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            var request = LeaveGroupRequest()
            request.groupId = "reports"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("OffsetCommit", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            try $0.ask(Self.offsetCommit(try Self.topicID($0)), through: $1).topics.first?.partitions.first?.errorCode
        },
        AccessCase("OffsetFetch", [Self.group(.describe)], denial: .groupAuthorizationFailed) {
            var group = OffsetFetchRequest.OffsetFetchRequestGroup()
            group.groupId = "reports"
            group.topics = nil
            var request = OffsetFetchRequest()
            request.groups = [group]
            return try $0.ask(request, through: $1).groups.first?.errorCode
        },
        AccessCase("OffsetDelete", [Self.group(.delete)], denial: .groupAuthorizationFailed) {
            var request = OffsetDeleteRequest()
            request.groupId = "reports"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("DescribeGroups", [Self.group(.describe)], denial: .groupAuthorizationFailed) {
            var request = DescribeGroupsRequest()
            request.groups = ["reports"]
            return try $0.ask(request, through: $1).groups.first?.errorCode
        },
        AccessCase("ConsumerGroupHeartbeat", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            var request = ConsumerGroupHeartbeatRequest()
            request.groupId = "reports"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("ConsumerGroupDescribe", [Self.group(.describe)], denial: .groupAuthorizationFailed) {
            var request = ConsumerGroupDescribeRequest()
            request.groupIds = ["reports"]
            return try $0.ask(request, through: $1).groups.first?.errorCode
        },
        AccessCase("ShareGroupHeartbeat", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            try $0.ask(made(ShareGroupHeartbeatRequest()) { $0.groupId = "reports" }, through: $1).errorCode
        },
        AccessCase("ShareGroupDescribe", [Self.group(.describe)], denial: .groupAuthorizationFailed) {
            let request = made(ShareGroupDescribeRequest()) { $0.groupIds = ["reports"] }
            return try $0.ask(request, through: $1).groups.first?.errorCode
        },
        AccessCase("DescribeShareGroupOffsets", [Self.group(.describe)], denial: .groupAuthorizationFailed) {
            try $0.ask(DescribeShareGroupOffsetsRequest.of("reports"), through: $1).groups.first?.errorCode
        },
        AccessCase("AlterShareGroupOffsets", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            try $0.ask(AlterShareGroupOffsetsRequest.of("reports", offset: -1), through: $1).errorCode
        },
        AccessCase("DeleteShareGroupOffsets", [Self.group(.delete)], denial: .groupAuthorizationFailed) {
            try $0.ask(DeleteShareGroupOffsetsRequest.of("reports"), through: $1).errorCode
        },
        AccessCase("StreamsGroupHeartbeat", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            var request = StreamsGroupHeartbeatRequest()
            request.groupId = "reports"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("StreamsGroupDescribe", [Self.group(.describe)], denial: .groupAuthorizationFailed) {
            var request = StreamsGroupDescribeRequest()
            request.groupIds = ["reports"]
            return try $0.ask(request, through: $1).groups.first?.errorCode
        },
        AccessCase("StreamsGroupTopologyDescriptionUpdate", [Self.group(.read)], denial: .groupAuthorizationFailed) {
            var request = StreamsGroupTopologyDescriptionUpdateRequest()
            request.groupId = "reports"
            return try $0.ask(request, through: $1).errorCode
        },
        // The response omits groups that the caller may not describe.
        AccessCase("ListGroups", [Self.group(.describe)], [.cluster(.describe)], denial: .groupAuthorizationFailed) {
            node, client in
            // A group exists when it has committed offsets.
            var search = FindCoordinatorRequest()
            search.coordinatorKeys = ["reports"]
            _ = try node.ask(search)
            _ = try node.ask(Self.offsetCommit(try Self.topicID(node)))
            let groups = try node.ask(ListGroupsRequest(), through: client).groups
            return groups.contains { $0.groupId == "reports" } ? .noError : .groupAuthorizationFailed
        },
        AccessCase("DeleteGroups", [Self.group(.delete)], denial: .groupAuthorizationFailed) {
            var request = DeleteGroupsRequest()
            request.groupsNames = ["reports"]
            return try $0.ask(request, through: $1).results.first?.errorCode
        },
    ]

    static func offsetCommit(_ id: TopicID) -> OffsetCommitRequest {
        var topic = OffsetCommitRequest.OffsetCommitRequestTopic()
        topic.name = "events"
        topic.topicId = id
        topic.partitions = [OffsetCommitRequest.OffsetCommitRequestPartition()]
        var request = OffsetCommitRequest()
        request.groupId = "reports"
        request.topics = [topic]
        return request
    }
}
