import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

@Suite struct StreamsOffsetsTests {
    private func commit(
        _ harness: GroupHarness, _ member: String, epoch: Int32, topic name: String = "t",
        partition: PartitionIndex = 0,
        version: Int16 = 9
    ) throws -> ErrorCode? {
        var topic = OffsetCommitRequest.OffsetCommitRequestTopic()
        topic.name = name
        topic.partitions = [.init()]
        topic.partitions[0].partitionIndex = partition
        var request = OffsetCommitRequest()
        request.groupId = "g"
        request.memberId = member
        request.generationIdOrMemberEpoch = epoch
        request.topics = [topic]
        guard case .commitOffsets(let response) = try harness.ask(.commitOffsets(request), version: version) else {
            throw UnexpectedAnswer()
        }
        return response.topics.first?.partitions.first?.errorCode
    }

    private func deleteOffset(_ harness: GroupHarness, of name: String) throws -> ErrorCode? {
        var request = OffsetDeleteRequest()
        request.groupId = "g"
        request.topics = [.init()]
        request.topics[0].name = name
        request.topics[0].partitions = [.init()]
        guard case .deleteOffsets(let response) = try harness.ask(.deleteOffsets(request)) else {
            throw UnexpectedAnswer()
        }
        return response.topics.first?.partitions.first?.errorCode
    }

    private func deleteGroup(_ harness: GroupHarness) throws -> ErrorCode {
        guard case .deleteGroup(let result) = try harness.ask(.deleteGroup("g")) else { throw UnexpectedAnswer() }
        return result.errorCode
    }

    @Test("A commit with an earlier epoch passes only for a task that the member has had since then")
    func earlierEpoch() throws {
        let harness = try GroupHarness.streams()
        try harness.settleTwo()
        _ = try harness.stream(.beat("b", -1))
        _ = try harness.stream(.beat("a", 3))
        try harness.expectSameAfterReplay()
        #expect(try self.commit(harness, "a", epoch: 2) == .noError)
        #expect(try self.commit(harness, "a", epoch: 3, partition: 2) == .staleMemberEpoch)
        #expect(try self.commit(harness, "a", epoch: 4, partition: 2) == .noError)
        #expect(try self.commit(harness, "a", epoch: 3, topic: "log") == .staleMemberEpoch)
        #expect(try self.commit(harness, "a", epoch: 5) == .staleMemberEpoch)
        #expect(try self.commit(harness, "a", epoch: 4, version: 8) == .unsupportedVersion)
        #expect(try self.commit(harness, "b", epoch: 3) == .unknownMemberID)
        #expect(try self.commit(harness, "", epoch: -1) == .unknownMemberID)
    }

    @Test("Offsets of source topics and the group itself can be deleted only without members")
    func deletion() throws {
        let harness = try GroupHarness.streams()
        _ = try harness.stream(.join("a"))
        #expect(try self.commit(harness, "a", epoch: 2) == .noError)
        #expect(try self.deleteOffset(harness, of: "t") == .groupSubscribedToTopic)
        #expect(try self.deleteOffset(harness, of: "log") == .noError)
        #expect(try self.deleteGroup(harness) == .nonEmptyGroup)
        _ = try harness.stream(.beat("a", -1))
        let count = harness.log.count
        #expect(try self.deleteOffset(harness, of: "t") == .noError)
        #expect(try self.deleteGroup(harness) == .noError)
        #expect(harness.recordTypes(from: count) == [-1, -20, -23, -17])
        try harness.expectSameAfterReplay()
        #expect(harness.coordinator.groupCount == 0)
    }

    @Test("An empty group expires after its offsets")
    func expiry() throws {
        let harness = try GroupHarness.streams { $0.offsetRetention = .seconds(900) }
        _ = try harness.stream(.join("a"))
        _ = try self.commit(harness, "a", epoch: 2)
        harness.advance(.seconds(600))
        #expect(try harness.describeStreams().groupState == "Empty")
        harness.advance(.seconds(600))
        #expect(harness.coordinator.groupCount == 0)
    }

    @Test("Empty groups change between the classic and the streams protocol with their offsets, and others do not")
    func conversion() throws {
        let harness = try GroupHarness.streams()
        let member = try harness.stableGroup("g", memberCount: 1)[0]
        #expect(try self.commit(harness, member, epoch: 1) == .noError)
        #expect(try harness.stream(.join("a")).errorCode == .groupIDNotFound)
        harness.advance(.seconds(20))
        #expect(try harness.stream(.join("a")) == .accepted("a", 2, active: [0, 1, 2, 3]))
        try harness.expectSameAfterReplay()
        #expect(harness.joined(harness.join(GroupHarness.joinRequest("g")))?.errorCode == .inconsistentGroupProtocol)
        #expect(try harness.beat(GroupHarness.joinRequest(consumer: "c")).errorCode == .groupIDNotFound)
        _ = try harness.stream(.beat("a", -1))
        _ = try harness.stableGroup("g", memberCount: 1)
        try harness.expectSameAfterReplay()
        #expect(try harness.state(of: "g") == "Stable")
        #expect(harness.coordinator.figures.offsetCount == 1)
    }

    @Test("Lists, figures and outlines have the type and the state")
    func administration() throws {
        let harness = try GroupHarness.streams()
        try harness.settleTwo()
        var listed = ListGroupsResponse.ListedGroup()
        listed.groupId = "g"
        listed.protocolType = "streams"
        listed.groupType = "streams"
        listed.groupState = "Stable"
        #expect(try harness.ask(.listGroups(ListGroupsRequest())) == .listGroups([listed]))
        #expect(harness.coordinator.figures.groupCounts == [.init(.streams, "Stable"): 1])
        #expect(harness.coordinator.figures.memberCounts == [.streams: 2])
        #expect(harness.coordinator.outlines(commitCountMax: 10, in: harness.image).map(\.memberCount) == [2])
    }

    @Test("A compacted log gives the same group, with the same tasks withheld")
    func compaction() throws {
        let harness = try GroupHarness.streams(standbyCount: 1)
        for member in ["a", "b", "c"] { _ = try harness.stream(.join(member)) }
        _ = try harness.stream(.beat("b", -1))
        _ = try harness.stream(.beat("a", 2))
        let before = try harness.describeStreams()
        var seen: Set<[UInt8]> = []
        let newest = harness.log.reversed().map(\.record).filter { seen.insert($0.key.array).inserted }
        try harness.load(newest.reversed())
        #expect(try harness.describeStreams() == before)
        #expect(try harness.stream(.beat("c", 4)).activeTasks?.isEmpty != false)
    }
}
