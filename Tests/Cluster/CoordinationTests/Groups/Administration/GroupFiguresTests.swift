import Coordination
import Core
import Messages
import Metadata
import Testing

struct GroupFiguresTests {
    private typealias Harness = GroupHarness

    @Test("Groups count by protocol and state, also at the next coordinator")
    func countsByProtocolAndState() throws {
        let harness = Harness()
        try harness.createTopics(["t": 2])
        _ = try harness.stableGroup("classic", memberCount: 2)
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        _ = try harness.commit("simple", [0: 5, 1: 7])
        var expected = GroupFigures()
        expected.groupCounts = [
            GroupFigures.Kind(.classic, "Stable"): 1, GroupFigures.Kind(.consumer, "Stable"): 1,
            GroupFigures.Kind(.classic, "Empty"): 1,
        ]
        expected.memberCounts = [.classic: 2, .consumer: 1]
        expected.offsetCount = 2
        #expect(harness.coordinator.figures == expected)
        try harness.takeOver()
        #expect(harness.coordinator.figures == expected)
    }

    @Test("Positions have whole groups up to a limit, of which each owner has a share")
    func positionLimit() throws {
        let harness = Harness()
        _ = try harness.commit("a", [0: 5, 1: 7])
        _ = try harness.commit("b", [0: 1, 1: 2])
        _ = try harness.commit("c", [0: 3])
        var image = MetadataImage()
        func positions(_ countMax: Int) -> [String] {
            harness.coordinator.positions(countMax: countMax, in: image).map {
                "\($0.group) \($0.partition) \($0.offset)"
            }
        }
        #expect(positions(5).count == 5)
        #expect(positions(3) == ["a t-0 5", "a t-1 7", "c t-0 3"])
        #expect(positions(0) == [])
        #expect(positions(4) == ["a t-0 5", "a t-1 7", "b t-0 1", "b t-1 2"])

        // An ACL that allows Read on the group `c` gives it another owner.
        var acl = AccessControlEntryRecord()
        acl.resourceType = 3
        acl.resourceName = "c"
        acl.patternType = 3
        acl.principal = "User:neighbour"
        acl.host = "*"
        acl.operation = 3
        acl.permissionType = 3
        try image.apply(.accessControlEntry(acl), at: 0, epoch: 0)
        #expect(positions(4) == ["a t-0 5", "a t-1 7", "c t-0 3"])
        #expect(harness.coordinator.outlines(commitCountMax: 4, in: image).map(\.commits?.count) == [2, nil, 1])
    }

    @Test("Each rebalance has its cause")
    func rebalanceCauses() throws {
        let harness = Harness()
        try harness.createTopics(["t": 2])
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        _ = try harness.beat(Harness.joinRequest(consumer: "b"))
        try harness.createTopics(["t": 3])
        _ = try harness.beat("a", epoch: 2)
        _ = try harness.beat("b", epoch: -1)
        harness.advance(.seconds(50))
        #expect(harness.causes == [.memberJoined, .memberJoined, .topicsChanged, .memberLeft, .memberExpired])
    }

    @Test("A subscribed partition with neither an owner nor a commit has a position at its start, in both protocols")
    func unownedPartitions() throws {
        let harness = Harness()
        func positions() -> [String] {
            harness.coordinator.positions(countMax: 10, in: harness.image).map {
                "\($0.partition) \($0.offset) \($0.isCommitted)"
            }
        }
        _ = try harness.commit("g", [2: 7])
        _ = try harness.staticPair(x: [0], y: [1])
        #expect(positions() == ["t-2 7 true", "t-3 0 false"])
        _ = try harness.beat(Harness.joinRequest(consumer: "c", topics: []))
        #expect(positions() == ["t-2 7 true", "t-3 0 false"])
    }
}
