import Coordination
import Core
import Messages
import Testing
import Wire

/// A later change of a group replaces what it should, and nothing else.
struct LaterChangeTests {
    private let harness = GroupHarness()

    /// The only member of a stable group begins generation 2, and assigns `[7]` to itself.
    private func rebalance(_ member: String) throws {
        let join = self.harness.join(GroupHarness.joinRequest("g", member: member))
        #expect(self.harness.joined(join)?.generationId == 2)
        let sync = self.harness.sync("g", member, generation: 2, assignments: [member: [7]])
        #expect(self.harness.synced(sync)?.errorCode == .noError)
    }

    @Test("A member that asks late for its assignment gets that of the current generation")
    func lateSync() throws {
        let member = try self.harness.stableGroup("g", memberCount: 1)[0]
        try self.rebalance(member)
        #expect(self.harness.synced(self.harness.sync("g", member, generation: 2))?.assignment == ByteSlice([7]))
    }

    @Test("A new coordinator has the offsets that were committed before the last rebalance")
    func offsetsBeforeRebalance() throws {
        let member = try self.harness.stableGroup("g", memberCount: 1)[0]
        #expect(try self.harness.commit("g", [0: 5], member: member, generation: 1) == [.noError])
        try self.rebalance(member)
        try self.harness.takeOver()
        #expect(try self.harness.fetch("g", [0]) == [5])
    }

    @Test("The first commit of a partition leaves the offsets of the others")
    func firstCommitOfLowerPartition() throws {
        #expect(try self.harness.commit("g", [1: 5]) == [.noError])
        #expect(try self.harness.commit("g", [0: 3]) == [.noError])
        #expect(try self.harness.fetch("g", [0, 1]) == [3, 5])
    }

    @Test("A consumer that has some of its partitions gets the others when their owner has released them")
    func partlyReleased() throws {
        try self.harness.createTopics(["t": 4, "u": 1])
        _ = try self.harness.beat(GroupHarness.joinRequest(consumer: "a"))
        self.harness.advance(.seconds(2))
        let first = try self.harness.beat(GroupHarness.joinRequest(consumer: "b", topics: ["t", "u"]))
        #expect(first.assignment?.topicPartitions.count == 1)
        _ = try self.harness.beat("a", epoch: 2, owned: [0, 1, 2, 3])
        _ = try self.harness.beat("a", epoch: 2, owned: [])
        #expect(try self.harness.beat("b", epoch: first.memberEpoch).assignment?.topicPartitions.count == 2)
    }
}
