import Coordination
import Core
import Messages
import Testing
import Wire

struct JoinAndSyncTests {
    private typealias Harness = GroupHarness

    @Test("The single member of a new group gets its response after the initial delay")
    func initialDelay() throws {
        let harness = Harness()
        let member = try harness.memberID("g")
        let call = harness.join(Harness.joinRequest("g", member: member))
        harness.advance(.milliseconds(2999))
        #expect(harness.joined(call) == nil)
        harness.advance(.milliseconds(1))
        let response = try #require(harness.joined(call))
        var expected = JoinGroupResponse()
        expected.generationId = 1
        expected.protocolType = "consumer"
        expected.protocolName = "range"
        expected.leader = member
        expected.memberId = member
        var entry = JoinGroupResponse.JoinGroupResponseMember()
        entry.memberId = member
        entry.metadata = Harness.subscription(to: ["t"])
        expected.members = [entry]
        #expect(response == expected)
    }

    @Test("A member has at most 100 protocols")
    func protocolLimit() {
        let harness = Harness()
        for (count, code) in [(100, ErrorCode.memberIDRequired), (101, .inconsistentGroupProtocol)] {
            let request = Harness.joinRequest("g", protocols: (0..<count).map { "p\($0)" })
            #expect(harness.joined(harness.join(request))?.errorCode == code)
        }
    }

    @Test("A second member within the initial delay extends it")
    func prolongedDelay() throws {
        let harness = Harness()
        let members = [try harness.memberID("g"), try harness.memberID("g")]
        let first = harness.join(Harness.joinRequest("g", member: members[0]))
        harness.advance(.seconds(2))
        let second = harness.join(Harness.joinRequest("g", member: members[1]))
        harness.advance(.milliseconds(3999))
        #expect(harness.joined(first) == nil)
        harness.advance(.milliseconds(1))
        #expect(harness.joined(first)?.members.count == 2)
        #expect(harness.joined(second)?.members == [])
    }

    @Test("Before version 4 a member joins with its first request, and version 0 has one timeout for both")
    func oldClients() throws {
        let harness = Harness()
        let call = harness.join(Harness.joinRequest("g", session: 6000, rebalance: -1), version: 0)
        harness.advance(.seconds(3))
        let response = try #require(harness.joined(call))
        #expect(response.errorCode == .noError)
        #expect(response.memberId.hasPrefix("client-"))
        #expect(response.memberId.utf8.count == "client-".utf8.count + 36)
        // The timeout of its sync phase is its session timeout.
        harness.advance(.milliseconds(5999))
        #expect(try harness.state(of: "g") == "CompletingRebalance")
        harness.advance(.milliseconds(1))
        #expect(try harness.state(of: "g") == "Empty")
    }

    @Test("A follower's SyncGroup waits for the leader's")
    func followerWaits() throws {
        let harness = Harness()
        let members = [try harness.memberID("g"), try harness.memberID("g")]
        for member in members { _ = harness.join(Harness.joinRequest("g", member: member)) }
        harness.advance(.seconds(6))
        let follower = harness.sync("g", members[1], generation: 1)
        #expect(harness.synced(follower) == nil)
        let leader = harness.sync("g", members[0], generation: 1, assignments: [members[0]: [1]])
        #expect(harness.synced(leader)?.assignment == ByteSlice([1]))
        // The leader did not assign anything to the follower.
        var expected = SyncGroupResponse()
        expected.protocolType = "consumer"
        expected.protocolName = "range"
        #expect(harness.synced(follower) == expected)
    }

    @Test("If the leader never sends SyncGroup, the other members are told to rejoin")
    func leaderNeverSyncs() throws {
        let harness = Harness()
        let members = [try harness.memberID("g"), try harness.memberID("g")]
        for member in members { _ = harness.join(Harness.joinRequest("g", member: member)) }
        harness.advance(.seconds(6))
        let follower = harness.sync("g", members[1], generation: 1)
        // The leader's session expires first.
        harness.advance(.seconds(10))
        #expect(harness.synced(follower)?.errorCode == .rebalanceInProgress)
        #expect(harness.causes == [.memberJoined, .memberExpired])
    }

    @Test("During the join phase, a heartbeat returns REBALANCE_IN_PROGRESS and extends the session")
    func heartbeatDuringJoin() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 2)
        let newcomer = try harness.memberID("g")
        _ = harness.join(Harness.joinRequest("g", member: newcomer))
        for _ in 0..<5 {
            harness.advance(.seconds(6))
            #expect(try harness.heartbeat("g", members[0], generation: 1) == .rebalanceInProgress)
        }
        #expect(try harness.state(of: "g") == "PreparingRebalance")
        #expect(try harness.heartbeat("g", members[1], generation: 1) == .unknownMemberID)
    }

    @Test("In a stable group, an unchanged JoinGroup of a follower has no effect, that of the leader has")
    func rejoiningStableGroup() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 2)
        let follower = try #require(harness.joined(harness.join(Harness.joinRequest("g", member: members[1]))))
        #expect(follower.errorCode == .noError)
        #expect(follower.generationId == 1)
        #expect(follower.members == [])
        #expect(try harness.state(of: "g") == "Stable")
        #expect(harness.joined(harness.join(Harness.joinRequest("g", member: members[0]))) == nil)
        #expect(try harness.state(of: "g") == "PreparingRebalance")
    }

    @Test("An unused member id delays the next rebalance until its session expires")
    func unusedID() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 1)
        _ = try harness.memberID("g")
        let call = harness.join(Harness.joinRequest("g", member: members[0]))
        harness.advance(.milliseconds(9999))
        #expect(harness.joined(call) == nil)
        harness.advance(.milliseconds(1))
        #expect(harness.joined(call)?.generationId == 2)
    }

    @Test("The protocol is the one that most members prefer among those that all support")
    func protocolChoice() throws {
        let harness = Harness()
        let preferences = [["a", "b", "c"], ["d", "b", "c"], ["c", "b"]]
        let members = try preferences.map { _ in try harness.memberID("g") }
        let calls = zip(members, preferences).map { member, protocols in
            harness.join(Harness.joinRequest("g", member: member, protocols: protocols))
        }
        harness.advance(.seconds(10))
        #expect(calls.map { harness.joined($0)?.protocolName } == ["b", "b", "b"])
        let stranger = harness.join(Harness.joinRequest("g", protocols: ["a"]))
        #expect(harness.joined(stranger)?.errorCode == .inconsistentGroupProtocol)
    }

    @Test("Errors of JoinGroup")
    func refusals() throws {
        let harness = Harness()
        func error(_ request: JoinGroupRequest) -> ErrorCode? { harness.joined(harness.join(request))?.errorCode }
        #expect(error(Harness.joinRequest("")) == .invalidGroupID)
        #expect(error(Harness.joinRequest("g", session: 5999)) == .invalidSessionTimeout)
        #expect(error(Harness.joinRequest("g", session: 1_800_001)) == .invalidSessionTimeout)
        #expect(error(Harness.joinRequest("g", member: "m")) == .unknownMemberID)
        #expect(error(Harness.joinRequest("g", protocols: [])) == .inconsistentGroupProtocol)
    }

    @Test("A group accepts no more members than group.max.size")
    func maximumSize() throws {
        var configuration = GroupConfiguration()
        configuration.memberCountMax = 1
        let harness = Harness(configuration)
        let members = [try harness.memberID("g"), try harness.memberID("g")]
        let first = harness.join(Harness.joinRequest("g", member: members[0]))
        let second = harness.join(Harness.joinRequest("g", member: members[1]))
        #expect(harness.joined(second)?.errorCode == .groupMaxSizeReached)
        harness.advance(.seconds(3))
        #expect(harness.joined(first)?.members.count == 1)
    }

    @Test("A SyncGroup with another generation or protocol is rejected")
    func syncRefusals() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 1)
        #expect(harness.synced(harness.sync("g", members[0], generation: 2))?.errorCode == .illegalGeneration)
        #expect(harness.synced(harness.sync("g", "other", generation: 1))?.errorCode == .unknownMemberID)
        #expect(harness.synced(harness.sync("none", "other", generation: 1))?.errorCode == .unknownMemberID)
        var request = SyncGroupRequest()
        request.groupId = "g"
        request.memberId = members[0]
        request.generationId = 1
        request.protocolName = "sticky"
        #expect(harness.synced(harness.send(.sync(request)))?.errorCode == .inconsistentGroupProtocol)
    }

    @Test("If an assignment cannot be appended, SyncGroup fails and members rejoin")
    func refusedAssignment() throws {
        let harness = Harness()
        let members = [try harness.memberID("g"), try harness.memberID("g")]
        for member in members { _ = harness.join(Harness.joinRequest("g", member: member)) }
        harness.advance(.seconds(6))
        harness.appendError = .notEnoughReplicas
        let follower = harness.sync("g", members[1], generation: 1)
        let leader = harness.sync("g", members[0], generation: 1)
        #expect(Set(harness.refusedCalls) == [follower, leader])
        #expect(try harness.state(of: "g") == "PreparingRebalance")
    }

    @Test("Several members leave in one rebalance, and each has its own result")
    func leaving() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 3)
        let before = harness.events.count
        var request = LeaveGroupRequest()
        request.groupId = "g"
        request.members = [members[0], "unknown", members[2]].map { id in
            var identity = LeaveGroupRequest.MemberIdentity()
            identity.memberId = id
            return identity
        }
        guard case .leave(let response) = try harness.ask(.leave(request)) else { return }
        #expect(response.errorCode == .noError)
        #expect(response.members.map(\.errorCode) == [.noError, .unknownMemberID, .noError])
        #expect(harness.events.count == before + 1)
        #expect(harness.joined(harness.join(Harness.joinRequest("g", member: members[1])))?.leader == members[1])
    }

    @Test("The join phase ends when the last awaited member is refused because the group is full")
    func lastMemberRefused() throws {
        let harness = GroupHarness()
        let members = try harness.stableGroup("g", memberCount: 2)
        var configuration = GroupConfiguration()
        configuration.memberCountMax = 1
        try harness.takeOver(configuration)
        let calls = members.map { harness.join(GroupHarness.joinRequest("g", member: $0)) }
        #expect(calls.map { harness.joined($0)?.errorCode } == [.noError, .groupMaxSizeReached])
    }

    @Test("A follower that joins again with the same metadata starts a rebalance only if its topic has grown")
    func followerFindsGrowth() throws {
        for (partitionCount, state) in [(4, "Stable"), (5, "PreparingRebalance")] {
            let harness = GroupHarness()
            let (_, follower) = try harness.staticPair()
            try harness.createTopics(["t": partitionCount])
            _ = harness.rejoin(follower, instance: "y", owned: [])
            #expect(try harness.state(of: "g") == state)
        }
    }
}
