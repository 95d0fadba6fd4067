import Client
import Core
import Messages
import Metadata
import Wire

/// A request with the operations that it requires, and the location of the error code in its response.
struct AccessCase: Sendable, CustomStringConvertible {
    struct Right: Sendable {
        let operation: AccessOperation
        let type: ResourceType
        let name: String

        static func topic(_ operation: AccessOperation, _ name: String = "events") -> Right {
            Right(operation: operation, type: .topic, name: name)
        }

        static func cluster(_ operation: AccessOperation) -> Right {
            Right(operation: operation, type: .cluster, name: ResourceType.clusterName)
        }
    }

    /// Sends a request and returns the authorization error from the response.
    typealias Ask = @Sendable (TestNode, ClusterClient) throws -> ErrorCode?

    let description: String
    /// Any of these lists is sufficient.
    let rights: [[Right]]
    let denial: ErrorCode
    let ask: Ask

    init(_ description: String, _ rights: [Right]..., denial: ErrorCode, _ ask: @escaping Ask) {
        self.description = description
        self.rights = rights
        self.denial = denial
        self.ask = ask
    }
}

extension AccessCase {
    static let topics: [AccessCase] = [
        AccessCase("Produce", [.topic(.write)], denial: .topicAuthorizationFailed) {
            let request = Self.produce(try Self.topicID($0), attributes: 0)
            return try $0.ask(request, through: $1).responses.first?.partitionResponses.first?.errorCode
        },
        AccessCase("Fetch", [.topic(.read)], denial: .topicAuthorizationFailed) { node, client in
            let id = try Self.topicID(node)
            return try node.ask(Self.fetch(id), through: client).responses.first?.partitions.first?.errorCode
        },
        AccessCase("Fetch of a replica", [.cluster(.clusterAction)], denial: .topicAuthorizationFailed) {
            node, client in
            var request = Self.fetch(try Self.topicID(node))
            request.replicaState.replicaId = 1
            return try node.ask(request, through: client).responses.first?.partitions.first?.errorCode
        },
        AccessCase("ListOffsets", [.topic(.describe)], denial: .topicAuthorizationFailed) {
            var partition = ListOffsetsRequest.ListOffsetsPartition()
            partition.timestamp = -1
            var topic = ListOffsetsRequest.ListOffsetsTopic()
            topic.name = "events"
            topic.partitions = [partition]
            var request = ListOffsetsRequest()
            request.replicaId = .none
            request.topics = [topic]
            return try $0.ask(request, through: $1).topics.first?.partitions.first?.errorCode
        },
        AccessCase("Metadata", [.topic(.describe)], [.topic(.read)], denial: .topicAuthorizationFailed) {
            try $0.ask(Self.metadata("events"), through: $1).topics.first?.errorCode
        },
        AccessCase(
            "Metadata that creates", [.topic(.describe, "new"), .topic(.create, "new")],
            [.topic(.describe, "new"), .cluster(.create)], denial: .topicAuthorizationFailed
        ) {
            var request = Self.metadata("new")
            request.allowAutoTopicCreation = true
            return try $0.ask(request, through: $1).topics.first?.errorCode
        },
        AccessCase("DescribeTopicPartitions", [.topic(.describe)], denial: .topicAuthorizationFailed) {
            var topic = DescribeTopicPartitionsRequest.TopicRequest()
            topic.name = "events"
            var request = DescribeTopicPartitionsRequest()
            request.topics = [topic]
            return try $0.ask(request, through: $1).topics.first?.errorCode
        },
        AccessCase(
            "OffsetForLeaderEpoch", [.topic(.describe)], [.cluster(.clusterAction)], denial: .topicAuthorizationFailed
        ) {
            var topic = OffsetForLeaderEpochRequest.OffsetForLeaderTopic()
            topic.topic = "events"
            topic.partitions = [OffsetForLeaderEpochRequest.OffsetForLeaderPartition()]
            var request = OffsetForLeaderEpochRequest()
            request.topics = [topic]
            return try $0.ask(request, through: $1).topics.first?.partitions.first?.errorCode
        },
        AccessCase(
            "CreateTopics", [.topic(.create, "other")], [.cluster(.create)], denial: .topicAuthorizationFailed
        ) {
            var topic = CreateTopicsRequest.CreatableTopic()
            topic.name = "other"
            topic.numPartitions = 1
            topic.replicationFactor = 1
            var request = CreateTopicsRequest()
            request.topics = [topic]
            request.validateOnly = true
            return try $0.ask(request, through: $1).topics.first?.errorCode
        },
        AccessCase(
            "DeleteTopics", [.topic(.delete, "gone")], [.cluster(.delete)], denial: .topicAuthorizationFailed
        ) {
            var topic = DeleteTopicsRequest.DeleteTopicState()
            topic.name = "gone"
            // To those who may describe it, a topic that does not exist is unknown.
            _ = try $0.createTopic("gone")
            var request = DeleteTopicsRequest()
            request.topics = [topic]
            request.topicNames = ["gone"]
            return try $0.ask(request, through: $1).responses.first?.errorCode
        },
        AccessCase("CreatePartitions", [.topic(.alter)], denial: .topicAuthorizationFailed) {
            var topic = CreatePartitionsRequest.CreatePartitionsTopic()
            topic.name = "events"
            topic.count = 1
            var request = CreatePartitionsRequest()
            request.topics = [topic]
            return try $0.ask(request, through: $1).results.first?.errorCode
        },
        AccessCase("DeleteRecords", [.topic(.delete)], denial: .topicAuthorizationFailed) {
            var topic = DeleteRecordsRequest.DeleteRecordsTopic()
            topic.name = "events"
            topic.partitions = [DeleteRecordsRequest.DeleteRecordsPartition()]
            var request = DeleteRecordsRequest()
            request.topics = [topic]
            return try $0.ask(request, through: $1).topics.first?.partitions.first?.errorCode
        },
    ]

    static let configs: [AccessCase] = [
        AccessCase(
            "DescribeConfigs of a topic", [.topic(.describeConfigs)], [.topic(.alterConfigs)],
            denial: .topicAuthorizationFailed
        ) { try Self.describeConfigs(2, "events", $0, $1) },
        AccessCase(
            "DescribeConfigs of a node", [.cluster(.describeConfigs)], denial: .clusterAuthorizationFailed
        ) { try Self.describeConfigs(4, "1", $0, $1) },
        AccessCase(
            "IncrementalAlterConfigs of a topic", [.topic(.alterConfigs)], denial: .topicAuthorizationFailed
        ) { try Self.alterConfigs(2, "events", $0, $1) },
        AccessCase(
            "IncrementalAlterConfigs of a node", [.cluster(.alterConfigs)], denial: .clusterAuthorizationFailed
        ) { try Self.alterConfigs(4, "1", $0, $1) },
        AccessCase("AlterConfigs of a topic", [.topic(.alterConfigs)], denial: .topicAuthorizationFailed) {
            var resource = AlterConfigsRequest.AlterConfigsResource()
            resource.resourceType = 2
            resource.resourceName = "events"
            var request = AlterConfigsRequest()
            request.resources = [resource]
            request.validateOnly = true
            return try $0.ask(request, through: $1).responses.first?.errorCode
        },
    ]

    static let cluster: [AccessCase] = [
        AccessCase("ElectLeaders", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            var request = ElectLeadersRequest()
            request.topicPartitions = nil
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("AlterPartitionReassignments", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            try $0.ask(AlterPartitionReassignmentsRequest(), through: $1).errorCode
        },
        AccessCase("ListPartitionReassignments", [.cluster(.describe)], denial: .clusterAuthorizationFailed) {
            try $0.ask(ListPartitionReassignmentsRequest(), through: $1).errorCode
        },
        AccessCase("DescribeLogDirs", [.cluster(.describe)], denial: .clusterAuthorizationFailed) {
            try $0.ask(DescribeLogDirsRequest(), through: $1).errorCode
        },
        AccessCase("ListConfigResources", [.cluster(.describeConfigs)], denial: .clusterAuthorizationFailed) {
            try $0.ask(ListConfigResourcesRequest(), through: $1).errorCode
        },
        AccessCase("UpdateFeatures", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            try $0.ask(UpdateFeaturesRequest(), through: $1).errorCode
        },
        AccessCase("UnregisterBroker", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            var request = UnregisterBrokerRequest()
            request.brokerId = 77
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("UnregisterController", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            try $0.ask(UnregisterControllerRequest(), through: $1).errorCode
        },
        AccessCase("AddRaftVoter", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            try $0.ask(AddRaftVoterRequest(), through: $1).errorCode
        },
        AccessCase("RemoveRaftVoter", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            try $0.ask(RemoveRaftVoterRequest(), through: $1).errorCode
        },
        AccessCase("AlterReplicaLogDirs", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            var topic = AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic()
            (topic.name, topic.partitions) = ("events", [0])
            var directory = AlterReplicaLogDirsRequest.AlterReplicaLogDir()
            (directory.path, directory.topics) = ("/data", [topic])
            var request = AlterReplicaLogDirsRequest()
            request.dirs = [directory]
            return try $0.ask(request, through: $1).results.first?.partitions.first?.errorCode
        },
        AccessCase("DescribeQuorum", [.cluster(.describe)], [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            try $0.ask(DescribeQuorumRequest(), through: $1).errorCode
        },
        AccessCase("DescribeClientQuotas", [.cluster(.describeConfigs)], denial: .clusterAuthorizationFailed) {
            try $0.ask(DescribeClientQuotasRequest(), through: $1).errorCode
        },
        AccessCase("AlterClientQuotas", [.cluster(.alterConfigs)], denial: .clusterAuthorizationFailed) {
            var part = AlterClientQuotasRequest.EntityData()
            part.entityType = "user"
            part.entityName = "bob"
            var entry = AlterClientQuotasRequest.EntryData()
            entry.entity = [part]
            var request = AlterClientQuotasRequest()
            request.entries = [entry]
            return try $0.ask(request, through: $1).entries.first?.errorCode
        },
        AccessCase("DescribeAcls", [.cluster(.describe)], denial: .clusterAuthorizationFailed) {
            var request = DescribeAclsRequest()
            request.resourceTypeFilter = 1
            request.patternTypeFilter = 1
            request.operation = 1
            request.permissionType = 1
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("CreateAcls", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            // The caller is authorized, but the principal in the request is rejected.
            var creation = CreateAclsRequest.AclCreation()
            creation.resourceType = 2
            creation.resourceName = "events"
            creation.principal = "bob"
            creation.host = "*"
            creation.operation = 3
            creation.permissionType = 3
            var request = CreateAclsRequest()
            request.creations = [creation]
            return try $0.ask(request, through: $1).results.first?.errorCode
        },
        AccessCase("DescribeUserScramCredentials", [.cluster(.describe)], denial: .clusterAuthorizationFailed) {
            try $0.ask(DescribeUserScramCredentialsRequest(), through: $1).errorCode
        },
        AccessCase("AlterUserScramCredentials", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            // The caller is authorized, but there is no such user.
            var deletion = AlterUserScramCredentialsRequest.ScramCredentialDeletion()
            deletion.name = "absent"
            deletion.mechanism = 1
            var request = AlterUserScramCredentialsRequest()
            request.deletions = [deletion]
            return try $0.ask(request, through: $1).results.first?.errorCode
        },
        AccessCase("DeleteAcls", [.cluster(.alter)], denial: .clusterAuthorizationFailed) {
            var filter = DeleteAclsRequest.DeleteAclsFilter()
            filter.resourceTypeFilter = 2
            filter.resourceNameFilter = "no such topic"
            filter.operation = 1
            filter.permissionType = 1
            var request = DeleteAclsRequest()
            request.filters = [filter]
            return try $0.ask(request, through: $1).filterResults.first?.errorCode
        },
    ]

    static let producers: [AccessCase] = [
        AccessCase(
            "InitProducerId", [.cluster(.idempotentWrite)], [.topic(.write, "any")], denial: .clusterAuthorizationFailed
        ) {
            try $0.ask(Self.initProducerID(nil), through: $1).errorCode
        },
        AccessCase(
            "InitProducerId of a transaction", [Right(operation: .write, type: .transactionalID, name: "t")],
            denial: .transactionalIDAuthorizationFailed
        ) {
            try $0.ask(Self.initProducerID("t"), through: $1).errorCode
        },
        AccessCase("Produce of transactional records without an id", denial: .transactionalIDAuthorizationFailed) {
            let request = Self.produce(try Self.topicID($0), attributes: 0x10)
            return try $0.ask(request, through: $1).responses.first?.partitionResponses.first?.errorCode
        },
        AccessCase(
            "Produce of transactional records",
            [Right(operation: .write, type: .transactionalID, name: "t"), .topic(.write)],
            denial: .transactionalIDAuthorizationFailed
        ) {
            var request = Self.produce(try Self.topicID($0), attributes: 0x10)
            request.transactionalId = "t"
            return try $0.ask(request, through: $1).responses.first?.partitionResponses.first?.errorCode
        },
    ]
}

// MARK: - Requests

extension AccessCase {
    static func topicID(_ node: TestNode) throws -> TopicID {
        try node.ask(self.metadata("events")).topics.first?.topicId ?? .zero
    }

    static func metadata(_ name: String?) -> MetadataRequest {
        var request = MetadataRequest()
        request.allowAutoTopicCreation = false
        request.topics = name.map { name in
            var topic = MetadataRequest.MetadataRequestTopic()
            topic.name = name
            return [topic]
        }
        return request
    }

    /// A batch with a header with `attributes` and without records, which is sufficient to be denied or rejected as
    /// corrupt.
    static func produce(_ id: TopicID, attributes: UInt8) -> ProduceRequest {
        var batch = [UInt8](repeating: 0, count: 61)
        batch[16] = 2
        batch[22] = attributes
        var partition = ProduceRequest.PartitionProduceData()
        partition.records = .bytes(ByteSlice(batch))
        var topic = ProduceRequest.TopicProduceData()
        topic.name = "events"
        topic.topicId = id
        topic.partitionData = [partition]
        var request = ProduceRequest()
        request.acks = -1
        request.timeoutMs = 1000
        request.topicData = [topic]
        return request
    }

    static func fetch(_ id: TopicID) -> FetchRequest {
        var partition = FetchRequest.FetchPartition()
        partition.partitionMaxBytes = 1000
        var topic = FetchRequest.FetchTopic()
        topic.topic = "events"
        topic.topicId = id
        topic.partitions = [partition]
        var request = FetchRequest()
        request.topics = [topic]
        return request
    }

    private static func initProducerID(_ transactionalID: String?) -> InitProducerIdRequest {
        var request = InitProducerIdRequest()
        request.transactionalId = transactionalID
        request.transactionTimeoutMs = 1000
        return request
    }

    private static func describeConfigs(
        _ type: Int8, _ name: String, _ node: TestNode, _ client: ClusterClient
    ) throws -> ErrorCode? {
        var resource = DescribeConfigsRequest.DescribeConfigsResource()
        resource.resourceType = type
        resource.resourceName = name
        resource.configurationKeys = nil
        var request = DescribeConfigsRequest()
        request.resources = [resource]
        return try node.ask(request, through: client).results.first?.errorCode
    }

    private static func alterConfigs(
        _ type: Int8, _ name: String, _ node: TestNode, _ client: ClusterClient
    ) throws -> ErrorCode? {
        var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = type
        resource.resourceName = name
        var request = IncrementalAlterConfigsRequest()
        request.resources = [resource]
        request.validateOnly = true
        return try node.ask(request, through: client).responses.first?.errorCode
    }
}
