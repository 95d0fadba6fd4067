import Coordination
import Core
import Messages
import Metadata
import TestSupport
import Testing
import Wire

/// Conversions between group types, and members with the classic protocol in consumer groups.
struct MigrationTests {
    private typealias Harness = GroupHarness

    /// A stable classic group whose only member has all partitions of `t`.
    private static func classicGroup(
        _ configuration: GroupConfiguration = .init(), assigned: [Int32] = [0, 1, 2, 3]
    ) throws -> (GroupHarness, String) {
        let harness = Harness(configuration)
        try harness.createTopics(["t": 4])
        let member = try harness.memberID("g")
        let join = harness.join(Harness.joinRequest("g", member: member))
        harness.advance(.seconds(4))
        #expect(harness.joined(join)?.generationId == 1)
        let bytes = Harness.assignment(assigned).withUnsafeBytes { Array($0) }
        #expect(harness.synced(harness.sync("g", member, generation: 1, assignments: [member: bytes])) != nil)
        return (harness, member)
    }

    private static func rejoin(_ harness: GroupHarness, _ member: String, owned: [Int32]) throws -> JoinGroupResponse {
        try #require(harness.joined(harness.rejoin(member, owned: owned)))
    }

    @Test("An empty classic group becomes a consumer group and keeps its offsets, and vice versa")
    func emptyGroup() throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        _ = try harness.commit("g", [0: 7])
        #expect(try harness.beat(Harness.joinRequest(consumer: "a")).errorCode == .noError)
        #expect(try harness.describeConsumers().groupState == "Stable")
        #expect(try harness.beat("a", epoch: -1).errorCode == .noError)
        let member = try harness.memberID("g")
        let join = harness.join(Harness.joinRequest("g", member: member))
        harness.advance(.seconds(4))
        #expect(harness.joined(join)?.errorCode == .noError)
        #expect(harness.coordinator.figures.offsetCount == 1)
        try harness.takeOver()
        #expect(harness.coordinator.figures.offsetCount == 1)
    }

    @Test("A classic group accepts a member with the new protocol, and both share the partitions")
    func upgrade() throws {
        let (harness, classic) = try Self.classicGroup()
        #expect(try harness.beat(Harness.joinRequest(consumer: "b")) == .accepted("b", epoch: 2, assigned: []))
        #expect(try harness.heartbeat("g", classic, generation: 1) == .rebalanceInProgress)
        // First it revokes two partitions, then it moves to the new epoch.
        #expect(try Self.rejoin(harness, classic, owned: [0, 1, 2, 3]).generationId == 1)
        #expect(
            harness.synced(harness.sync("g", classic, generation: 1))?.assignment == Self.versionOne([0, 1]))
        #expect(try harness.heartbeat("g", classic, generation: 1) == .rebalanceInProgress)
        #expect(try Self.rejoin(harness, classic, owned: [0, 1]).generationId == 2)
        #expect(harness.synced(harness.sync("g", classic, generation: 2))?.errorCode == .noError)
        #expect(try harness.heartbeat("g", classic, generation: 2) == .noError)
        #expect(try harness.beat("b", epoch: 2) == .accepted("b", epoch: 2, assigned: [2, 3]))
        #expect(try harness.describeConsumers().members.map(\.memberType).sorted() == [0, 1])
    }

    @Test("Partitions that do not exist are dropped from a classic assignment")
    func unknownPartitions() throws {
        let isLinear = try hasLinearCost(upTo: 250_000) { count in
            let (harness, classic) = try Self.classicGroup(assigned: [-1, .min] + Array(0..<Int32(count)))
            #expect(try harness.beat(Harness.joinRequest(consumer: "b")).errorCode == .noError)
            let member = try #require(try harness.describeConsumers().members.first { $0.memberId == classic })
            #expect(member.assignment.topicPartitions.map(\.partitions) == [[0, 1, 2, 3]])
        }
        #expect(isLinear)
    }

    @Test("A member with many partitions is loaded at a linear cost")
    func manyPartitions() throws {
        #expect(try hasLinearCost(upTo: 250_000, Self.loadMember))
    }

    private static func loadMember(partitionCount: Int) throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        #expect(try harness.beat(Harness.joinRequest(consumer: "a")).errorCode == .noError)
        var key = ConsumerGroupCurrentMemberAssignmentKey()
        key.groupId = "g"
        key.memberId = "a"
        var partitions = ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions()
        partitions.topicId = Harness.topicID(1)
        partitions.partitions = (0..<Int32(partitionCount)).map { PartitionIndex(rawValue: $0) }
        var value = ConsumerGroupCurrentMemberAssignmentValue()
        value.memberEpoch = 1
        value.assignedPartitions = [partitions]
        try harness.load(harness.log.map(\.record) + [try GroupRecord.consumerMemberAssignment(key, value).encoded()])
        let member = try #require(try harness.describeConsumers().members.first)
        #expect(member.assignment.topicPartitions.map(\.partitions) == [partitions.partitions])
    }

    /// The assignment in the version of the member's subscription.
    private static func versionOne(_ partitions: [Int32]) -> ByteSlice {
        var bytes = Harness.assignment(partitions).withUnsafeBytes { Array($0) }
        bytes[1] = 1
        return ByteSlice(bytes)
    }

    @Test("When the last member with the new protocol leaves, the others rejoin a classic group")
    func downgrade() throws {
        let (harness, classic) = try Self.classicGroup()
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        #expect(try harness.beat("b", epoch: -1).errorCode == .noError)
        harness.advance(.milliseconds(1))
        #expect(try harness.state(of: "g") == "PreparingRebalance")
        let join = harness.join(Harness.joinRequest("g", member: classic))
        #expect(harness.joined(join)?.errorCode == .noError)
        // The log has no assignment of a leader yet.
        try harness.takeOver()
        #expect(try harness.state(of: "g") == "PreparingRebalance")
    }

    @Test("The migration policy can prevent conversions")
    func policy() throws {
        var configuration = GroupConfiguration()
        configuration.migrationPolicy = .disabled
        let (harness, _) = try Self.classicGroup(configuration)
        #expect(try harness.beat(Harness.joinRequest(consumer: "b")).errorCode == .groupIDNotFound)
        #expect(try harness.state(of: "g") == "Stable")
        let other = Harness(configuration)
        try other.createTopics(["t": 4])
        _ = try other.beat(Harness.joinRequest(consumer: "a"))
        #expect(other.joined(other.join(Harness.joinRequest("g")))?.errorCode == .inconsistentGroupProtocol)
    }

    @Test("An administrator removes a member with the new protocol")
    func removal() throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        var request = LeaveGroupRequest()
        request.groupId = "g"
        request.members = [.init()]
        request.members[0].memberId = "a"
        _ = try harness.ask(.leave(request))
        #expect(try harness.describeConsumers().members.isEmpty)
    }

    @Test("A member without a rebalance timeout has its session timeout to get its assignment")
    func oldestMember() throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        let joined = try #require(harness.joined(harness.join(Harness.joinRequest("g", rebalance: -1), version: 0)))
        harness.advance(.seconds(1))
        #expect(
            harness.synced(harness.sync("g", joined.memberId, generation: joined.generationId))?.errorCode == .noError)
    }

    @Test("A classic member with the longest generated id stays in its group after the conversion")
    func longClientID() throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        let call = harness.join(Harness.joinRequest("g"), version: 3, clientID: String(repeating: "c", count: 5000))
        harness.advance(.seconds(4))
        let member = try #require(harness.joined(call)).memberId
        #expect(member.utf8.count == 1037)
        _ = harness.sync("g", member, generation: 1, assignments: [member: Harness.assignment([0, 1, 2, 3]).array])
        #expect(try harness.beat(Harness.joinRequest(consumer: "a")).errorCode == .noError)
        #expect(try Self.rejoin(harness, member, owned: []).errorCode == .noError)
    }

    @Test(
        "The size of a group that is converted depends on the largest batch of the offsets topic",
        arguments: [(nil, ErrorCode.groupIDNotFound), ("8000000", .noError)] as [(String?, ErrorCode)])
    func largeGroup(batchBytesMax: String?, code: ErrorCode) throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        var config = ConfigRecord()
        (config.resourceType, config.resourceName) = (2, "__consumer_offsets")
        (config.name, config.value) = ("max.message.bytes", batchBytesMax)
        var image = harness.image
        try image.apply(.config(config), at: 100, epoch: 0)
        harness.publish(image)
        var request = Harness.joinRequest("g", member: try harness.memberID("g"), protocols: ["range", "large"])
        request.protocols[1].metadata = ByteSlice([UInt8](repeating: 0, count: 3 << 20))
        _ = harness.join(request)
        harness.advance(.seconds(4))
        let assignments: KeyValuePairs = [request.memberId: Harness.assignment([0, 1, 2, 3]).array]
        #expect(harness.synced(harness.sync("g", request.memberId, generation: 1, assignments: assignments)) != nil)
        #expect(try harness.beat(Harness.joinRequest(consumer: "a")).errorCode == code)
    }

    @Test("A consumer group of classic members assigns the partitions of a member that has left, and added ones")
    func onlyClassicMembers() throws {
        var configuration = GroupConfiguration()
        configuration.migrationPolicy = .upgrade
        let (harness, classic) = try Self.classicGroup(configuration)
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        var generation = try Self.rejoin(harness, classic, owned: []).generationId
        _ = try harness.beat("b", epoch: -1)
        for count in [4, 6] {
            try harness.createTopics(["t": count])
            harness.advance(.seconds(2))
            #expect(try harness.heartbeat("g", classic, generation: generation) == .rebalanceInProgress)
            generation = try Self.rejoin(harness, classic, owned: []).generationId
            let synced = harness.synced(harness.sync("g", classic, generation: generation))
            #expect(synced?.assignment == Self.versionOne(Array(0..<Int32(count))))
        }
    }
}
