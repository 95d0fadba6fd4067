import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

struct OverdueMemberTests {
    /// In epoch 4, "a" has partition 0 and "b" has partition 1. The heartbeat of "b" is due now.
    private func pair() throws -> GroupHarness {
        let harness = try GroupHarness.sharing()
        try harness.startReading()
        try harness.share("b", epoch: 0, topics: ["t"])
        harness.advance(.seconds(5))
        #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 4, assigned: [0]))
        return harness
    }

    @Test("Other members read the partitions of an overdue member until it returns", arguments: [false, true])
    func takeover(changesCoordinator: Bool) throws {
        let harness = try self.pair()
        harness.advance(.milliseconds(999))
        #expect(try harness.share("a", epoch: 4) == .accepted("a", epoch: 4, assigned: nil))
        harness.advance(.milliseconds(1))
        #expect(try harness.share("a", epoch: 4) == .accepted("a", epoch: 5, assigned: [0, 1]))
        #expect(try harness.share("a", epoch: 5) == .accepted("a", epoch: 5, assigned: nil))
        #expect(harness.causes.last == .memberOverdue)
        if changesCoordinator { try harness.replayShareGroup() }
        #expect(try harness.share("b", epoch: 4) == .accepted("b", epoch: 6, assigned: nil))
        #expect(try harness.share("a", epoch: 5) == .accepted("a", epoch: 6, assigned: [0]))
    }

    @Test("A member is overdue a second after its connection has closed, unless it returns", arguments: [false, true])
    func disconnection(returns: Bool) throws {
        let harness = try self.pair()
        try harness.share("b", epoch: 4)
        _ = try harness.ask(.shareMemberDisconnected(group: "s", member: "b"))
        harness.advance(.milliseconds(999))
        #expect(try harness.share("a", epoch: 4) == .accepted("a", epoch: 4, assigned: nil))
        if returns { try harness.share("b", epoch: 4) }
        harness.advance(.milliseconds(1))
        let expected = ShareHeartbeatAnswer.accepted("a", epoch: returns ? 4 : 5, assigned: returns ? nil : [0, 1])
        #expect(try harness.share("a", epoch: 4) == expected)
    }

    @Test("The partitions of an overdue member do not wait for the assignment interval")
    func assignmentInterval() throws {
        let harness = try self.pair()
        var configuration = GroupConfiguration()
        configuration.shareTiming.assignment.value = .seconds(15)
        try harness.takeOver(configuration)
        harness.advance(.seconds(5))
        try harness.share("a", epoch: 4)
        harness.advance(.seconds(1))
        #expect(try harness.share("a", epoch: 4) == .accepted("a", epoch: 4, assigned: [0, 1]))
        try harness.share("b", epoch: 4)
        harness.advance(.seconds(4))
        #expect(try harness.share("a", epoch: 4) == .accepted("a", epoch: 5, assigned: [0]))
    }

    @Test("Nothing changes if all members were overdue and return")
    func allOverdue() throws {
        let harness = try self.pair()
        harness.advance(.seconds(20))
        #expect(try harness.share("a", epoch: 4) == .accepted("a", epoch: 4, assigned: nil))
        #expect(try harness.share("b", epoch: 4) == .accepted("b", epoch: 4, assigned: nil))
    }

    @Test("A worker that replaces the only member gets all partitions")
    func replacement() throws {
        let harness = try GroupHarness.sharing()
        try harness.startReading()
        harness.advance(.seconds(6))
        #expect(try harness.share("b", epoch: 0, topics: ["t"]) == .accepted("b", epoch: 4, assigned: [0, 1]))
        #expect(try harness.share("b", epoch: 4) == .accepted("b", epoch: 4, assigned: nil))
    }

    @Test("A new coordinator finds an overdue member too, and tries again after a refused append")
    func newCoordinator() throws {
        let harness = try self.pair()
        try harness.replayShareGroup()
        harness.advance(.seconds(5))
        try harness.share("a", epoch: 4)
        harness.advance(.seconds(1))
        var request = ShareGroupHeartbeatRequest()
        request.groupId = "s"
        request.memberId = "a"
        request.memberEpoch = 4
        request.rackId = nil
        request.subscribedTopicNames = nil
        harness.appendError = .notEnoughReplicas
        let call = harness.send(.shareHeartbeat(request))
        harness.appendError = nil
        #expect(harness.refusedCalls == [call])
        #expect(try harness.share("a", epoch: 4) == .accepted("a", epoch: 5, assigned: [0, 1]))
    }
}
