import Core
import Inspection
import Operations
import Testing

@testable import Metadata

@Suite struct ReportedGroupsTests {
    @Test(
        "The last rebalance of a group has its cause, also if no member caused it",
        arguments: [("", "topics changed"), ("Member m", "topics changed (Member m)")])
    func lastRebalance(reason: String, expected: String) {
        let summary = GroupSummary(
            id: "g", type: "consumer", state: "Stable", protocolType: "consumer", coordinator: 1, members: 1,
            rebalances: 9,
            lastRebalance: Rebalance(time: 1, epoch: 2, cause: "topics changed", reason: reason, duration: nil),
            positions: [], lag: .unknown)
        #expect(GroupsView.Group(summary).lastRebalance == expected)
    }
}
