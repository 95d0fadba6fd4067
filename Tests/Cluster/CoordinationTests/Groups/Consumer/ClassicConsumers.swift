import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

// Members of the group `g` that read the topic `t` with the classic protocol.
extension GroupHarness {
    static func assignment(_ partitions: [Int32], userData: ByteSlice? = nil) -> ByteSlice {
        var assignment = ConsumerProtocolAssignment()
        assignment.userData = userData
        if !partitions.isEmpty {
            var entry = ConsumerProtocolAssignment.TopicPartition()
            entry.topic = "t"
            entry.partitions = partitions.map { PartitionIndex(rawValue: $0) }
            assignment.assignedPartitions = [entry]
        }
        var writer = ByteWriter()
        writer.writeInt16(0)
        assignment.encode(into: &writer, version: 0)
        return writer.finish()
    }

    func rejoin(_ member: String, instance: String? = nil, owned: [Int32]) -> CallID {
        var subscription = ConsumerProtocolSubscription()
        subscription.topics = ["t"]
        if !owned.isEmpty {
            var entry = ConsumerProtocolSubscription.TopicPartition()
            entry.topic = "t"
            entry.partitions = owned.map { PartitionIndex(rawValue: $0) }
            subscription.ownedPartitions = [entry]
        }
        var writer = ByteWriter()
        writer.writeInt16(1)
        subscription.encode(into: &writer, version: 1)
        var request = Self.joinRequest("g", member: member, instance: instance, rebalance: 5000)
        request.protocols[0].metadata = writer.finish()
        return self.join(request)
    }

    /// Creates `t` with four partitions, and a stable group of the static members `x`, which leads, and `y`.
    ///
    /// - Returns: their member ids.
    func staticPair(x: [Int32] = [0, 1], y: [Int32] = [2, 3]) throws -> (x: String, y: String) {
        try self.createTopics(["t": 4])
        let calls = ["x", "y"].map { self.rejoin("", instance: $0, owned: []) }
        self.advance(.seconds(6))
        let ids = try calls.map { try #require(self.joined($0)).memberId }
        self.assign([ids[0]: x, ids[1]: y], as: ids[0], generation: 1)
        #expect(self.synced(self.sync("g", ids[1], generation: 1))?.errorCode == .noError)
        return (ids[0], ids[1])
    }

    func assign(_ partitions: [String: [Int32]], as leader: String, generation: Int32, userData: ByteSlice? = nil) {
        var request = SyncGroupRequest()
        request.groupId = "g"
        request.memberId = leader
        request.generationId = generation
        request.assignments = partitions.map { member, partitions in
            var entry = SyncGroupRequest.SyncGroupRequestAssignment()
            entry.memberId = member
            entry.assignment = Self.assignment(partitions, userData: userData)
            return entry
        }
        #expect(self.synced(self.send(.sync(request)))?.errorCode == .noError)
    }
}
