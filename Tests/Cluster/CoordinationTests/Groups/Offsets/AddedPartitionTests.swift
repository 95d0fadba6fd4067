import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

/// The topic `t` has two partitions, and gets a third.
struct AddedPartitionTests {
    private let harness = GroupHarness()

    init() throws { try self.harness.createTopics(["t": 2]) }

    private func grow() throws {
        try self.harness.createTopics(["t": 3])
        let time: Timestamp = GroupHarness.start + self.harness.now.nanoseconds / 1_000_000
        let growth = PartitionGrowth(topic: GroupHarness.topicID(1), partitions: 2..<3, time: time)
        var image = self.harness.image
        try image.apply(
            .config(PartitionGrowth.resource.record(key: growth.key, value: growth.value)), at: 99, epoch: 0)
        self.harness.publish(image)
    }

    private func offsets(of group: String) throws -> [Offset] {
        try self.harness.fetch(group, [0, 1, 2], topicID: GroupHarness.topicID(1))
    }

    @Test("Groups with members or offsets begin at its start at once, and that is stored; others and later ones do not")
    func begins() throws {
        _ = try self.harness.commit("idle", [0: 7])
        _ = try self.harness.commit("q.apus-redrive", [0: 7])
        _ = try self.harness.stableGroup("busy", memberCount: 1, session: 1_800_000)
        try self.grow()
        _ = try self.harness.commit("later", [0: 7])
        let groups = ["idle", "busy", "q.apus-redrive", "later", "unknown"]
        let expected: [[Offset]] = [[7, -1, 0], [-1, -1, 0], [7, -1, -1], [7, -1, -1], [-1, -1, -1]]
        #expect(try groups.map(self.offsets) == expected)
        self.harness.advance(.seconds(120))
        _ = try self.harness.commit("later", [0: 7])
        try self.harness.takeOver()
        #expect(try groups.map(self.offsets) == expected)
    }

    @Test("The next coordinator stores the start if this one could not, however late it is")
    func failover() throws {
        _ = try self.harness.commit("g", [0: 7])
        self.harness.appendError = .notEnoughReplicas
        try self.grow()
        self.harness.advance(.seconds(3600))
        try self.harness.takeOver()
        self.harness.advance(.seconds(1))
        self.harness.appendError = nil
        self.harness.advance(.seconds(1))
        try self.harness.createTopics(["t": 3])
        try self.harness.takeOver()
        #expect(try self.offsets(of: "g") == [7, -1, 0])
    }

    @Test("The start replaces no offset, also none of a transaction that is open", arguments: [false, true])
    func committed(isAborted: Bool) throws {
        for group in ["g", "h"] { _ = try self.harness.commit(group, [0: 7]) }
        try self.grow()
        _ = try self.harness.commit("h", [2: 4])
        var request = TxnOffsetCommitRequest()
        request.groupId = "g"
        request.producerId = 1
        request.topics = [.init()]
        request.topics[0].name = "t"
        request.topics[0].partitions = [.init()]
        request.topics[0].partitions[0].partitionIndex = 2
        request.topics[0].partitions[0].committedOffset = 5
        _ = try self.harness.ask(.commitTransactionOffsets(request))
        self.harness.advance(.seconds(5))
        self.harness.endTransaction(of: TransactionalProducer(id: 1, epoch: 0), isCommit: !isAborted)
        self.harness.advance(.seconds(5))
        try self.harness.takeOver()
        #expect(try self.offsets(of: "g") == [7, -1, isAborted ? 0 : 5])
        #expect(try self.offsets(of: "h") == [7, -1, 4])
    }

    @Test("A partition that a member is assigned before the coordinator knows it begins at its start too")
    func staleMetadata() throws {
        let member = try self.harness.memberID("g")
        _ = self.harness.join(GroupHarness.joinRequest("g", member: member))
        self.harness.advance(.seconds(5))
        var assignment = ConsumerProtocolAssignment()
        assignment.assignedPartitions = [.init()]
        assignment.assignedPartitions[0].topic = "t"
        assignment.assignedPartitions[0].partitions = [0, 1, 2]
        var writer = ByteWriter()
        writer.writeInt16(0)
        assignment.encode(into: &writer, version: 0)
        let bytes = writer.finish().array
        _ = self.harness.sync("g", member, generation: 1, assignments: [member: bytes])
        #expect(try self.harness.fetch("g", [1, 2, 3], topicID: GroupHarness.topicID(1)) == [-1, 0, -1])
    }
}
