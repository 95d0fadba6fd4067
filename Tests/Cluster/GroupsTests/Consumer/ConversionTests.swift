import ApusCore
import Groups
import KafkaPrimitives
import KafkaProtocol
import StateMachine
import Testing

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
}
