import Alerts
import ApusCore
import Inspection
import Testing

private struct Context: RuleContext {
    var retention = Retention()

    func mayRead(_ owner: AlertRule.Owner, group: String) -> Bool { group != "g.secret" }
    func mayDescribe(_ owner: AlertRule.Owner, topic: String) -> Bool { topic != "secret" }
    func retention(of topic: String) -> Retention { self.retention }
}

@Suite("The evaluation of rules")
struct RuleCheckTests {
    private static let owner = AlertRule.Owner(principal: "User:a", host: [])
    private static let pace = Pace(interval: .seconds(60))

    private static func position(_ committed: Offset, _ unread: GroupsView.Unread?, topic: String = "t")
        -> GroupsView.Position
    {
        GroupsView.Position(partition: TopicPartition(topic: topic, partition: 0), committed: committed, unread: unread)
    }

    /// One letter for each inspection, a minute apart: `w` or `c` if the rule is met, `?` if that is unknown, otherwise `.`.
    private func verdicts(
        _ measure: AlertRule.Measure, _ threshold: Int64?, _ steps: [GroupsView.Position],
        retention: Retention = Retention()
    ) -> String {
        var check = RuleCheck(pace: Self.pace)
        let rule = AlertRule(name: "r", owner: Self.owner, group: "g", measure: measure, threshold: threshold)
        return steps.enumerated().map { minute, position in
            let view = GroupsView([GroupsView.Group(id: "g", positions: [position])], isComplete: true)
            let sighting = check.sighting(
                [rule], of: view, Context(retention: retention), at: Timestamp(Int64(minute) * 60_000))
            return sighting.observations.first.map { String($0.severity.rawValue.prefix(1)) }
                ?? (sighting.unknownKeys.isEmpty ? "." : "?")
        }.joined()
    }

    @Test("fires above a lag, and knows nothing without the leader")
    func lags() {
        let unread = [
            GroupsView.Unread(records: 5, bytes: 5, milliseconds: 5000),
            .init(records: 6, bytes: 6, milliseconds: 5001), nil,
        ]
        for measure in [AlertRule.Measure.records, .bytes, .seconds] {
            #expect(self.verdicts(measure, 5, unread.map { Self.position(0, $0) }) == ".w?")
        }
    }

    @Test("finds a stall, but not on an idle topic or while the group moves, and does not end one after a failover")
    func stalls() {
        let cases: [(steps: [(Offset, Int64)], expected: String)] = [
            ([(1, 0), (1, 0), (1, 0), (1, 0)], "...."), ([(1, 9), (2, 9), (3, 9), (4, 9)], "?..."),
            ([(1, 0), (1, 9), (1, 9), (1, 9), (2, 9)], "...w."), ([(1, 9), (1, 9), (1, 9)], "??w"),
        ]
        for (steps, expected) in cases {
            #expect(
                self.verdicts(.stalled, 120, steps.map { Self.position($0, GroupsView.Unread(records: $1)) })
                    == expected)
        }
    }

    @Test("warns before retention reaches unread records, and is critical afterwards")
    func expiry() {
        var old = GroupsView.Unread(records: 1)
        old.firstAt = 0
        #expect(
            self.verdicts(
                .expiring, nil, Array(repeating: Self.position(0, old), count: 4),
                retention: Retention(milliseconds: 240_000)) == "...w")
        let growing = [100, 400, 600, 600].map { Self.position(0, GroupsView.Unread(records: 1, bytes: $0)) }
        #expect(self.verdicts(.expiring, nil, growing, retention: Retention(bytes: 1000)) == "..w.")
        var emptied = GroupsView.Unread(records: 0)
        emptied.logStart = 9
        #expect(self.verdicts(.expiring, nil, [9, 8, 3].map { Self.position($0, emptied) }) == "..c")
    }

    @Test("sees only the matching groups and topics that its owner may see")
    func rights() {
        let groups = [("f", "t"), ("g", "t"), ("g.a", "t"), ("g.b", "secret"), ("g.secret", "t"), ("h", "t")].map {
            GroupsView.Group(id: $0, positions: [Self.position(0, GroupsView.Unread(records: 1), topic: $1)])
        }
        var rule = AlertRule(name: "r", owner: Self.owner, group: "g", measure: .records, threshold: 0)
        var check = RuleCheck(pace: Self.pace)
        let found = [false, true].map { isPrefix in
            rule.isPrefix = isPrefix
            return check.sighting([rule], of: GroupsView(groups, isComplete: true), Context(), at: 0).observations.map(
                \.group)
        }
        #expect(found == [["g"], ["g", "g.a"]])
        #expect(
            check.sighting([rule], of: GroupsView([], isComplete: false), Context(), at: 0).unknownChecks == ["lag"])
    }
}
