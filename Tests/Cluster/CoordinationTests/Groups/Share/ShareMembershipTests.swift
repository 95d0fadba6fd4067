import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

struct ShareMembershipTests {
    private typealias Harness = GroupHarness

    @Test("The first member gets its partitions after they are initialized")
    func firstMember() throws {
        let harness = try Harness.sharing()
        #expect(try harness.share("a", epoch: 0, topics: ["t"], rack: "r") == .accepted("a", epoch: 2, assigned: []))
        #expect(harness.recordTypes() == [10, 11, 15, 13, 12, 14])
        #expect(try harness.share("a", epoch: 2) == .accepted("a", epoch: 2, assigned: nil))
        #expect(try harness.concludeChange() == Harness.initialize([0: -1, 1: -1], epoch: 2))
        #expect(try harness.share("a", epoch: 2) == .accepted("a", epoch: 3, assigned: [0, 1]))
        #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 3, assigned: nil))
        #expect(try harness.share("a", epoch: 3, topics: ["t"]) == .accepted("a", epoch: 3, assigned: [0, 1]))
        #expect(harness.recordTypes(from: 6) == [15, 11, 13, 12, 14])
        #expect(harness.shareStateChanges == [])
        #expect(harness.causes == [.memberJoined, .topicsChanged])
        #expect(try harness.describeShare() == Self.described)
        try harness.replayShareGroup()
        #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 3, assigned: nil))
        #expect(harness.log.count == 11)
    }

    private static var described: ShareGroupDescribeResponse.DescribedGroup {
        var topic = ShareGroupDescribeResponse.TopicPartitions()
        topic.topicId = Harness.topicID(1)
        topic.topicName = "t"
        topic.partitions = [0, 1]
        var member = ShareGroupDescribeResponse.Member()
        member.memberId = "a"
        member.rackId = "r"
        member.memberEpoch = 3
        member.clientId = "client"
        member.clientHost = "/10.0.0.1"
        member.subscribedTopicNames = ["t"]
        member.assignment.topicPartitions = [topic]
        var group = ShareGroupDescribeResponse.DescribedGroup()
        group.groupId = "s"
        group.groupState = "Stable"
        group.groupEpoch = 3
        group.assignmentEpoch = 3
        group.assignorName = "simple"
        group.members = [member]
        return group
    }

    @Test("A new member gets its partitions at once, although another member still has them")
    func noRevocation() throws {
        let harness = try Harness.sharing()
        try harness.startReading()
        #expect(try harness.share("b", epoch: 0, topics: ["t"]) == .accepted("b", epoch: 4, assigned: [1]))
        #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 4, assigned: [0]))
        #expect(try harness.share("c", epoch: 0, topics: ["t"]) == .accepted("c", epoch: 5, assigned: [0]))
        #expect(try harness.share("a", epoch: 4) == .accepted("a", epoch: 5, assigned: [0, 1]))
        #expect(try harness.share("b", epoch: 4) == .accepted("b", epoch: 5, assigned: nil))
        try harness.replayShareGroup()
    }

    @Test("Invalid heartbeats are refused and change nothing")
    func refusals() throws {
        let harness = try Harness.sharing { $0.shareMemberCountMax = 1 }
        let invalid = [
            try harness.share("", epoch: 0, topics: ["t"]),
            try harness.share(String(repeating: "x", count: 37), epoch: 0, topics: ["t"]),
            try harness.share("a", epoch: 0, topics: ["t"], group: " "),
            try harness.share("a", epoch: 0, topics: ["t"], rack: ""), try harness.share("a", epoch: -2),
            try harness.share("a", epoch: 0), try harness.share("a", epoch: 0, topics: []),
            try harness.share("a", epoch: 0, topics: (0...50_000).map(String.init)),
        ]
        #expect(invalid.allSatisfy { $0.errorCode == .invalidRequest && $0.errorMessage != nil })
        #expect(try harness.share("a", epoch: 1).errorCode == .unknownMemberID)
        #expect(try harness.share("a", epoch: -1).errorCode == .unknownMemberID)
        #expect(harness.log.isEmpty)
        try harness.startReading()
        let end = harness.log.count
        #expect(try harness.share("b", epoch: 0, topics: ["t"]).errorCode == .groupMaxSizeReached)
        #expect(try harness.share("b", epoch: -1).errorCode == .unknownMemberID)
        #expect(try harness.share("a", epoch: 4).errorCode == .fencedMemberEpoch)
        #expect(try harness.share("a", epoch: 1).errorCode == .fencedMemberEpoch)
        #expect(try harness.share("a", epoch: 0, topics: ["t"]) == .accepted("a", epoch: 3, assigned: [0, 1]))
        #expect(harness.log.count == end)
    }

    @Test("A member that has missed a response gets its assignment again")
    func lostResponse() throws {
        let harness = try Harness.sharing()
        try harness.startReading()
        #expect(try harness.share("a", epoch: 2) == .accepted("a", epoch: 3, assigned: [0, 1]))
    }

    @Test("Members leave or expire, and the empty group stays for ever")
    func leaving() throws {
        let harness = try Harness.sharing()
        try harness.startReading()
        try harness.share("b", epoch: 0, topics: ["t"])
        let end = harness.log.count
        var left = ShareHeartbeatAnswer()
        left.memberId = "b"
        left.memberEpoch = -1
        #expect(try harness.share("b", epoch: -1) == left)
        #expect(harness.recordTypes(from: end) == [-14, -13, -10, 11])
        #expect(try harness.share("b", epoch: 4).errorCode == .unknownMemberID)
        harness.advance(.seconds(44))
        try harness.replayShareGroup()
        harness.advance(.seconds(44))
        #expect(harness.coordinator.figures.memberCounts == [.share: 1])
        harness.appendError = .notEnoughReplicas
        harness.advance(.seconds(2))
        harness.appendError = nil
        harness.advance(.seconds(10))
        #expect(harness.events.last == .memberExpired(group: "s", member: "a"))
        harness.advance(.seconds(30 * 24 * 3600))
        #expect(harness.coordinator.figures.groupCounts == [.init(.share, "Empty"): 1])
        #expect(try harness.initialized() == [Harness.partition(0), Harness.partition(1)])
        try harness.replayShareGroup()
    }

    @Test("Within the assignment interval a member loses unsubscribed topics, and gets new ones afterwards")
    func assignmentInterval() throws {
        let harness = try Harness.sharing()
        try harness.startReading()
        try harness.takeOver(GroupConfiguration())
        #expect(try harness.share("a", epoch: 3, topics: ["u"]) == .accepted("a", epoch: 3, assigned: []))
        try harness.concludeChange()
        #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 3, assigned: nil))
        harness.advance(.seconds(1))
        #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 4, assigned: [0, 1], topic: 2))
        try harness.replayShareGroup()
    }

    @Test("The first member of a group that has become empty does not wait for the assignment interval")
    func afterLastMember() throws {
        let harness = try Harness.sharing()
        try harness.readAndLeave()
        try harness.takeOver(GroupConfiguration())
        #expect(try harness.describeShare().assignmentEpoch == 4)
        #expect(try harness.share("b", epoch: 0, topics: ["t"]) == .accepted("b", epoch: 5, assigned: [0, 1]))
    }

    @Test("A topic that does not exist is assigned when it is created")
    func missingTopic() throws {
        let harness = try Harness.sharing()
        #expect(try harness.share("a", epoch: 0, topics: ["v"]) == .accepted("a", epoch: 2, assigned: []))
        #expect(try harness.share("a", epoch: 2) == .accepted("a", epoch: 2, assigned: nil))
        #expect(harness.shareStateChanges == [])
        try harness.createTopics(["t": 2, "u": 2, "v": 1])
        #expect(try harness.share("a", epoch: 2) == .accepted("a", epoch: 3, assigned: nil))
        try harness.concludeChange()
        #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 4, assigned: [0], topic: 3))
    }

    @Test("A group id has one type, also while the group is empty")
    func otherTypes() throws {
        let harness = try Harness.sharing()
        try harness.readAndLeave()
        var consumer = Harness.joinRequest(consumer: "c")
        _ = try harness.beat(consumer)
        consumer.groupId = "s"
        #expect(try harness.beat(consumer).errorCode == .groupIDNotFound)
        #expect(harness.joined(harness.join(Harness.joinRequest("s")))?.errorCode == .inconsistentGroupProtocol)
        #expect(try harness.commit("s", [0: 1]) == [.groupIDNotFound])
        #expect(try harness.commit("offsets", [0: 1]) == [.noError])
        for group in ["g", "offsets"] {
            #expect(try harness.share("a", epoch: 0, topics: ["t"], group: group).errorCode == .groupIDNotFound)
            #expect(try harness.describeShare(group).errorCode == .groupIDNotFound)
            #expect(harness.codes(harness.alter([0: 1], group: group)) == [.groupIDNotFound])
            #expect(harness.codes(harness.deleteShareOffsets(["t"], group: group)) == [.groupIDNotFound])
        }
        var request = ListGroupsRequest()
        request.typesFilter = ["Share"]
        var listed = ListGroupsResponse.ListedGroup()
        listed.groupId = "s"
        listed.protocolType = "share"
        listed.groupState = "Empty"
        listed.groupType = "share"
        #expect(try harness.ask(.listGroups(request)) == .listGroups([listed]))
    }

    @Test("A compacted log gives the same group")
    func compaction() throws {
        let harness = try Harness.sharing()
        try harness.startReading()
        try harness.share("b", epoch: 0, topics: ["t"])
        try harness.share("a", epoch: 3)
        try harness.share("a", epoch: 4, rack: "r")
        try harness.share("b", epoch: -1)
        let description = try harness.describeShare()
        let records = harness.log.map(\.record)
        try harness.load(
            records.indices.filter { index in !records[(index + 1)...].contains { $0.key == records[index].key } }
                .map { records[$0] })
        #expect(try harness.describeShare() == description)
    }
}
