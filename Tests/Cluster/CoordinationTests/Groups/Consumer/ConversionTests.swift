import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

/// Conversions of groups that are not at rest.
struct ConversionTests {
    private typealias Harness = GroupHarness

    @Test("A static member that converts a rebalancing group also gets the partitions of a member that has left")
    func duringRebalance() throws {
        let harness = Harness()
        let members = try harness.staticPair()
        var leave = LeaveGroupRequest()
        leave.groupId = "g"
        leave.members = [.init()]
        leave.members[0].memberId = members.y
        _ = try harness.ask(.leave(leave))
        let answer = try harness.beat(Harness.joinRequest(consumer: "c", instance: "x"))
        #expect(answer == .accepted("c", epoch: 2, assigned: [0, 1, 2, 3]))
    }

    @Test("A static member that converts a stable group causes a new assignment only if a partition lacks an owner")
    func stableGroup() throws {
        for (partitionCount, epoch) in [(4, 1), (5, 2)] as [(Int, Int32)] {
            let harness = Harness()
            _ = try harness.staticPair()
            try harness.createTopics(["t": partitionCount])
            #expect(try harness.beat(Harness.joinRequest(consumer: "c", instance: "x")).memberEpoch == epoch)
        }
    }

    @Test("A static member that converts a group before its first generation gets all partitions")
    func firstGeneration() throws {
        let harness = Harness()
        try harness.createTopics(["t": 2])
        _ = harness.rejoin("", instance: "x", owned: [])
        let answer = try harness.beat(Harness.joinRequest(consumer: "c", instance: "x"))
        #expect(answer == .accepted("c", epoch: 2, assigned: [0, 1]))
    }

    @Test("A partition that a cooperative member has yet to give up moves only afterwards")
    func partitionInTransit() throws {
        let harness = Harness()
        let (x, y) = try harness.staticPair()
        _ = harness.rejoin(x, instance: "x", owned: [0, 1])
        _ = harness.rejoin(y, instance: "y", owned: [2, 3])
        harness.assign([x: [], y: [2, 3]], as: x, generation: 2)
        #expect(try harness.beat(Harness.joinRequest(consumer: "c")) == .accepted("c", epoch: 4, assigned: []))
        _ = harness.rejoin(x, instance: "x", owned: [])
        #expect(try harness.beat("c", epoch: 4) == .accepted("c", epoch: 4, assigned: [0]))
    }

    @Test("A member keeps its partitions through a rebalance that is called off")
    func calledOffRebalance() throws {
        let harness = Harness()
        let (x, _) = try harness.staticPair(x: [], y: [0, 1, 2, 3])
        _ = harness.rejoin(x, instance: "x", owned: [])
        harness.advance(.seconds(5))
        #expect(try harness.state(of: "g") == "CompletingRebalance")
        _ = harness.rejoin("", instance: "z", owned: [])
        #expect(try harness.beat(Harness.joinRequest(consumer: "c")) == .accepted("c", epoch: 4, assigned: []))
    }

    @Test("A partition that the classic leader has assigned twice keeps one owner, and the members join again")
    func assignedTwice() throws {
        let harness = Harness()
        let (_, y) = try harness.staticPair(x: [0, 1, 2], y: [2, 3])
        _ = try harness.beat(Harness.joinRequest(consumer: "c", topics: []))
        let owned = try harness.describeConsumers().members.map { $0.assignment.topicPartitions.flatMap(\.partitions) }
        #expect(owned == [[], [0, 1, 2], [3]])
        #expect(try harness.heartbeat("g", y, generation: 1) == .rebalanceInProgress)
    }

    @Test("A member keeps its partitions while its group is converted back and forth")
    func backAndForth() throws {
        let harness = Harness()
        _ = try harness.staticPair(x: [0, 1, 2, 3], y: [])
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        _ = try harness.beat("b", epoch: -1)
        #expect(try harness.beat(Harness.joinRequest(consumer: "c")).assignment?.topicPartitions == [])
    }

    @Test("A deadline from before two conversions removes no member")
    func earlierDeadline() throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        let x = try #require(harness.joined(harness.rejoin("", instance: "x", owned: []))).memberId
        _ = try harness.beat("a", epoch: -1)
        harness.advance(.milliseconds(1))
        let generation = try #require(harness.joined(harness.rejoin(x, instance: "x", owned: []))).generationId
        harness.assign([x: [0, 1, 2, 3]], as: x, generation: generation)
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        harness.advance(.seconds(6))
        #expect(try harness.heartbeat("g", x, generation: generation) == .rebalanceInProgress)
    }

    private static func joinWithOtherFirstProtocol(_ harness: GroupHarness) -> CallID {
        _ = harness.join(Harness.joinRequest("g", instance: "y", protocols: ["cooperative-sticky"]))
        harness.advance(.seconds(2))
        return harness.join(Harness.joinRequest("g", instance: "x", protocols: ["range", "cooperative-sticky"]))
    }

    @Test("A SyncGroup with the protocol that the classic group has selected gets a retriable error after a conversion")
    func syncAfterUpgrade() throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        let call = Self.joinWithOtherFirstProtocol(harness)
        harness.advance(.seconds(4))
        let x = try #require(harness.joined(call)).memberId
        _ = try harness.beat(Harness.joinRequest(consumer: "c"))
        let synced = harness.synced(harness.sync("g", x, generation: 1, protocolName: "cooperative-sticky"))
        #expect(synced?.errorCode == .rebalanceInProgress)
    }

    @Test("A SyncGroup with the protocol that the consumer group has told gets a retriable error after a conversion")
    func syncAfterDowngrade() throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        _ = try harness.beat(Harness.joinRequest(consumer: "c"))
        let joined = try #require(harness.joined(Self.joinWithOtherFirstProtocol(harness)))
        _ = try harness.beat("c", epoch: -1)
        let synced = harness.synced(harness.sync("g", joined.memberId, generation: joined.generationId))
        #expect(synced?.errorCode == .rebalanceInProgress)
    }

    @Test("A member whose expiry has converted its group is told to join again")
    func expiredMember() throws {
        let harness = Harness()
        try harness.createTopics(["t": 4])
        _ = try harness.beat(Harness.joinRequest(consumer: "c"))
        _ = harness.join(Harness.joinRequest("g", instance: "x", session: 60_000))
        harness.advance(.seconds(46))
        #expect(try harness.beat("c", epoch: 2).errorCode == .unknownMemberID)
    }

    @Test(
        "User data in an assignment prevents the conversion, unless a sticky assignor has written it",
        arguments: [("cooperative-sticky", ErrorCode.noError), ("sticky", .noError), ("custom", .groupIDNotFound)])
    func userData(assignor: String, error: ErrorCode) throws {
        let harness = Harness()
        try harness.createTopics(["t": 2])
        let call = harness.join(Harness.joinRequest("g", instance: "x", protocols: [assignor]))
        harness.advance(.seconds(6))
        let leader = try #require(harness.joined(call)).memberId
        harness.assign([leader: [0, 1]], as: leader, generation: 1, userData: ByteSlice([1]))
        #expect(try harness.beat(Harness.joinRequest(consumer: "c")).errorCode == error)
    }
}
