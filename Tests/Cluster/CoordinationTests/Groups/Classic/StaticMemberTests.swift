import Coordination
import Core
import Messages
import Testing
import Wire

struct StaticMemberTests {
    private typealias Harness = GroupHarness

    /// A stable group with the static members `a` (the leader) and `b` in generation 1.
    private func stableGroup(_ harness: Harness) throws -> [String] {
        let joins = ["a", "b"].map { harness.join(Harness.joinRequest("g", instance: $0)) }
        harness.advance(.seconds(6))
        let members = try joins.map { try #require(harness.joined($0)).memberId }
        #expect(members[0].hasPrefix("a-"))
        let follower = harness.sync("g", members[1], generation: 1, instance: "b")
        let leader = harness.sync(
            "g", members[0], generation: 1, assignments: [members[0]: [1], members[1]: [2]], instance: "a")
        #expect(harness.synced(leader)?.assignment == ByteSlice([1]))
        #expect(harness.synced(follower)?.assignment == ByteSlice([2]))
        return members
    }

    @Test("A restarted static member gets its partitions again without a rebalance, also after a coordinator change")
    func restart() throws {
        let harness = Harness()
        let members = try self.stableGroup(harness)
        for isTakenOver in [false, true] {
            if isTakenOver { try harness.takeOver() }
            let response = try #require(harness.joined(harness.join(Harness.joinRequest("g", instance: "b"))))
            #expect(response.errorCode == .noError)
            #expect(response.generationId == 1)
            #expect(response.memberId != members[1])
            #expect(response.leader == members[0])
            let sync = harness.sync("g", response.memberId, generation: 1, instance: "b")
            #expect(harness.synced(sync)?.assignment == ByteSlice([2]))
            #expect(try harness.heartbeat("g", members[0], generation: 1, instance: "a") == .noError)
            #expect(try harness.heartbeat("g", members[1], generation: 1, instance: "b") == .fencedInstanceID)
        }
    }

    @Test("A restarted leader is told to skip the assignment, or before version 9 that another member is leader")
    func leaderRestart() throws {
        let harness = Harness()
        let members = try self.stableGroup(harness)
        let new = try #require(harness.joined(harness.join(Harness.joinRequest("g", instance: "a"))))
        #expect(new.skipAssignment)
        #expect(new.leader == new.memberId)
        #expect(new.members.map(\.memberId) == [new.memberId, members[1]])
        let old = try #require(harness.joined(harness.join(Harness.joinRequest("g", instance: "a"), version: 8)))
        #expect(!old.skipAssignment)
        #expect(old.leader == new.memberId)
        #expect(old.members == [])
    }

    @Test("A restarted member whose protocols change the selected one starts a rebalance")
    func otherProtocols() throws {
        let harness = Harness()
        let joins = ["a", "b"].map {
            harness.join(Harness.joinRequest("g", instance: $0, protocols: ["range", "sticky"]))
        }
        harness.advance(.seconds(6))
        let members = try joins.map { try #require(harness.joined($0)).memberId }
        _ = harness.sync("g", members[0], generation: 1)
        let call = harness.join(Harness.joinRequest("g", instance: "b", protocols: ["sticky"]))
        #expect(harness.joined(call) == nil)
        #expect(try harness.state(of: "g") == "PreparingRebalance")
    }

    @Test("If the new member id cannot be appended, the old one remains")
    func refusedReplacement() throws {
        let harness = Harness()
        let members = try self.stableGroup(harness)
        harness.appendError = .notEnoughReplicas
        let call = harness.join(Harness.joinRequest("g", instance: "b"))
        #expect(harness.refusedCalls == [call])
        harness.appendError = nil
        #expect(try harness.heartbeat("g", members[1], generation: 1, instance: "b") == .noError)
        let sync = harness.sync("g", members[1], generation: 1, instance: "b")
        #expect(harness.synced(sync)?.assignment == ByteSlice([2]))
    }

    @Test("A second consumer with the same instance id fences the first one, which waits to join")
    func duplicateInstance() throws {
        let harness = Harness()
        let first = harness.join(Harness.joinRequest("g", instance: "a"))
        let second = harness.join(Harness.joinRequest("g", instance: "a"))
        #expect(harness.joined(first)?.errorCode == .fencedInstanceID)
        harness.advance(.seconds(6))
        #expect(harness.joined(second)?.members.count == 1)
    }

    @Test("A static member can be removed by its instance id")
    func removal() throws {
        let harness = Harness()
        _ = try self.stableGroup(harness)
        var request = LeaveGroupRequest()
        request.groupId = "g"
        var identity = LeaveGroupRequest.MemberIdentity()
        identity.groupInstanceId = "b"
        request.members = [identity]
        guard case .leave(let response) = try harness.ask(.leave(request)) else { return }
        #expect(response.members.map(\.errorCode) == [.noError])
        #expect(
            harness.joined(harness.join(Harness.joinRequest("g", member: "x", instance: "b")))?.errorCode
                == .unknownMemberID)
    }

    @Test("Static members that do not join in time remain until their sessions expire")
    func silentStaticMember() throws {
        let harness = Harness()
        let joins = [("a", 60_000), ("b", 10_000)].map { instance, session in
            harness.join(Harness.joinRequest("g", instance: instance, session: Int32(session), rebalance: 20_000))
        }
        harness.advance(.seconds(6))
        let members = try joins.map { try #require(harness.joined($0)).memberId }
        _ = harness.sync("g", members[0], generation: 1, instance: "a")
        _ = harness.sync("g", members[1], generation: 1, instance: "b")
        let rejoin = harness.join(Harness.joinRequest("g", instance: "c", session: 60_000, rebalance: 20_000))
        harness.advance(.seconds(9))
        #expect(try harness.heartbeat("g", members[1], generation: 1, instance: "b") == .rebalanceInProgress)
        // `b` is silent from now on and removed. The join phase ends without `a`, which remains a member.
        harness.advance(.seconds(11))
        let response = try #require(harness.joined(rejoin))
        #expect(response.members.count == 2)
        #expect(response.leader == response.memberId)
    }

    @Test("A group waits for a static member with a rebalance timeout of 0 without spinning")
    func noRebalanceTimeout() throws {
        let harness = Harness()
        let members = try self.stableGroup(harness)
        _ = harness.join(Harness.joinRequest("g", instance: "b", rebalance: 0))
        var request = LeaveGroupRequest()
        request.groupId = "g"
        request.members = [.init()]
        request.members[0].memberId = members[0]
        _ = try harness.ask(.leave(request))
        harness.advance(.seconds(2))
        #expect(try harness.state(of: "g") == "PreparingRebalance")
    }

    @Test("A restarted member starts a rebalance if it has other topics, or if a partition has no owner")
    func outdatedAssignment() throws {
        let cases: [(topics: [String], assigned: [Int32], state: String)] = [
            (["t"], [2, 3], "Stable"), (["t"], [2], "PreparingRebalance"), ([], [2, 3], "PreparingRebalance"),
        ]
        for (topics, assigned, state) in cases {
            let harness = GroupHarness()
            _ = try harness.staticPair(y: assigned)
            _ = harness.join(GroupHarness.joinRequest("g", instance: "y", topics: topics))
            #expect(try harness.state(of: "g") == state)
        }
    }

    @Test("A restarted member starts a rebalance if it has a further topic, even if others read all of that topic")
    func furtherTopic() throws {
        let harness = GroupHarness()
        let calls = [("x", ["t"]), ("y", [])].map {
            harness.join(GroupHarness.joinRequest("g", instance: $0, topics: $1))
        }
        try harness.createTopics(["t": 2])
        harness.advance(.seconds(6))
        let leader = try #require(harness.joined(calls[0])).memberId
        harness.assign([leader: [0, 1]], as: leader, generation: 1)
        #expect(try harness.state(of: "g") == "Stable")
        _ = harness.join(GroupHarness.joinRequest("g", instance: "y", topics: ["t"]))
        #expect(try harness.state(of: "g") == "PreparingRebalance")
    }

    @Test("A restarted member whose subscription lacks the later fields of its version starts no rebalance")
    func shortSubscription() throws {
        let harness = GroupHarness()
        _ = try harness.staticPair()
        var request = GroupHarness.joinRequest("g", instance: "y")
        var bytes = request.protocols[0].metadata.withUnsafeBytes { [UInt8]($0) }
        bytes[1] = 1
        request.protocols[0].metadata = ByteSlice(bytes)
        _ = harness.join(request)
        #expect(try harness.state(of: "g") == "Stable")
    }

    @Test("A restarted leader assigns the partitions that were added before its SyncGroup")
    func growthBeforeSync() throws {
        let harness = GroupHarness()
        _ = try harness.staticPair()
        let leader = try #require(harness.joined(harness.rejoin("", instance: "x", owned: []))).memberId
        try harness.createTopics(["t": 5])
        #expect(harness.synced(harness.sync("g", leader, generation: 1))?.errorCode == .rebalanceInProgress)
    }

    @Test("The next coordinator does not fence a member that has restarted during a rebalance")
    func restartBeforeTakeover() throws {
        let harness = GroupHarness()
        let (x, _) = try harness.staticPair()
        _ = harness.rejoin(x, instance: "x", owned: [])
        let y = try #require(harness.joined(harness.rejoin("", instance: "y", owned: []))).memberId
        try harness.takeOver()
        #expect(harness.joined(harness.rejoin(y, instance: "y", owned: []))?.errorCode == .noError)
    }
}
