import Assembly
import Client
import Core
import Messages
import Metadata
import Testing

/// A node with an authorizer, an administrator on 127.0.0.1, and an unauthorized client on another host.
final class GuardedNode {
    static let stranger = "10.0.0.9"

    let node: TestNode
    let client: ClusterClient
    private let runtime: ClientRuntime

    init(seed: UInt64) throws {
        self.node = try TestNode(
            seed: seed,
            properties: [
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                // Without this setting the node could not start before there are ACLs. It applies until the first ACL
                // for all names exists.
                "allow.everyone.if.no.acl.found": "true", "offsets.topic.replication.factor": "1",
                "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1",
            ])
        try self.node.start()
        try #require(self.node.runUntilServing())
        // The cluster ACL comes last. Until then the administrator is authorized because there are no ACLs.
        for type in [ResourceType.topic, .group, .transactionalID] {
            try self.node.permit(.all, on: type, "*", from: "127.0.0.1")
        }
        try self.node.permit(.all, on: .cluster, ResourceType.clusterName, from: "127.0.0.1")
        #expect(try self.node.createTopic("events") == .noError)
        (self.runtime, self.client) = self.node.client(on: Self.stranger)
        // The broker applies the new topic slightly later than the controller.
        let isKnown = try self.settles { try AccessCase.topicID(self.node) != .zero }
        #expect(isKnown)
    }

    func close() {
        self.runtime.stop()
        self.node.kill()
    }

    /// Repeats the request until the response is as expected, because a broker applies new ACLs slightly later.
    func settles(_ limit: Int = 50, _ isExpected: () throws -> Bool) throws -> Bool {
        for _ in 0..<limit {
            if try isExpected() { return true }
            let end = self.node.machine.now + .milliseconds(5)
            _ = self.node.machine.run(for: .milliseconds(5)) { self.node.machine.now >= end }
        }
        return false
    }
}

@Suite struct AccessTests {
    @Test(
        "Each API is denied without its right and served with nothing else",
        arguments: [
            AccessCase.topics, AccessCase.configs, AccessCase.cluster, AccessCase.producers, AccessCase.groups,
            AccessCase.transactions,
        ])
    func eachAPIIsDeniedWithoutItsRightAndServedWithNothingElse(cases: [AccessCase]) throws {
        let guarded = try GuardedNode(seed: 11)
        defer { guarded.close() }
        for row in cases {
            let ask = { try row.ask(guarded.node, guarded.client) }
            #expect(try guarded.settles { try ask() == row.denial }, "\(row): not denied")
            for rights in row.rights {
                for right in rights {
                    try guarded.node.permit(right.operation, on: right.type, right.name, from: GuardedNode.stranger)
                }
                let isServed = try guarded.settles { try ask().map { $0 != row.denial } ?? false }
                #expect(isServed, "\(row): denied in spite of \(rights)")
                try guarded.node.forget(host: GuardedNode.stranger)
                #expect(try guarded.settles { try ask() == row.denial }, "\(row): not denied again")
            }
        }
    }

    private static let allCases =
        AccessCase.topics + AccessCase.configs + AccessCase.cluster + AccessCase.producers + AccessCase.groups
        + AccessCase.transactions

    /// A caller that may do everything but exactly what an API requires is denied.
    @Test(
        "No other right is sufficient",
        arguments: [
            AccessCase.topics, AccessCase.configs, AccessCase.cluster, AccessCase.producers, AccessCase.groups,
            AccessCase.transactions,
        ])
    func noOtherRightIsSufficient(cases: [AccessCase]) throws {
        let guarded = try GuardedNode(seed: 18)
        defer { guarded.close() }
        for row in cases where !row.rights.isEmpty {
            for type in [ResourceType.topic, .group, .transactionalID, .cluster] {
                let name = type == .cluster ? ResourceType.clusterName : "*"
                try guarded.node.permit(.all, on: type, name, from: GuardedNode.stranger)
            }
            for right in row.rights.compactMap(\.first) {
                let name = right.type == .cluster ? right.name : "*"
                try guarded.node.permit(right.operation, on: right.type, name, from: GuardedNode.stranger, .deny)
            }
            let isDenied = try guarded.settles { try row.ask(guarded.node, guarded.client) == row.denial }
            #expect(isDenied, "\(row): served without \(row.rights)")
            try guarded.node.forget(host: GuardedNode.stranger)
        }
    }

    /// A new API must be in the table of cases, or here.
    @Test("Every served API is tested")
    func everyServedAPIIsTested() throws {
        let guarded = try GuardedNode(seed: 19)
        defer { guarded.close() }
        var request = ApiVersionsRequest()
        request.clientSoftwareName = "test"
        request.clientSoftwareVersion = "1"
        let served = Set(try guarded.node.ask(request).apiKeys.map { APIKey(rawValue: $0.apiKey) })
        let tested = Set(Self.allCases.map { $0.description.split(separator: " ")[0] })
        // These require nothing. `test_tokens.py` tests tokens, which need authenticated clients.
        let others: Set<APIKey> = [
            .apiVersions, .saslHandshake, .saslAuthenticate, .describeCluster, .createDelegationToken,
            .renewDelegationToken, .expireDelegationToken, .describeDelegationToken,
            // It requires CLUSTER_ACTION, which `test_management_security.py` tests.
            .envelope,
        ]
        #expect(served.filter { !tested.contains(Substring($0.description)) } == others)
    }

    @Test("Metadata of all topics hide what may not be described")
    func metadataOfAllTopicsHideWhatMayNotBeDescribed() throws {
        let guarded = try GuardedNode(seed: 12)
        defer { guarded.close() }
        #expect(try guarded.node.createTopic("open") == .noError)
        try guarded.node.permit(.describe, on: .topic, "open", from: GuardedNode.stranger)
        #expect(
            try guarded.settles {
                try guarded.node.ask(AccessCase.metadata(nil), through: guarded.client).topics.map(\.name) == ["open"]
            })
        let missing = try guarded.node.ask(AccessCase.metadata("no such topic"), through: guarded.client).topics
        #expect(missing.map(\.errorCode) == [.topicAuthorizationFailed])
        let partitions = try guarded.node.ask(DescribeTopicPartitionsRequest(), through: guarded.client)
        #expect(partitions.topics.map(\.name) == ["open"])
    }

    @Test("A member subscribes to topics that it may describe")
    func aMemberSubscribesToTopicsThatItMayDescribe() throws {
        let guarded = try GuardedNode(seed: 16)
        defer { guarded.close() }
        try guarded.node.permit(.read, on: .group, "reports", from: GuardedNode.stranger)
        var request = ConsumerGroupHeartbeatRequest()
        request.groupId = "reports"
        request.subscribedTopicNames = ["events", "open"]
        let ask = { try guarded.node.ask(request, through: guarded.client).errorCode }
        #expect(try guarded.settles { try ask() == .topicAuthorizationFailed })
        // One topic that may not be described is sufficient to reject the whole request.
        try guarded.node.permit(.describe, on: .topic, "events", from: GuardedNode.stranger)
        #expect(try !guarded.settles(10) { try ask() != .topicAuthorizationFailed })
        try guarded.node.permit(.describe, on: .topic, "open", from: GuardedNode.stranger)
        #expect(try guarded.settles { try ask() != .topicAuthorizationFailed })
    }

    @Test("A topic ID does not reveal the name without Describe")
    func aTopicIDDoesNotRevealTheNameWithoutDescribe() throws {
        let guarded = try GuardedNode(seed: 13)
        defer { guarded.close() }
        let id = try AccessCase.topicID(guarded.node)
        var topic = MetadataRequest.MetadataRequestTopic()
        topic.topicId = id
        topic.name = nil
        var request = MetadataRequest()
        request.topics = [topic]
        let answer = try guarded.node.ask(request, through: guarded.client).topics.first
        #expect(answer?.errorCode == .topicAuthorizationFailed)
        #expect(answer?.name == nil && answer?.topicId == id)

        var state = DeleteTopicsRequest.DeleteTopicState()
        state.topicId = id
        state.name = nil
        var deletion = DeleteTopicsRequest()
        deletion.topics = [state]
        let deleted = try guarded.node.ask(deletion, through: guarded.client).responses.first
        #expect(deleted?.errorCode == .topicAuthorizationFailed)
        #expect(deleted?.name == nil && deleted?.topicId == id)
    }

    @Test("A caller with only Describe finds the coordinator but cannot join")
    func aCallerWithOnlyDescribeFindsTheCoordinatorButCannotJoin() throws {
        let guarded = try GuardedNode(seed: 20)
        defer { guarded.close() }
        try guarded.node.permit(.describe, on: .group, "reports", from: GuardedNode.stranger)
        var search = FindCoordinatorRequest()
        search.coordinatorKeys = ["reports"]
        #expect(
            try guarded.settles {
                try guarded.node.ask(search, through: guarded.client).coordinators.first?.errorCode
                    != .groupAuthorizationFailed
            })
        var request = JoinGroupRequest()
        request.groupId = "reports"
        #expect(try guarded.node.ask(request, through: guarded.client).errorCode == .groupAuthorizationFailed)
    }

    @Test("Offsets are committed for topics that the caller may read")
    func offsetsAreCommittedForTopicsThatTheCallerMayRead() throws {
        let guarded = try GuardedNode(seed: 17)
        defer { guarded.close() }
        let request = AccessCase.offsetCommit(try AccessCase.topicID(guarded.node))
        func error() throws -> ErrorCode? {
            try guarded.node.ask(request, through: guarded.client).topics.first?.partitions.first?.errorCode
        }
        #expect(try error() == .groupAuthorizationFailed)
        try guarded.node.permit(.read, on: .group, "reports", from: GuardedNode.stranger)
        #expect(try guarded.settles { try error() == .topicAuthorizationFailed })
        try guarded.node.permit(.read, on: .topic, "events", from: GuardedNode.stranger)
        #expect(
            try guarded.settles {
                let error = try error()
                return error != .topicAuthorizationFailed && error != .groupAuthorizationFailed
            })
    }

    @Test("Authorized operations are those of the caller")
    func authorizedOperationsAreThoseOfTheCaller() throws {
        let guarded = try GuardedNode(seed: 14)
        defer { guarded.close() }
        var request = AccessCase.metadata("events")
        request.includeTopicAuthorizedOperations = true
        try guarded.node.permit(.write, on: .topic, "events", from: GuardedNode.stranger)
        let writeAndDescribe: Int32 = 1 << 4 | 1 << 8
        #expect(
            try guarded.settles {
                try guarded.node.ask(request, through: guarded.client).topics.first?.topicAuthorizedOperations
                    == writeAndDescribe
            })
        let all: Int32 = 0b1101_1111_1000
        #expect(try guarded.node.ask(request).topics.first?.topicAuthorizedOperations == all)
        var cluster = DescribeClusterRequest()
        cluster.includeClusterAuthorizedOperations = true
        let denied = try guarded.node.ask(cluster, through: guarded.client)
        #expect(denied.errorCode == .noError && denied.clusterAuthorizedOperations == 0)
        #expect(denied.brokers.count == 1)
        #expect(try guarded.node.ask(cluster).clusterAuthorizedOperations == 0b1_1111_1010_0000)
    }

    @Test("Configs of new topics are told only to those who may describe them")
    func configsOfNewTopicsAreToldOnlyToThoseWhoMayDescribeThem() throws {
        let guarded = try GuardedNode(seed: 15)
        defer { guarded.close() }
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = "mine"
        topic.numPartitions = 1
        topic.replicationFactor = 1
        var request = CreateTopicsRequest()
        request.topics = [topic]
        try guarded.node.permit(.create, on: .topic, "mine", from: GuardedNode.stranger)
        #expect(
            try guarded.settles {
                let result = try guarded.node.ask(request, through: guarded.client).topics.first
                return result?.errorCode == .noError && result?.topicConfigErrorCode == .topicAuthorizationFailed
                    && result?.configs?.isEmpty ?? true
            })
    }

    @Test("Without an authorizer everything is allowed and there are no ACLs")
    func withoutAnAuthorizerEverythingIsAllowedAndThereAreNoACLs() throws {
        let node = try TestNode(seed: 16)
        try node.start()
        try #require(node.runUntilServing())
        defer { node.kill() }
        #expect(try node.createTopic("events") == .noError)
        #expect(throws: ClientError.refused(.securityDisabled, nil, "adding an ACL")) {
            try node.permit(.read, on: .topic, "events", from: "*")
        }
        var request = DescribeAclsRequest()
        request.resourceTypeFilter = 1
        request.patternTypeFilter = 1
        request.operation = 1
        request.permissionType = 1
        #expect(try node.ask(request).errorCode == .securityDisabled)
    }
}
