import Assembly
import Client
import Core
import Messages
import Metadata
import Testing

@testable import Coordination
@testable import Serving

@Suite struct StreamsGroupHandlerTests {
    /// A member of `reports` that reads `events`, with the changelog `reports-log`.
    private static func join(_ member: String = "a", replicationFactor: Int16 = 1) -> StreamsGroupHeartbeatRequest {
        var config = StreamsGroupHeartbeatRequest.KeyValue()
        config.key = "cleanup.policy"
        config.value = "compact"
        var changelog = StreamsGroupHeartbeatRequest.TopicInfo()
        changelog.name = "reports-log"
        changelog.replicationFactor = replicationFactor
        changelog.topicConfigs = [config]
        var subtopology = StreamsGroupHeartbeatRequest.Subtopology()
        subtopology.subtopologyId = "0"
        subtopology.sourceTopics = ["events"]
        subtopology.stateChangelogTopics = [changelog]
        var request = StreamsGroupHeartbeatRequest()
        request.groupId = "reports"
        request.memberId = member
        request.processId = member
        request.rebalanceTimeoutMs = 1000
        request.topology = .init()
        request.topology?.subtopologies = [subtopology]
        request.activeTasks = []
        request.standbyTasks = []
        request.warmupTasks = []
        return request
    }

    private static var describe: StreamsGroupDescribeRequest {
        var request = StreamsGroupDescribeRequest()
        request.groupIds = ["reports"]
        request.includeTopologyDescription = true
        return request
    }

    private func serving(_ properties: [String: String] = [:]) throws -> TestNode {
        let defaults = ["offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"]
        let node = try TestNode(seed: 1, properties: defaults.merging(properties) { $1 })
        try node.start()
        try #require(node.runUntilServing())
        #expect(try node.createTopic("events") == .noError)
        try self.awaitCoordinator(node)
        return node
    }

    private func awaitCoordinator(_ node: TestNode) throws {
        var search = FindCoordinatorRequest()
        search.coordinatorKeys = ["reports"]
        var listing = DescribeGroupsRequest()
        listing.groups = ["reports"]
        try self.wait(node) {
            _ = try node.ask(search)
            return try node.ask(listing).groups.first?.errorCode == .groupIDNotFound
        }
    }

    private func wait(
        _ node: TestNode, sourceLocation: SourceLocation = #_sourceLocation, until condition: () throws -> Bool
    ) throws {
        for _ in 0..<200 {
            if try condition() { return }
            _ = node.machine.run(for: .milliseconds(100)) { false }
        }
        Issue.record("the condition does not become true", sourceLocation: sourceLocation)
    }

    @Test("The broker creates a changelog with its configs, and then assigns the tasks")
    func createsTopics() throws {
        let node = try self.serving(["group.streams.heartbeat.interval.ms": "6000"])
        defer { node.kill() }
        let first = try node.ask(Self.join())
        #expect(first.status?.map(\.statusCode) == [5, 3])
        #expect(first.heartbeatIntervalMs == 6000 && !first.topologyDescriptionRequired)
        try self.wait(node) { try node.ask(Self.join()).activeTasks?.isEmpty == false }
        #expect(node.node?.metadata.image.configuration(of: .topic("reports-log"))["cleanup.policy"] == "compact")
        let group = try #require(try node.ask(Self.describe).groups.first)
        #expect(group.groupState == "Stable" && group.assignorName == "sticky")
        #expect(group.topologyDescription == nil && group.topologyDescriptionStatus == 1)
    }

    @Test("The status says why the controller has refused a topic, and the broker tries again later")
    func refusedTopic() throws {
        let node = try self.serving()
        defer { node.kill() }
        try self.wait(node) {
            let detail = try node.ask(Self.join(replicationFactor: 2)).status?.last?.statusDetail ?? ""
            return detail.contains("The controller has refused to create reports-log (Unable to replicate")
        }
        var leave = StreamsGroupHeartbeatRequest()
        leave.groupId = "reports"
        leave.memberId = "a"
        leave.memberEpoch = -1
        #expect(try node.ask(leave).errorCode == .noError)
        try self.wait(node) { try node.ask(Self.join()).activeTasks?.isEmpty == false }
    }

    @Test("Joining and describing need DESCRIBE on all topics, and creating them needs CREATE")
    func access() throws {
        let guarded = try GuardedNode(seed: 3)
        defer { guarded.close() }
        let node = guarded.node
        try self.awaitCoordinator(node)
        func join() throws -> StreamsGroupHeartbeatResponse { try node.ask(Self.join(), through: guarded.client) }
        func described() throws -> StreamsGroupDescribeResponse.DescribedGroup? {
            try node.ask(Self.describe, through: guarded.client).groups.first
        }
        try node.permit(.read, on: .group, "reports", from: GuardedNode.stranger)
        try node.permit(.describe, on: .topic, "events", from: GuardedNode.stranger)
        try self.wait(node) { try join().errorCode == .topicAuthorizationFailed }
        try node.permit(.describe, on: .topic, "reports-log", from: GuardedNode.stranger)
        try self.wait(node) {
            try join().status?.last?.statusDetail.contains("not authorized to create reports-log") == true
        }
        #expect(try described()?.members.count == 1)
        #expect(node.node?.metadata.image.topic(named: "reports-log") == nil)
        try node.permit(.create, on: .topic, "reports-log", from: GuardedNode.stranger)
        try self.wait(node) { try join().activeTasks?.isEmpty == false }
        try node.permit(.describe, on: .topic, "reports-log", from: GuardedNode.stranger, .deny)
        try self.wait(node) { try described()?.errorCode == .topicAuthorizationFailed }
        #expect(try described()?.members == [] && described()?.topology == nil)
    }

    @Test("A topology may have neither the brokers' own topics nor invalid names")
    func topicNames() throws {
        let node = try self.serving()
        defer { node.kill() }
        for name in ["__consumer_offsets", "__apus_history", "no spaces", ""] {
            var request = Self.join()
            request.topology?.subtopologies[0].repartitionSinkTopics = [name]
            #expect(try node.ask(request).errorCode == .streamsInvalidTopology)
        }
    }

    @Test("The limits of the broker apply to the members and the standbys of a group")
    func limits() throws {
        let node = try self.serving(["group.streams.max.size": "1", "group.streams.max.standby.replicas": "1"])
        defer { node.kill() }
        #expect(try ["a", "b"].map { try node.ask(Self.join($0)).errorCode } == [.noError, .groupMaxSizeReached])
        let errors = try ["1", "2"].map {
            try node.alter(resourceType: 32, "reports", "streams.num.standby.replicas", to: $0)
        }
        #expect(errors == [.noError, .invalidConfig])
    }

    @Test("Descriptions of topologies are refused, and so is everything if the protocol is off")
    func unsupported() throws {
        let enabled = try self.serving()
        defer { enabled.kill() }
        #expect(try enabled.ask(StreamsGroupTopologyDescriptionUpdateRequest()).errorCode == .unsupportedVersion)
        let node = try self.serving(["group.coordinator.rebalance.protocols": "classic"])
        defer { node.kill() }
        #expect(try node.ask(Self.join()).errorCode == .unsupportedVersion)
        #expect(try node.ask(Self.describe).groups.map(\.errorCode) == [.unsupportedVersion])
    }
}
