import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

struct ConsumerGroupTests {
    private typealias Harness = GroupHarness

    private static func harness(partitions: Int = 4) throws -> GroupHarness {
        let harness = Harness()
        try harness.createTopics(["t": partitions])
        return harness
    }

    @Test("The first member gets all partitions in epoch 2")
    func firstMember() throws {
        let harness = try Self.harness()
        let answer = try harness.beat(Harness.joinRequest(consumer: "a"))
        #expect(answer == .accepted("a", epoch: 2, assigned: [0, 1, 2, 3]))
        #expect(try harness.beat("a", epoch: 2) == .accepted("a", epoch: 2, assigned: nil))
        let group = try harness.describeConsumers()
        #expect(group.groupState == "Stable")
        #expect((group.groupEpoch, group.assignmentEpoch) == (2, 2))
        #expect(group.assignorName == "uniform")
    }

    @Test("A member whose group was deleted after its session had expired joins again")
    func deletedGroup() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.seconds(60))
        harness.advance(.seconds(10 * 60))
        #expect(harness.coordinator.groupCount == 0)
        #expect(try harness.beat("a", epoch: 2).errorCode == .unknownMemberID)
        #expect(try harness.beat("a", epoch: -1).errorCode == .unknownMemberID)
        #expect(try harness.beat(Harness.joinRequest(consumer: "a")).errorCode == .noError)
    }

    @Test("A member without subscriptions has an empty assignment, not null")
    func noTopics() throws {
        let harness = try Self.harness()
        let answer = try harness.beat(Harness.joinRequest(consumer: "a", topics: []))
        #expect(answer == .accepted("a", epoch: 1, assigned: []))
    }

    @Test("A partition moves only after its owner has revoked it")
    func revocation() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.seconds(2))
        #expect(try harness.beat(Harness.joinRequest(consumer: "b")) == .accepted("b", epoch: 3, assigned: []))
        #expect(try harness.beat("a", epoch: 2, owned: [0, 1, 2, 3]) == .accepted("a", epoch: 2, assigned: [0, 1]))
        #expect(try harness.beat("b", epoch: 3) == .accepted("b", epoch: 3, assigned: nil))
        #expect(try harness.describeConsumers().groupState == "Reconciling")
        #expect(try harness.beat("a", epoch: 2, owned: [0, 1]) == .accepted("a", epoch: 3, assigned: nil))
        #expect(try harness.beat("b", epoch: 3) == .accepted("b", epoch: 3, assigned: [2, 3]))
        #expect(try harness.describeConsumers().groupState == "Stable")
    }

    @Test("A group still rebalances after its largest epoch")
    func largestEpoch() throws {
        let harness = try Self.harness()
        var key = ConsumerGroupMetadataKey()
        key.groupId = "g"
        var value = ConsumerGroupMetadataValue()
        value.epoch = .max - 1
        try harness.load([GroupRecord.consumerGroup(key, value).encoded()])
        let first = try harness.beat(Harness.joinRequest(consumer: "a"))
        #expect(first == .accepted("a", epoch: .max, assigned: [0, 1, 2, 3]))
        harness.advance(.seconds(2))
        #expect(try harness.beat(Harness.joinRequest(consumer: "b")) == .accepted("b", epoch: 2, assigned: []))
        #expect(try harness.beat("a", epoch: .max) == .accepted("a", epoch: .max, assigned: [0, 1]))
        // The second request repeats the first, whose response was lost.
        for _ in 0..<2 { #expect(try harness.beat("a", epoch: .max, owned: [0, 1]).memberEpoch == 2) }
        #expect(try harness.beat("b", epoch: 2) == .accepted("b", epoch: 2, assigned: [2, 3]))
        #expect(try harness.describeConsumers().groupState == "Stable")
    }

    @Test("A member that does not revoke its partitions in time is removed")
    func revocationTimeout() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.seconds(2))
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        for _ in 0..<6 {
            _ = try harness.beat("a", epoch: 2, owned: [0, 1, 2, 3])
            _ = try harness.beat("b", epoch: 3)
            harness.advance(.seconds(10))
        }
        #expect(try harness.beat("a", epoch: 2).errorCode == .unknownMemberID)
        #expect(try harness.beat("b", epoch: 3) == .accepted("b", epoch: 4, assigned: [0, 1, 2, 3]))
    }

    @Test("A consumer that joins right after another one gets its partitions at a later heartbeat")
    func assignmentInterval() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.milliseconds(500))
        #expect(try harness.beat(Harness.joinRequest(consumer: "b")) == .accepted("b", epoch: 2, assigned: []))
        #expect(try harness.describeConsumers().groupState == "Assigning")
        harness.advance(.milliseconds(500))
        #expect(try harness.beat("b", epoch: 2) == .accepted("b", epoch: 3, assigned: nil))
        _ = try harness.beat("a", epoch: 2, owned: [0, 1, 2, 3])
        _ = try harness.beat("a", epoch: 2, owned: [0, 1])
        #expect(try harness.beat("b", epoch: 3) == .accepted("b", epoch: 3, assigned: [2, 3]))
    }

    @Test("If the response with the new epoch was lost, the full heartbeat is repeated")
    func lostAnswer() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.seconds(2))
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        _ = try harness.beat("a", epoch: 2, owned: [0, 1, 2, 3])
        _ = try harness.beat("a", epoch: 2, owned: [0, 1])
        #expect(try harness.beat("a", epoch: 2).errorCode == .fencedMemberEpoch)
        #expect(try harness.beat("a", epoch: 2, owned: [0, 1, 2]).errorCode == .fencedMemberEpoch)
        #expect(try harness.beat("a", epoch: 2, owned: [0, 1]) == .accepted("a", epoch: 3, assigned: nil))
        #expect(try harness.beat("a", epoch: 4).errorCode == .fencedMemberEpoch)
    }

    @Test("A known member that rejoins gets the same assignment in the same epoch")
    func rejoin() throws {
        let harness = try Self.harness()
        let first = try harness.beat(Harness.joinRequest(consumer: "a"))
        let count = harness.log.count
        #expect(try harness.beat(Harness.joinRequest(consumer: "a")) == first)
        #expect(harness.log.count == count)
    }

    @Test("A silent member loses its partitions when its session expires, a leaving one immediately")
    func departure() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.seconds(46))
        #expect(try harness.beat("a", epoch: 2).errorCode == .unknownMemberID)
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        #expect(try harness.beat("b", epoch: -1).memberEpoch == -1)
        #expect(try harness.describeConsumers().groupState == "Empty")
        #expect(try harness.beat(Harness.joinRequest(consumer: "c")).assignment?.topicPartitions.count == 1)
    }

    @Test("A static member returns with another member id and keeps its assignment")
    func staticMember() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a", instance: "i"))
        #expect(
            try harness.beat(Harness.joinRequest(consumer: "b", instance: "i")).errorCode == .unreleasedInstanceID)
        #expect(try harness.beat("b", epoch: 2, instance: "i").errorCode == .fencedInstanceID)
        #expect(try harness.beat("a", epoch: -2, instance: "i").memberEpoch == -2)
        let answer = try harness.beat(Harness.joinRequest(consumer: "b", instance: "i"))
        #expect(answer == .accepted("b", epoch: 2, assigned: [0, 1, 2, 3]))
        #expect(try harness.describeConsumers().members.map(\.memberId) == ["b"])
    }

    @Test("New partitions increment the epoch at the next heartbeat of any member")
    func newPartitions() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.seconds(2))
        try harness.createTopics(["t": 5])
        #expect(try harness.beat("a", epoch: 2) == .accepted("a", epoch: 3, assigned: [0, 1, 2, 3, 4]))
    }

    @Test("After a coordinator change members continue in their epochs, and nothing is written")
    func takeover() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.seconds(2))
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        _ = try harness.beat("a", epoch: 2, owned: [0, 1, 2, 3])
        _ = try harness.beat("b", epoch: 3)
        let before = try harness.describeConsumers()
        let count = harness.log.count
        try harness.takeOver()
        #expect(try harness.describeConsumers() == before)
        #expect(try harness.beat("b", epoch: 3) == .accepted("b", epoch: 3, assigned: nil))
        #expect(harness.log.count == count)
        #expect(try harness.beat("a", epoch: 2, owned: [0, 1]) == .accepted("a", epoch: 3, assigned: nil))
        #expect(try harness.beat("b", epoch: 3) == .accepted("b", epoch: 3, assigned: [2, 3]))
    }

    @Test("Records are written in Kafka's order: joining 5, 3, 7, 6, 8, leaving 8, 7, 5, 3, 6")
    func recordOrder() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        _ = try harness.beat("a", epoch: -1)
        let types = harness.log.map { entry in entry.record.key.withUnsafeBytes { Int($0[1]) } }
        #expect(types == [5, 3, 7, 6, 8, 8, 7, 5, 3, 6])
        #expect(harness.log.indices.filter { harness.log[$0].record.value == nil } == [5, 6, 7])
    }

    @Test("Invalid requests of a member are rejected")
    func invalidRequests() throws {
        let harness = try Self.harness()
        func code(_ change: (inout ConsumerGroupHeartbeatRequest) -> Void) throws -> ErrorCode {
            var request = Harness.joinRequest(consumer: "a")
            change(&request)
            return try harness.beat(request).errorCode
        }
        #expect(try code { $0.rebalanceTimeoutMs = -1 } == .invalidRequest)
        #expect(try code { $0.topicPartitions = nil } == .invalidRequest)
        #expect(try code { $0.subscribedTopicNames = nil } == .invalidRequest)
        #expect(try code { $0.memberId = "" } == .invalidRequest)
        #expect(try code { $0.memberEpoch = -3 } == .invalidRequest)
        #expect(try code { $0.memberEpoch = -2 } == .invalidRequest)
        #expect(try code { $0.serverAssignor = "sticky" } == .unsupportedAssignor)
        #expect(try code { $0.memberEpoch = 1 } == .unknownMemberID)
        #expect(harness.log.isEmpty)
    }

    @Test("A commit with an earlier epoch is accepted for partitions that the member has kept since")
    func commits() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        harness.advance(.seconds(2))
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        _ = try harness.beat("a", epoch: 2, owned: [0, 1, 2, 3])
        _ = try harness.beat("a", epoch: 2, owned: [0, 1])
        func commit(_ member: String, _ epoch: Int32, _ partition: Int32, version: Int16 = 9) throws -> ErrorCode? {
            var entry = OffsetCommitRequest.OffsetCommitRequestPartition()
            entry.partitionIndex = PartitionIndex(rawValue: partition)
            entry.committedOffset = 5
            var topic = OffsetCommitRequest.OffsetCommitRequestTopic()
            topic.name = "t"
            topic.topicId = Harness.topicID(1)
            topic.partitions = [entry]
            var request = OffsetCommitRequest()
            request.groupId = "g"
            request.memberId = member
            request.generationIdOrMemberEpoch = epoch
            request.topics = [topic]
            guard case .commitOffsets(let response) = try harness.ask(.commitOffsets(request), version: version) else {
                return nil
            }
            return response.topics.first?.partitions.first?.errorCode
        }
        #expect(try commit("a", 3, 0) == .noError)
        #expect(try commit("a", 2, 0) == .noError)
        #expect(try commit("a", 2, 3) == .staleMemberEpoch)
        #expect(try commit("a", 4, 0) == .staleMemberEpoch)
        #expect(try commit("a", 3, 0, version: 8) == .unsupportedVersion)
        #expect(try commit("c", 3, 0) == .unknownMemberID)
    }

    @Test("Offsets do not expire while a topic is subscribed to, and expire at the next check afterwards")
    func expiry() throws {
        let harness = try Self.harness()
        _ = try harness.commit("g", [0: 1])
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        for _ in 0..<8 * 24 * 60 * 2 {
            harness.advance(.seconds(30))
            _ = try harness.beat("a", epoch: 2)
        }
        #expect(harness.coordinator.figures.offsetCount == 1)
        _ = try harness.beat("a", epoch: -1)
        harness.advance(.seconds(10 * 60))
        #expect(harness.coordinator.figures == GroupFigures())
        #expect(try harness.describeConsumers().errorCode == .groupIDNotFound)
        try harness.takeOver()
        #expect(harness.coordinator.groupCount == 0)
    }

    @Test("DescribeGroups does not return consumer groups, and a group with members cannot be deleted")
    func administration() throws {
        let harness = try Self.harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        var expected = DescribeGroupsResponse.DescribedGroup()
        expected.groupId = "g"
        expected.groupState = "Dead"
        #expect(try harness.ask(.describeGroup("g"), version: 5) == .describeGroup(expected))
        guard case .deleteGroup(let result) = try harness.ask(.deleteGroup("g")) else { throw UnexpectedAnswer() }
        #expect(result.errorCode == .nonEmptyGroup)
    }

    @Test("Topics of a regular expression are assigned after it was resolved")
    func patterns() throws {
        let harness = try Self.harness()
        let request = Harness.joinRequest(consumer: "a", topics: nil, pattern: "t.*")
        let answer = try harness.ask(.consumerHeartbeat(request))
        #expect(answer == .consumerHeartbeat(.accepted("a", epoch: 1, assigned: []), patterns: ["t.*"]))
        let resolved = ResolvedTopicPattern(expression: "t.*", topics: ["t"])
        let version = harness.image.lastOffset
        _ = try harness.ask(.resolvePatterns(group: "g", [resolved], version: version))
        #expect(try harness.beat("a", epoch: 1) == .accepted("a", epoch: 2, assigned: [0, 1, 2, 3]))
        harness.advance(.seconds(11))
        // The regular expression is not resolved again before there are new topics.
        let quiet = try harness.ask(.consumerHeartbeat(Self.heartbeat("a", epoch: 2)))
        #expect(quiet == .consumerHeartbeat(.accepted("a", epoch: 2, assigned: nil), patterns: []))
        try harness.createTopics(["t": 4, "t2": 1])
        let curious = try harness.ask(.consumerHeartbeat(Self.heartbeat("a", epoch: 2)))
        #expect(curious == .consumerHeartbeat(.accepted("a", epoch: 2, assigned: nil), patterns: ["t.*"]))
    }

    private static func heartbeat(_ member: String, epoch: Int32) -> ConsumerGroupHeartbeatRequest {
        var request = ConsumerGroupHeartbeatRequest()
        request.groupId = "g"
        request.memberId = member
        request.memberEpoch = epoch
        return request
    }

    @Test("The members of a group subscribe to a limited number of names together")
    func inventedNames() throws {
        let harness = GroupHarness()
        for (member, code) in [("a", ErrorCode.noError), ("b", .invalidRequest)] {
            var request = GroupHarness.joinRequest(consumer: member)
            request.subscribedTopicNames = (0..<30_000).map { "\(member)\($0)" }
            #expect(try harness.beat(request).errorCode == code)
        }
    }

    @Test("A group has a limited number of regular expressions, and no very long member ids")
    func inventedPatterns() throws {
        let harness = GroupHarness()
        let codes = try (0...100).map { number in
            var request = GroupHarness.joinRequest(consumer: "m\(number)")
            request.subscribedTopicRegex = ".*|\(number)"
            return try harness.beat(request).errorCode
        }
        #expect(codes == Array(repeating: .noError, count: 100) + [.invalidRequest])
        let long = GroupHarness.joinRequest(consumer: String(repeating: "m", count: 2000))
        #expect(try harness.beat(long).errorCode == .invalidRequest)
    }

    @Test("The partitions of a member whose new regular expression matches no topic go to the others")
    func patternWithoutTopics() throws {
        let harness = try Self.harness()
        func resolve(_ expression: String, to topics: [String]) throws {
            let resolved = ResolvedTopicPattern(expression: expression, topics: topics)
            _ = try harness.ask(.resolvePatterns(group: "g", [resolved], version: harness.image.lastOffset))
        }
        _ = try harness.beat(Harness.joinRequest(consumer: "a", topics: nil, pattern: "t"))
        try resolve("t", to: ["t"])
        #expect(try harness.beat(Harness.joinRequest(consumer: "b")) == .accepted("b", epoch: 3, assigned: [2, 3]))
        #expect(try harness.beat("a", epoch: 1) == .accepted("a", epoch: 3, assigned: [0, 1]))
        harness.advance(.seconds(11))
        var change = Self.heartbeat("a", epoch: 3)
        change.subscribedTopicRegex = "none"
        change.topicPartitions = []
        _ = try harness.beat(change)
        try resolve("none", to: [])
        #expect(try harness.beat("b", epoch: 3) == .accepted("b", epoch: 4, assigned: [0, 1, 2, 3]))
    }

    @Test("A static member joins again with its member id, but cannot change its instance id")
    func staticRejoin() throws {
        let harness = try Self.harness()
        let first = try harness.beat(Harness.joinRequest(consumer: "a", instance: "i"))
        let count = harness.log.count
        #expect(try harness.beat(Harness.joinRequest(consumer: "a", instance: "i")) == first)
        #expect(try harness.beat(Harness.joinRequest(consumer: "a", instance: "j")).errorCode == .invalidRequest)
        #expect(harness.log.count == count)
    }

    @Test("A static member returns to a full group, with either protocol")
    func fullGroup() throws {
        var configuration = GroupConfiguration()
        configuration.consumerMemberCountMax = 1
        let harness = Harness(configuration)
        _ = try harness.beat(Harness.joinRequest(consumer: "a", instance: "i"))
        _ = try harness.beat("a", epoch: -2, instance: "i")
        #expect(try harness.beat(Harness.joinRequest(consumer: "b", instance: "j")).errorCode == .groupMaxSizeReached)
        #expect(try harness.beat(Harness.joinRequest(consumer: "b", instance: "i")).errorCode == .noError)
        #expect(harness.joined(harness.rejoin("", instance: "i", owned: []))?.errorCode == .noError)
    }

    @Test("A static member that returns with another assignor or rack, or without its expression, begins an epoch")
    func changedStaticMember() throws {
        let changes: [(inout ConsumerGroupHeartbeatRequest) -> Void] = [
            { $0.serverAssignor = "range" }, { $0.rackId = "north" }, { $0.subscribedTopicRegex = "u" },
        ]
        for change in changes {
            let harness = try Self.harness()
            var first = Harness.joinRequest(consumer: "a", instance: "i")
            change(&first)
            _ = try harness.beat(first)
            _ = try harness.beat("a", epoch: -2, instance: "i")
            harness.advance(.seconds(2))
            #expect(try harness.beat(Harness.joinRequest(consumer: "b", instance: "i")).memberEpoch == 3)
        }
    }

    @Test("The configured order of assignors breaks a tie, and a vote for a removed assignor does not count")
    func assignorVotes() throws {
        var configuration = GroupConfiguration()
        configuration.assignors = [.range, .uniform]
        let harness = Harness(configuration)
        _ = try harness.beat(Harness.joinRequest(consumer: "a", assignor: "uniform"))
        _ = try harness.beat(Harness.joinRequest(consumer: "b", assignor: "range"))
        #expect(try harness.describeConsumers().assignorName == "range")
        _ = try harness.beat("b", epoch: -1)
        configuration.assignors = [.range]
        try harness.takeOver(configuration)
        #expect(try harness.describeConsumers().assignorName == "range")
    }
}
