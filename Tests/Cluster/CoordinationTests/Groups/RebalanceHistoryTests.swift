import Coordination
import Core
import Testing

struct RebalanceHistoryTests {
    @Test("the history has the last rebalances of a group with their durations")
    func entries() {
        var history = RebalanceHistory()
        for generation: Int32 in 0..<30 {
            history.note(.rebalanceStarted(group: "g", generation: generation, cause: .memberLeft, reason: "m"), at: 10)
            history.note(.rebalanceCompleted(group: "g", generation: generation + 1, memberCount: 1), at: 17)
        }
        #expect(history["g"].map(\.epoch) == Array(11...30))
        #expect(history["g"].allSatisfy { $0.duration == 7 })
        history.note(.epochBegan(group: "g", .consumer, epoch: 1, cause: .memberJoined, member: "new"), at: 20)
        #expect(history["g"].map(\.reason) == ["Member new"])
    }

    @Test("the history forgets the groups that have not rebalanced for longest")
    func bound() {
        var history = RebalanceHistory()
        let groups = (0...2 * RebalanceHistory.groupsMax).map { GroupID("\($0)") }
        for group in groups {
            history.note(.epochBegan(group: group, .consumer, epoch: 1, cause: .memberLeft, member: nil), at: 1)
        }
        #expect(groups.firstIndex { !history[$0].isEmpty } == RebalanceHistory.groupsMax)
    }
}
