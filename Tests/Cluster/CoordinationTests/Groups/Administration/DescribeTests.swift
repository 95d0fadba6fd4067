import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

struct DescribeTests {
    private typealias Harness = GroupHarness

    private static func listed(_ id: String, _ type: String, _ state: String, _ protocolType: String)
        -> ListGroupsResponse.ListedGroup
    {
        var group = ListGroupsResponse.ListedGroup()
        group.groupId = id
        group.groupType = type
        group.groupState = state
        group.protocolType = protocolType
        return group
    }

    @Test("Groups are listed by state and type, ignoring case")
    func filters() throws {
        let harness = Harness()
        _ = try harness.commit("simple", [0: 1])
        _ = try harness.stableGroup("stable", memberCount: 1)
        let simple = Self.listed("simple", "classic", "Empty", "")
        let stable = Self.listed("stable", "classic", "Stable", "consumer")
        func list(_ states: [String], _ types: [String]) throws -> GroupAnswer {
            var request = ListGroupsRequest()
            request.statesFilter = states
            request.typesFilter = types
            return try harness.ask(.listGroups(request))
        }
        #expect(try list([], []) == .listGroups([simple, stable]))
        #expect(try list(["STABLE", "dead"], ["Classic"]) == .listGroups([stable]))
        #expect(try list([], ["unknown"]) == .listGroups([]))
    }

    @Test("A stable group is described with metadata and assignments, a rebalancing one without them")
    func members() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 1)
        var member = DescribeGroupsResponse.DescribedGroupMember()
        member.memberId = members[0]
        member.clientId = "client"
        member.clientHost = "/10.0.0.1"
        member.memberMetadata = Harness.subscription(to: ["t"])
        member.memberAssignment = ByteSlice([0])
        var expected = DescribeGroupsResponse.DescribedGroup()
        expected.groupId = "g"
        expected.groupState = "Stable"
        expected.protocolType = "consumer"
        expected.protocolData = "range"
        expected.members = [member]
        #expect(try harness.ask(.describeGroup("g")) == .describeGroup(expected))
        _ = harness.join(Harness.joinRequest("g", instance: "x"))
        guard case .describeGroup(let rebalancing) = try harness.ask(.describeGroup("g")) else { return }
        #expect(rebalancing.groupState == "PreparingRebalance")
        #expect(rebalancing.protocolData == "")
        #expect(rebalancing.members.map(\.memberMetadata) == [.empty, .empty])
        #expect(rebalancing.members.map(\.memberAssignment) == [.empty, .empty])
    }

    @Test("An unknown group has the state Dead, and from version 6 on an error")
    func unknownGroup() throws {
        let harness = Harness()
        var expected = DescribeGroupsResponse.DescribedGroup()
        expected.groupId = "g"
        expected.groupState = "Dead"
        #expect(try harness.ask(.describeGroup("g"), version: 5) == .describeGroup(expected))
        expected.errorCode = .groupIDNotFound
        expected.errorMessage = "Group g not found."
        #expect(try harness.ask(.describeGroup("g"), version: 6) == .describeGroup(expected))
    }
}
