import Core
import Messages
import Metadata
import Testing
import Wire

@Suite struct ControllerAccessTests {
    private static func describeControllers() -> DescribeClusterRequest {
        var request = DescribeClusterRequest()
        request.endpointType = 2
        return request
    }

    /// A CreateTopics request of `host`, in the envelope of a broker.
    private static func envelope(
        from host: String, key: APIKey = .createTopics, principal: ByteSlice? = nil
    ) throws -> EnvelopeRequest {
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = "forwarded"
        topic.numPartitions = 1
        topic.replicationFactor = 1
        var request = CreateTopicsRequest()
        request.topics = [topic]
        var frame = ByteWriter(capacity: 128)
        frame.writeInt16(key.rawValue)
        frame.writeInt16(7)
        frame.writeInt32(1)
        frame.writeNullableString("client", compact: false)
        frame.writeUnsignedVarint(0)
        request.encode(into: &frame, version: 7)
        var data = DefaultPrincipalData()
        data.type = "User"
        data.name = "bob"
        var bytes = ByteWriter(capacity: 32)
        bytes.writeInt16(0)
        data.encode(into: &bytes, version: 0)
        let usual = bytes.finish()
        var envelope = EnvelopeRequest()
        envelope.requestData = frame.finish()
        envelope.requestPrincipal = principal ?? usual
        envelope.clientHostAddress = ByteSlice(try #require(HostAddress(host)).bytes)
        return envelope
    }

    /// The error code of the topic in the response within the envelope.
    private static func innerError(_ response: EnvelopeResponse) throws -> ErrorCode? {
        #expect(response.errorCode == .noError)
        var reader = ByteReader(try #require(response.responseData))
        _ = try reader.readInt32()
        try reader.skipTaggedFields()
        return try CreateTopicsResponse(from: &reader, version: 7).topics.first?.errorCode
    }

    @Test("Controllers serve only those who may act for the cluster")
    func controllersServeOnlyThoseWhoMayActForTheCluster() throws {
        let guarded = try GuardedNode(seed: 21)
        defer { guarded.close() }
        let stranger = try ControllerClient(guarded.node, on: GuardedNode.stranger)
        defer { stranger.close() }
        let denied = ErrorCode.clusterAuthorizationFailed
        #expect(try stranger.ask(VoteRequest()).errorCode == denied)
        #expect(try stranger.ask(FetchRequest()).errorCode == denied)
        #expect(try stranger.ask(FetchSnapshotRequest()).errorCode == denied)
        #expect(try stranger.ask(BrokerRegistrationRequest()).errorCode == denied)
        #expect(try stranger.ask(BrokerHeartbeatRequest()).errorCode == denied)
        #expect(try stranger.ask(AlterPartitionRequest()).errorCode == denied)
        #expect(try stranger.ask(AllocateProducerIdsRequest()).errorCode == denied)
        #expect(try stranger.ask(AssignReplicasToDirsRequest()).errorCode == denied)
        #expect(try stranger.ask(Self.envelope(from: "127.0.0.1")).errorCode == denied)
        #expect(try stranger.ask(Self.describeControllers()).errorCode == denied)
        // Brokers allow clients to describe the cluster; controllers require ALTER.
        try guarded.node.permit(
            .alter, on: .cluster, ResourceType.clusterName, from: GuardedNode.stranger)
        #expect(try guarded.settles { try stranger.ask(Self.describeControllers()).errorCode == .noError })
    }

    @Test("A request in an envelope is judged by the client that sent it")
    func aRequestInAnEnvelopeIsJudgedByTheClientThatSentIt() throws {
        let guarded = try GuardedNode(seed: 22)
        defer { guarded.close() }
        let broker = try ControllerClient(guarded.node, on: "127.0.0.1")
        defer { broker.close() }
        let fromStranger = try Self.envelope(from: GuardedNode.stranger)
        #expect(try Self.innerError(try broker.ask(fromStranger)) == .topicAuthorizationFailed)
        try guarded.node.permit(.create, on: .topic, "forwarded", from: GuardedNode.stranger)
        #expect(try guarded.settles { try Self.innerError(try broker.ask(fromStranger)) != .topicAuthorizationFailed })
    }

    @Test("Changing a role needs Alter on the cluster, and the role holds for the groups in an envelope")
    func rolesAndGroups() throws {
        let guarded = try GuardedNode(seed: 24)
        defer { guarded.close() }
        let broker = try ControllerClient(guarded.node, on: "127.0.0.1")
        defer { broker.close() }
        var denial = CreateAclsRequest.AclCreation()
        denial.resourceType = ResourceType.topic.rawValue
        denial.resourceName = "forwarded"
        denial.resourcePatternType = PatternType.literal.rawValue
        denial.principal = "Role:guest"
        denial.host = "*"
        denial.operation = AccessOperation.create.rawValue
        denial.permissionType = AccessPermission.deny.rawValue
        var acls = CreateAclsRequest()
        acls.creations = [denial]
        _ = try guarded.node.ask(acls)
        try guarded.node.permit(.create, on: .topic, "forwarded", from: GuardedNode.stranger)

        var member = IncrementalAlterConfigsRequest.AlterableConfig()
        member.name = "Group:g"
        member.value = ""
        var role = IncrementalAlterConfigsRequest.AlterConfigsResource()
        role.resourceType = ConfigResource.Kind.role.rawValue
        role.resourceName = "guest"
        role.configs = [member]
        var change = IncrementalAlterConfigsRequest()
        change.resources = [role]
        let steps: [(AccessOperation, ErrorCode)] = [(.alterConfigs, .clusterAuthorizationFailed), (.alter, .noError)]
        for (operation, expected) in steps {
            try guarded.node.permit(operation, on: .cluster, ResourceType.clusterName, from: GuardedNode.stranger)
            #expect(try guarded.node.ask(change, through: guarded.client).responses.first?.errorCode == expected)
        }

        func create(in group: String) throws -> ErrorCode? {
            let principal = ByteSlice(Array("AP\u{5}User\u{4}bob\0\0\0\u{1}\u{2}\(group)".utf8))
            return try Self.innerError(try broker.ask(Self.envelope(from: GuardedNode.stranger, principal: principal)))
        }
        #expect(try create(in: "g") == .topicAuthorizationFailed)
        #expect(try create(in: "h") != .topicAuthorizationFailed)
    }

    @Test("An envelope that cannot be opened is refused with the reason")
    func anEnvelopeThatCannotBeOpenedIsRefusedWithTheReason() throws {
        let guarded = try GuardedNode(seed: 23)
        defer { guarded.close() }
        let broker = try ControllerClient(guarded.node, on: "127.0.0.1")
        defer { broker.close() }
        func error(_ envelope: EnvelopeRequest) throws -> ErrorCode { try broker.ask(envelope).errorCode }
        for principal in [[], [0], [0, 1, 2], [0, 0, 200, 1]] as [[UInt8]] {
            let envelope = try Self.envelope(from: "127.0.0.1", principal: ByteSlice(principal))
            #expect(try error(envelope) == .principalDeserializationFailure)
        }
        #expect(try error(Self.envelope(from: "127.0.0.1", key: .metadata)) == .invalidRequest)
        var cut = try Self.envelope(from: "127.0.0.1")
        cut.requestData = cut.requestData[0..<20]
        #expect(try error(cut) == .unsupportedVersion)
        var nowhere = try Self.envelope(from: "127.0.0.1")
        nowhere.clientHostAddress = ByteSlice([1, 2, 3])
        #expect(try error(nowhere) == .invalidRequest)
    }
}
