import Core
import Messages
import Metadata
import SimulatedStorage
import System
import Testing

/// The APIs of share groups at the group coordinator, with the topic "events" and the group "queue".
@Suite struct ShareGroupTests {
    private func serving(_ properties: [String: String] = [:]) throws -> TestNode {
        let defaults = [
            "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1",
            "share.coordinator.state.topic.num.partitions": "2", "share.coordinator.state.topic.min.isr": "1",
            "share.coordinator.state.topic.replication.factor": "1",
        ]
        let node = try TestNode(seed: 7, properties: defaults.merging(properties) { $1 })
        try node.start()
        try #require(node.runUntilServing())
        #expect(try node.createTopic("events") == .noError)
        _ = try node.ask(made(FindCoordinatorRequest()) { $0.coordinatorKeys = ["queue"] })
        try node.repeating { try node.describeQueue().errorCode == .groupIDNotFound }
        return node
    }

    @Test("A member gets its partitions, and the group keeps them over a restart until it is deleted")
    func life() throws {
        let node = try self.serving()
        defer { node.kill() }
        try node.joinQueue(until: [0])
        #expect(try node.queueOffsets() == [[-1, -1]])
        #expect(try node.alterQueue(to: 0) == [.nonEmptyGroup])
        #expect(node.shutDown() == true)
        try node.start()
        try #require(node.runUntilServing())
        try node.repeating { try node.describeQueue().members.map(\.memberId) == ["a"] }
        #expect(try node.queueHeartbeat("a", epoch: -1).errorCode == .noError)
        #expect(try node.alterQueue(to: 0) == [.noError, .noError])
        #expect(try node.queueOffsets() == [[0, 0]])
        let deletion = made(DeleteGroupsRequest()) { $0.groupsNames = ["queue"] }
        #expect(try node.ask(deletion).results.map(\.errorCode) == [.noError])
        #expect(try node.queueOffsets() == [])
        #expect(try node.queueOffsets(of: [0]) == [[-1, -1]])
    }

    @Test("A description says that the state of a group is lost, and a new group cannot have a huge id")
    func lostState() throws {
        let node = try self.serving()
        defer { node.kill() }
        try node.joinQueue(until: [0])
        var describe = DescribeShareGroupOffsetsRequest()
        describe.groups = [made(.init()) { ($0.groupId, $0.topics) = ("queue", nil) }]
        func message() throws -> String? { try node.ask(describe).groups[0].topics[0].partitions[0].errorMessage }
        #expect(try message() == nil)
        #expect(try node.deleteTopic("__share_group_state") == .invalidTopicException)
        #expect(node.shutDown() == true)
        for index in 0..<2 { try node.disk.removeTree("/data/__share_group_state-\(index)") }
        try node.start()
        try #require(node.runUntilServing())
        try node.repeating {
            try node.ask(describe).groups[0].topics.first?.partitions.first?.errorMessage?.contains("is lost") == true
        }
        let join = made(ShareGroupHeartbeatRequest()) {
            ($0.groupId, $0.memberId, $0.subscribedTopicNames) = (String(repeating: "g", count: 256), "m", ["events"])
        }
        #expect(try node.ask(join).errorCode == .invalidRequest)
    }

    @Test("A group keeps its position in a topic that comes back from the bin")
    func undeletedTopic() throws {
        let node = try self.serving()
        defer { node.kill() }
        for value in ["done", "waiting"] { try node.produce(value, to: "events") }
        try node.repeating { try node.alterQueue(to: 1) == [.noError, .noError] }
        let id = try AccessCase.topicID(node)
        #expect(try node.deleteTopic("events") == .noError)
        _ = node.machine.run(for: .seconds(5)) { false }
        #expect(try node.alter(resourceType: 66, "events", id.description, to: "restore") == .noError)
        try node.repeating { try node.queueOffsets().first?.first == 1 }
    }

    @Test("A group that is deleted while its topic is in the bin leaves no position")
    func deletedInBin() throws {
        let node = try self.serving()
        defer { node.kill() }
        for value in ["done", "waiting"] { try node.produce(value, to: "events") }
        try node.repeating { try node.alterQueue(to: 1) == [.noError, .noError] }
        let id = try AccessCase.topicID(node)
        #expect(try node.deleteTopic("events") == .noError)
        _ = node.machine.run(for: .seconds(5)) { false }
        let deletion = made(DeleteGroupsRequest()) { $0.groupsNames = ["queue"] }
        #expect(try node.ask(deletion).results.map(\.errorCode) == [.noError])
        #expect(try node.alter(resourceType: 66, "events", id.description, to: "restore") == .noError)
        _ = node.machine.run(for: .seconds(5)) { false }
        #expect(try node.queueOffsets(of: [0]) == [[-1, -1]])
    }

    @Test("Records that a new partition gets before any member sees it are not skipped")
    func addedPartition() throws {
        let node = try self.serving()
        defer { node.kill() }
        try node.joinQueue(until: [0])
        let growth = made(CreatePartitionsRequest()) {
            $0.topics = [made(.init()) { ($0.name, $0.count, $0.assignments) = ("events", 2, nil) }]
            $0.timeoutMs = 5000
        }
        #expect(try node.ask(growth).results.map(\.errorCode) == [.noError])
        try node.repeating { try node.queueOffsets(of: [0, 1]) == [[-1, -1], [0, 0]] }
        #expect(try node.queueOffsets() == [[-1, -1], [0, 0]])
        try node.joinQueue(until: [0, 1])
        #expect(try node.queueOffsets() == [[-1, -1], [0, 0]])
    }

    @Test("An offset must be within the partition, and deleted records are no lag")
    func offsets() throws {
        let node = try self.serving()
        defer { node.kill() }
        try node.put(Array(repeating: (key: "k", value: "v"), count: 5), to: "events")
        #expect(try node.alterQueue(to: 6) == [.noError, .offsetOutOfRange])
        #expect(try node.alterQueue(to: -1) == [.noError, .offsetOutOfRange])
        #expect(try node.describeQueue().errorCode == .groupIDNotFound)
        #expect(try node.alterQueue(to: 5) == [.noError, .noError])
        #expect(try node.queueOffsets() == [[5, 0]])
        #expect(try node.alterQueue(to: 1) == [.noError, .noError])
        #expect(try node.queueOffsets(of: [0, 0, 9, -1]) == [[1, 4], [-1, -1], [-1, -1]])
        let deletion = made(DeleteRecordsRequest()) {
            $0.topics = [made(.init()) { ($0.name, $0.partitions) = ("events", [made(.init()) { $0.offset = 3 }]) }]
            $0.timeoutMs = 5000
        }
        #expect(try node.ask(deletion).topics.flatMap(\.partitions).map(\.errorCode) == [.noError])
        #expect(try node.queueOffsets() == [[1, 2]])
        #expect(try node.ask(DeleteShareGroupOffsetsRequest.of("queue")).responses.map(\.errorCode) == [.noError])
        #expect(try node.queueOffsets(of: [0]) == [[-1, -1]])
    }

    @Test("Without the topic for the state, a change of offsets says what to check")
    func noShareCoordinator() throws {
        let node = try self.serving(["share.coordinator.state.topic.replication.factor": "3"])
        defer { node.kill() }
        let response = try node.ask(AlterShareGroupOffsetsRequest.of("queue", offset: 0))
        #expect(response.errorCode == .coordinatorNotAvailable)
        #expect(response.errorMessage?.split(separator: " ").contains("__share_group_state") == true)
    }

    @Test("The size, the heartbeat interval and the session timeout are those of the broker or the group")
    func settings() throws {
        let node = try self.serving([
            "group.share.max.size": "1", "group.share.heartbeat.interval.ms": "600",
            "group.share.min.heartbeat.interval.ms": "500", "group.share.min.session.timeout.ms": "1000",
        ])
        defer { node.kill() }
        #expect(try node.queueHeartbeat("a", epoch: 0).heartbeatIntervalMs == 600)
        #expect(try node.queueHeartbeat("b", epoch: 0).errorCode == .groupMaxSizeReached)
        let refused = [
            ("heartbeat.interval.ms", "499"), ("session.timeout.ms", "60001"), ("assignment.interval.ms", "15001"),
            ("record.lock.duration.ms", "14999"), ("delivery.count.limit", "11"),
            ("partition.max.record.locks", "4001"),
            ("auto.offset.reset", "none"), ("isolation.level", "x"), ("renew.acknowledge.enable", "1"),
        ]
        for (name, value) in refused { #expect(try node.configureQueue(name, value) == .invalidConfig, "\(name)") }
        #expect(try node.configureQueue("auto.offset.reset", "by_duration:PT1H") == .noError)
        #expect(try node.configureQueue("session.timeout.ms", "2000") == .noError)
        #expect(try node.configureQueue("heartbeat.interval.ms", "2000") == .invalidConfig)
        #expect(try node.configureQueue("heartbeat.interval.ms", "700") == .noError)
        #expect(try node.queueHeartbeat("a", epoch: 0).heartbeatIntervalMs == 700)
        try node.repeating { try node.describeQueue().groupState == "Empty" }
    }

    @Test("While share.version is 0, all APIs return UNSUPPORTED_VERSION")
    func featureOff() throws {
        let node = try self.serving()
        defer { node.kill() }
        let downgrade = made(UpdateFeaturesRequest()) {
            $0.featureUpdates = [made(.init()) { ($0.feature, $0.upgradeType) = ("share.version", 2) }]
        }
        #expect(try node.ask(downgrade).errorCode == .noError)
        let errors = [
            try node.queueHeartbeat("a", epoch: 0).errorCode, try node.describeQueue().errorCode,
            try node.alterQueue(to: 0)[0], try node.ask(DeleteShareGroupOffsetsRequest.of("queue")).errorCode,
            try node.ask(DescribeShareGroupOffsetsRequest.of("queue")).groups[0].errorCode,
        ]
        #expect(errors == Array(repeating: .unsupportedVersion, count: 5))
        let advice: String = try node.queueHeartbeat("a", epoch: 0).errorMessage ?? ""
        #expect(advice.hasSuffix("share.version=2 if a group has a dead-letter topic."))
    }

    @Test("A caller with rights on the group learns and changes nothing of topics that it may not use")
    func deniedTopics() throws {
        let node = try self.serving([
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true",
        ])
        defer { node.kill() }
        try node.joinQueue(until: [0])
        try node.permit(.all, on: .topic, "events", from: "10.9.9.9")
        try node.repeating { try node.describeQueue().errorCode == .topicAuthorizationFailed }
        #expect(try node.describeQueue().members.isEmpty)
        #expect(try node.queueHeartbeat("b", epoch: 0).errorCode == .topicAuthorizationFailed)
        #expect(try node.queueHeartbeat("a", epoch: -1).errorCode == .noError)
        #expect(try node.queueOffsets() == [])
        let named = try node.ask(DescribeShareGroupOffsetsRequest.of("queue", partitions: [0])).groups[0].topics
        #expect(named.map(\.topicId) == [.zero] && named[0].partitions.map(\.errorCode) == [.topicAuthorizationFailed])
        #expect(try node.alterQueue(to: 0) == [.noError, .topicAuthorizationFailed])
        let deleted = try node.ask(DeleteShareGroupOffsetsRequest.of("queue")).responses
        #expect(deleted.map(\.errorCode) == [.topicAuthorizationFailed])
    }
}

extension AlterShareGroupOffsetsRequest {
    static func of(_ group: String, topic: String = "events", offset: Offset) -> Self {
        made(Self()) {
            $0.groupId = group
            $0.topics = [made(.init()) { $0.topicName = topic }]
            $0.topics[0].partitions = [made(.init()) { $0.startOffset = offset }]
        }
    }
}

extension DeleteShareGroupOffsetsRequest {
    static func of(_ group: String, topic: String = "events") -> Self {
        made(Self()) {
            $0.groupId = group
            $0.topics = [made(.init()) { $0.topicName = topic }]
        }
    }
}

extension DescribeShareGroupOffsetsRequest {
    /// - Parameter partitions: of the topic "events"; nil for all that the group has.
    static func of(_ group: String, partitions: [PartitionIndex]? = nil) -> Self {
        var wanted = DescribeShareGroupOffsetsRequestGroup()
        wanted.groupId = group
        wanted.topics = partitions.map { partitions in
            [made(.init()) { ($0.topicName, $0.partitions) = ("events", partitions) }]
        }
        return made(Self()) { $0.groups = [wanted] }
    }
}

extension TestNode {
    /// Repeats requests for up to 10 seconds of virtual time.
    fileprivate func repeating(sourceLocation: SourceLocation = #_sourceLocation, until isDone: () throws -> Bool)
        throws
    {
        for _ in 0..<100 {
            if try isDone() { return }
            _ = self.machine.run(for: .milliseconds(100)) { false }
        }
        Issue.record("the condition was not met", sourceLocation: sourceLocation)
    }

    fileprivate func queueHeartbeat(_ member: String, epoch: Int32) throws -> ShareGroupHeartbeatResponse {
        var request = ShareGroupHeartbeatRequest()
        request.groupId = "queue"
        request.memberId = member
        request.memberEpoch = epoch
        request.subscribedTopicNames = epoch == 0 ? ["events"] : nil
        return try self.ask(request)
    }

    fileprivate func joinQueue(until partitions: [PartitionIndex]) throws {
        try self.repeating {
            try self.queueHeartbeat("a", epoch: 0).assignment?.topicPartitions.map(\.partitions) == [partitions]
        }
    }

    fileprivate func describeQueue() throws -> ShareGroupDescribeResponse.DescribedGroup {
        try #require(try self.ask(made(ShareGroupDescribeRequest()) { $0.groupIds = ["queue"] }).groups.first)
    }

    /// The error of the response, and that of partition 0.
    fileprivate func alterQueue(to offset: Offset) throws -> [ErrorCode] {
        let response = try self.ask(AlterShareGroupOffsetsRequest.of("queue", offset: offset))
        return [response.errorCode] + response.responses.flatMap(\.partitions).map(\.errorCode)
    }

    /// The start offset and the lag of each partition.
    fileprivate func queueOffsets(of partitions: [PartitionIndex]? = nil) throws -> [[Int64]] {
        let groups = try self.ask(DescribeShareGroupOffsetsRequest.of("queue", partitions: partitions)).groups
        let results = groups.flatMap(\.topics).flatMap(\.partitions)
        #expect(groups.map(\.errorCode) == [.noError] && results.allSatisfy { $0.errorCode == .noError })
        return results.map { [$0.startOffset.rawValue, $0.lag] }
    }

    fileprivate func configureQueue(_ name: String, _ value: String) throws -> ErrorCode {
        try self.alter(resourceType: 32, "queue", "share." + name, to: value)
    }
}
