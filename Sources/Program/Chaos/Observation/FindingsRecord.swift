package import Core
package import Inspection

/// The findings that a cluster has shown during a run, compared with `expect.findings`.
///
/// Transitions: starting -> running (the first answer with an inspection) -> healed (`heal`). A finding of the start does not
/// count as that of a fault.
package struct FindingsRecord: Sendable {
    /// One finding of an answer.
    package struct Entry: Equatable, Sendable {
        package var id: String
        package var seen: Observation
        package var isOpen: Bool
        /// When the answer arrived.
        package var time: Instant

        package init(id: String, _ seen: Observation, isOpen: Bool, at time: Instant) {
            self.id = id
            self.seen = seen
            self.isOpen = isOpen
            self.time = time
        }

        var check: String { self.seen.check }
    }

    private let expected: [String]
    private var ids: Set<String> = []
    private var idsAtStart: Set<String> = []
    /// Each later finding as it was first shown, and again whenever its severity or remedy was new.
    private var versions: [Entry] = []
    private var firedAtStart: Set<String> = []
    private var fired: Set<String> = []
    /// The checks that are open in the last answer about the healed cluster; nil before the first one.
    private var open: Set<String>?
    package private(set) var hasInspected = false
    package private(set) var isHealed = false

    /// What a scenario can expect.
    static let checks = ClusterChecks.names + ["store", "throughput", "inspection"]
    /// These remember events for up to ten minutes, so they outlast a run.
    private static let lasting: Set = ["isr", "group", "failover"]

    /// - Parameter checks: empty if none may fire.
    package init(expecting checks: [String]) { self.expected = checks }

    /// All faults have ended.
    package mutating func heal() { self.isHealed = true }

    /// Takes an answer, and returns the findings that are new.
    ///
    /// - Parameters:
    ///   - isComplete: false if the broker had no result of the inspector, and could only answer for itself.
    ///   - wasHealed: `isHealed` when the request was sent.
    package mutating func take(_ entries: [Entry], isComplete: Bool, wasHealed: Bool) -> [Entry] {
        let new = entries.filter { self.ids.insert($0.id).inserted }
        if self.hasInspected {
            self.fired.formUnion(new.map(\.check))
            // A resolved finding has its highest severity, but its last texts.
            self.versions += entries.filter { $0.isOpen && !self.idsAtStart.contains($0.id) && self.isNewVersion($0) }
        } else {
            self.idsAtStart = self.ids
            self.firedAtStart.formUnion(new.map(\.check))
        }
        guard isComplete else { return new }
        self.hasInspected = true
        if wasHealed { self.open = Set(entries.filter(\.isOpen).map(\.check)).subtracting(Self.lasting) }
        return new
    }

    package var outcome: ExpectationOutcome {
        func text(_ checks: [String]) -> String { checks.isEmpty ? "none" : checks.joined(separator: ", ") }
        var outcome = ExpectationOutcome(
            name: "findings", expected: text(self.expected), actual: "no answer", holds: false)
        guard let open = self.open else { return outcome }
        let fired = self.expected.isEmpty ? self.fired.union(self.firedAtStart) : self.fired
        outcome.actual = text(fired.sorted()) + (open.isEmpty ? "" : "; still open: \(text(open.sorted()))")
        outcome.holds = open.isEmpty && (self.expected.isEmpty ? fired.isEmpty : fired.isSuperset(of: self.expected))
        return outcome
    }

    /// Why findings are false. Those of the start are not judged.
    package func objections(of judge: FindingJudge, after log: DisturbanceLog) -> [(time: Instant, text: String)] {
        self.versions.compactMap { entry in
            judge.objection(to: entry.seen, at: entry.time, after: log).map { (entry.time, $0) }
        }
    }

    private func isNewVersion(_ entry: Entry) -> Bool {
        !self.versions.contains {
            $0.id == entry.id && $0.seen.severity == entry.seen.severity && $0.seen.remedy == entry.seen.remedy
        }
    }
}
