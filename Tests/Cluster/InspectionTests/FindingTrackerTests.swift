import Core
import Inspection
import Testing

@Suite("The states of a finding")
struct FindingTrackerTests {
    /// One letter for each inspection, a minute apart. The input is `w` or `c` for an observation that must last two
    /// minutes, `.` for none, `,` for none in an extra inspection, `?` for no data, and `h` for an observation that is
    /// held. The output is the severity of a transition, `r` if it resolves, or `.`.
    static let cases = [
        ("ww.ww.", "......"), ("wwww", "..w."), ("www..w...", "..w.....r"), ("www.??.?.", "..w.....r"), ("w?w", "..w"),
        ("wwwccc", "..w..c"), ("cccwwcwww", "..c.....w"), ("www...www", "..w..r..w"), ("cccww..w", "..c....."),
        ("www,,,...", "..w.....r"), ("hhhhw", "....w"), ("hhh.", "...."),
    ]

    @Test("follow the inspections", arguments: Self.cases)
    func transitions(input: String, expected: String) {
        var (tracker, open, output) = (FindingTracker(), [FindingKey: Finding](), "")
        for (minute, letter) in input.enumerated() {
            let seen = Observation(
                check: "disk", subject: "s", severity: letter == "c" ? .critical : .warning, value: "", cause: "",
                remedy: "",
                after: .seconds(120))
            var results = CheckResults("wch".contains(letter) ? [seen] : [])
            results.isExtra = letter == ","
            if letter == "h" { results.heldChecks = ["disk"] }
            if letter == "?" { results.unknownChecks = ["disk"] }
            let changed = tracker.take(results, open: open, at: Timestamp(Int64(minute) * 60_000)).first
            if let changed { open[changed.key] = changed.resolvedAt == nil ? changed : nil }
            output += changed.map { $0.resolvedAt == nil ? $0.severity.rawValue.prefix(1) : "r" } ?? "."
        }
        #expect(output == expected)
    }

    @Test(
        "begin after the end of the last one if the same problem returns, as far as the ends are remembered",
        arguments: [(1, 1), (2000, 2000), (2001, 1000)])
    func returning(count: Int, remembered: Int) {
        let seen = (0..<count).map { subject in
            var seen = Observation(
                check: "broker", subject: "\(subject)", severity: .critical, value: "", cause: "", remedy: "")
            seen.since = 5
            return seen
        }
        var tracker = FindingTracker()
        var open: [FindingKey: Finding] = [:]
        for (minute, observations) in [seen, [], [], [], seen].enumerated() {
            let now = Timestamp(Int64(minute + 1) * 60_000)
            for changed in tracker.take(CheckResults(observations), open: open, at: now) {
                open[changed.key] = changed.resolvedAt == nil ? changed : nil
            }
        }
        #expect(open.values.count { $0.since == 120_001 } == remembered)
        #expect(open.values.count { $0.since == 5 } == count - remembered)
    }

    @Test("are pending before they fire, and recovering before they are resolved")
    func between() {
        let seen = Observation(
            check: "broker", subject: "s", severity: .critical, value: "", cause: "", remedy: "", after: .seconds(60))
        let finding = Finding(seen, since: 0)
        let open = [finding.key: finding]
        var tracker = FindingTracker()
        #expect(tracker.take(CheckResults([seen]), open: [:], at: 0) == [])
        #expect(tracker.pending(besides: [:]) == [finding])
        #expect(tracker.pending(besides: open) == [])
        let recovering = [[seen], [], [seen]].map { observations in
            _ = tracker.take(CheckResults(observations), open: open, at: 60_000)
            return tracker.isRecovering(finding)
        }
        #expect(recovering == [false, true, false])
    }

    @Test("hide topics by their whole names, and keep long subjects apart")
    func names() {
        var seen = Observation(
            check: "c", subject: "s", severity: .warning, value: "a lag in 'a'[1] and 'ab'", cause: "", remedy: "")
        seen.topics = ["a", "ab"]
        #expect(seen.hidingTopics { $0 == "ab" }.value == "a lag in '(hidden)'[1] and 'ab'")
        let long = String(repeating: "订", count: 1000)
        #expect(FindingKey(check: "c", subject: long + "1") != FindingKey(check: "c", subject: long + "2"))
        #expect(FindingKey(check: "c", subject: "\u{E9}") != FindingKey(check: "c", subject: "e\u{301}"))
    }
}
