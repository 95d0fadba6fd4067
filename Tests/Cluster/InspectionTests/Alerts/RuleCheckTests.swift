import Core
import Inspection
import Metadata
import Testing

private struct Context: RuleContext {
    var retention = Retention()

    func mayRead(_ owner: AlertRule.Owner, group: String) -> Bool { group != "g.secret" }
    func mayDescribe(_ owner: AlertRule.Owner, topic: String) -> Bool { topic != "secret" }
    func owners(ofGroup id: String) -> Set<Account> { id == "good" ? [Account(of: "neighbour")] : [] }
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

    /// A group in a log that ends at `end`. Without `first`, the leader finds no timestamp.
    private static func position(
        _ committed: Offset, end: Offset, start: Offset = 0, records: Int64? = nil, first: Timestamp? = nil,
        minute: Int = 0
    ) -> GroupsView.Position {
        var unread = GroupsView.Unread(
            records: records ?? end - max(committed, start),
            milliseconds: first.map { max(0, Self.time(minute) - $0) })
        (unread.end, unread.logStart, unread.firstAt) = (end, start, first)
        return Self.position(committed, unread)
    }

    private static func time(_ minute: Int) -> Timestamp { Timestamp(Int64(minute) * 60_000) }

    /// One letter for each inspection, a minute apart: `w` or `c` if the rule is met, `?` if that is unknown, otherwise `.`.
    private func verdicts(
        _ measure: AlertRule.Measure, _ threshold: Int64?, _ steps: [GroupsView.Position],
        retention: Retention = Retention()
    ) -> String {
        var check = RuleCheck(pace: Self.pace)
        let rule = AlertRule(name: "r", owner: Self.owner, group: "g", measure: measure, threshold: threshold)
        return steps.enumerated().map { minute, position in
            let view = GroupsView([GroupsView.Group(id: "g", positions: [position])], isComplete: true)
            let results = check.results(
                [rule], of: view, Context(retention: retention), at: Self.time(minute))
            return results.observations.first.map { String($0.severity.rawValue.prefix(1)) }
                ?? (results.unknownKeys.isEmpty ? "." : "?")
        }.joined()
    }

    @Test("fires above a lag, and knows nothing without the leader")
    func lags() {
        let unread = [
            GroupsView.Unread(records: 5, bytes: 5), .init(records: 6, bytes: 6), nil,
        ]
        for measure in [AlertRule.Measure.records, .bytes] {
            #expect(self.verdicts(measure, 5, unread.map { Self.position(0, $0) }) == ".w?")
        }
    }

    @Test("names the cause that fits a share group, and a streams group that is not ready", arguments: [true, false])
    func kinds(isQueue: Bool) {
        var check = RuleCheck(pace: Self.pace)
        let rule = AlertRule(name: "r", owner: Self.owner, group: "g", measure: .stalled, threshold: 60)
        var group = GroupsView.Group(id: "g", positions: [Self.position(3, end: 100)])
        group.members = 2
        group.isQueue = isQueue
        group.isReady = isQueue
        let view = GroupsView([group], isComplete: true)
        let seen = (0...1).flatMap { check.results([rule], of: view, Context(), at: Self.time($0)).observations }
        let cause = isQueue ? "No member finishes the record at the start offset." : "its topics are not ready."
        #expect(seen.map { $0.cause.hasSuffix(cause) } == [true])
    }

    @Test("advises more consumers only while the partition with the lag makes progress", arguments: [0, 1])
    func stuckPartition(progress: Int64) {
        var check = RuleCheck(pace: Self.pace)
        let rule = AlertRule(name: "r", owner: Self.owner, group: "g", measure: .records, threshold: 5)
        let remedies = (0...1).map { minute in
            var group = GroupsView.Group(
                id: "g", positions: [Self.position(Offset(progress * Int64(minute)), end: 100)])
            group.members = 2
            let view = GroupsView([group], isComplete: true)
            return check.results([rule], of: view, Context(), at: Self.time(minute)).observations.first?.remedy.prefix(
                16)
        }
        #expect(remedies == ["Make the consume", progress == 0 ? "Check or restart" : "Make the consume"])
    }

    @Test("a dead consumer's lag in seconds grows, whatever the timestamps say")
    func deadConsumer() {
        let cases: [(first: Timestamp?, fromStart: String, afterCatchingUp: String)] = [
            (0, "?.www", "..www"), (Self.time(50), "??www", "...ww"), (nil, "??www", "...ww"),
            (Self.time(-50), "?wwww", "...ww"),
        ]
        for (first, fromStart, afterCatchingUp) in cases {
            let steps = (0..<5).map { Self.position(1, end: 2, first: first, minute: $0) }
            #expect(self.verdicts(.seconds, 90, steps) == fromStart)
            #expect(self.verdicts(.seconds, 90, [Self.position(1, end: 1)] + steps.dropFirst()) == afterCatchingUp)
        }
        #expect(self.verdicts(.seconds, 90, [Self.position(1, nil)]) == "?")
    }

    @Test("old timestamps raise no alert while the group keeps up, and a steady one when it falls behind")
    func backfill() {
        func verdicts(readPerMinute: Int64, threshold: Int64, count: Int) -> String {
            let steps = (0..<count).map { minute in
                Self.position(
                    Offset(95 + readPerMinute * Int64(minute)), end: Offset(100 + 100 * Int64(minute)),
                    first: Self.time(-5000), minute: minute)
            }
            return self.verdicts(.seconds, threshold, steps)
        }
        #expect(verdicts(readPerMinute: 100, threshold: 30, count: 5) == "?....")
        let slow = verdicts(readPerMinute: 50, threshold: 300, count: 200)
        #expect(slow.hasPrefix("?.........") && slow.dropFirst(16).allSatisfy { $0 == "w" })
    }

    @Test("markers and aborted batches are no lag when they move to the store, and no loss when they are deleted")
    func markers() {
        let finished = Self.position(1, end: 6, records: 0)
        #expect(self.verdicts(.records, 0, [finished, Self.position(1, end: 6), Self.position(1, end: 7)]) == "..w")
        let deleted = [finished, Self.position(1, end: 6, start: 6), Self.position(1, end: 8, start: 8)]
        #expect(self.verdicts(.expiring, nil, deleted + [deleted[2]]) == "..cc")
    }

    @Test("the loss of a single record is critical")
    func singleLoss() {
        #expect(self.verdicts(.expiring, nil, [Self.position(3, end: 4), Self.position(3, end: 4, start: 4)]) == ".c")
    }

    @Test("a group that stands before the marker in front of an open transaction is held back by it")
    func openTransaction() {
        var group = GroupsView.Group(id: "g", positions: [Self.position(1, end: 9)])
        group.members = 1
        group.positions[0].unread?.openTransaction = 2
        let rule = AlertRule(name: "r", owner: Self.owner, group: "g", measure: .records, threshold: 0)
        var check = RuleCheck(pace: Self.pace)
        let results = check.results([rule], of: GroupsView([group], isComplete: true), Context(), at: 0)
        #expect(results.observations.map(\.remedy) == ["Find it with apus transactions list."])
    }

    @Test("groups beyond the limit of a rule, and those whose offsets are not reported, keep their findings")
    func unseen() {
        var groups = (0...RuleCheck.groupsMax).map {
            GroupsView.Group(id: "g\(1000 + $0)", positions: [Self.position(0, end: 1)])
        }
        groups.append(GroupsView.Group(id: "giant"))
        groups[groups.count - 1].hasAllPositions = false
        var rule = AlertRule(name: "r", owner: Self.owner, group: "g", measure: .records, threshold: 0)
        rule.isPrefix = true
        var check = RuleCheck(pace: Self.pace)
        let results = check.results([rule], of: GroupsView(groups, isComplete: true), Context(), at: 0)
        #expect(results.observations.count == RuleCheck.groupsMax)
        #expect(results.unknownKeys.map(\.subject.text).sorted() == ["group g2000", "group giant"])

        groups.append(GroupsView.Group(id: "good", positions: [Self.position(0, end: 1)]))
        let shared = check.results([rule], of: GroupsView(groups, isComplete: true), Context(), at: 0)
        #expect(shared.observations.suffix(2).map(\.group) == ["g1998", "good"])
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
            return check.results([rule], of: GroupsView(groups, isComplete: true), Context(), at: 0).observations.map(
                \.group)
        }
        #expect(found == [["g"], ["g", "g.a"]])
        #expect(
            check.results([rule], of: GroupsView([], isComplete: false), Context(), at: 0).unknownChecks == ["lag"])
    }

    /// One letter for each inspection of a topic with these ends, as in `verdicts`. The rule allows two minutes.
    private func silence(_ ends: [Offset?], topic: String = "t") -> String {
        var check = SilentTopicCheck(pace: Self.pace)
        var rule = AlertRule(name: "r", owner: Self.owner, group: "", measure: .silent, threshold: 120)
        rule.topic = topic
        var letters = ""
        for (minute, end) in ends.enumerated() {
            var view = GroupsView([], isComplete: true)
            view.logs = { _ in
                guard let end else { return nil }
                let id = TopicIDPartition(topicID: .zero, partition: 0)
                let traffic = Traffic(bytesIn: 0, recordsIn: 0, bytesOut: 0)
                return [PartitionReport(id: id, start: 0, end: end, bytes: 0, traffic: traffic)]
            }
            let results = check.results([rule], of: view, Context(), at: Self.time(minute))
            letters += results.observations.isEmpty ? (results.unknownKeys.isEmpty ? "." : "?") : "w"
        }
        return letters
    }

    @Test("a topic is silent while its end stands, and unknown until an inspector has watched it long enough")
    func silentTopic() {
        #expect(self.silence([5, 6, 6, 6, 6, 7]) == "?..ww.")
        #expect(self.silence([5, 5, 5]) == "??w")
        #expect(self.silence([5, 6, nil, 6]) == "?.?w")
    }

    @Test("a topic stays silent when it is deleted, and a rule sees only a topic that its owner may describe")
    func deletedOrHiddenTopic() {
        #expect(self.silence([5, 5, 5, 0, 5]) == "??ww.")
        #expect(self.silence([5, 5, 5], topic: "secret") == "...")
    }

    @Test("the finding of a rule on a topic is hidden from a reader who may not describe the topic")
    func hiddenFinding() {
        var seen = Observation(check: "lag", subject: "topic 't'", severity: .warning, value: "", cause: "", remedy: "")
        seen.rule = "r"
        seen.topics = ["t"]
        let finding = Finding(seen, since: 0)
        let shown: [Finding?] = [true, false].map { mayDescribe in
            finding.redacted(Visibility(isOperator: true) { _, _ in mayDescribe })
        }
        #expect(shown == [finding, nil])
    }
}
