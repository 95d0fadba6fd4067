import ApusCore
import EventLoop
import KafkaClient
import KafkaPrimitives
import Serving
import Synchronization

/// Asks a healed cluster for the findings of a run, and compares them with `expect.findings`.
final class FindingsWatch: Sendable {
    private struct State {
        var isAsking = false
        /// The checks that have fired, and the findings that are open; nil before the first answer.
        var answer: (fired: Set<String>, open: [String])?
    }

    private let expected: [String]
    private let cluster: ClusterClient
    private let state = Mutex(State())

    /// Inspections twice a second, so that the minutes of the checks fit into a scenario.
    static let settings = [("enable", "true"), ("interval.ms", "500"), ("probe.interval.ms", "500")].map {
        ClusterPlan.Setting(name: "apus.inspection.\($0)", value: $1)
    }
    /// These count events of the last ten minutes, so they outlast a run.
    private static let lasting = ["isr", "group"]

    init(expecting checks: [String], cluster: ClusterClient) {
        self.expected = checks
        self.cluster = cluster
    }

    /// Whether the last answer meets the expectation. Otherwise it asks again.
    var isSettled: Bool {
        if self.outcome.holds { return true }
        guard !self.state.withLock({ exchange(&$0.isAsking, with: true) }) else { return false }
        var request = CommandRequest()
        (request.path, request.query) = ("/apus/v1/findings", "state=all")
        self.cluster.loop.execute { [request] in
            self.cluster.ask(request, of: .anyBroker, deadline: self.cluster.loop.now + .seconds(10)) { result in
                if case .success(let response) = result { self.take(JSONValue(response.body.array)) }
                _ = self.cluster.loop.schedule(after: .milliseconds(250)) {
                    self.state.withLock { $0.isAsking = false }
                }
            }
        }
        return false
    }

    private func take(_ answer: JSONValue?) {
        guard answer?["inspected_at"]?.string != nil, let findings = answer?["data"]?.array else { return }
        let checks = findings.map { (name: $0["check"]?.string ?? "", isOpen: $0["state"]?.string == "firing") }
        let open = checks.filter { $0.isOpen && !Self.lasting.contains($0.name) }.map(\.name)
        self.state.withLock { $0.answer = (Set(checks.map(\.name)), open) }
    }

    var outcome: ExpectationOutcome {
        func text(_ checks: [String]) -> String { checks.isEmpty ? "none" : checks.joined(separator: ", ") }
        guard let (fired, open) = self.state.withLock({ $0.answer }) else {
            return ExpectationOutcome(
                name: "findings", expected: text(self.expected), actual: "no answer", holds: false)
        }
        return ExpectationOutcome(
            name: "findings", expected: text(self.expected),
            actual: text(fired.sorted()) + (open.isEmpty ? "" : "; still open: \(text(open))"),
            holds: open.isEmpty && (self.expected.isEmpty ? fired.isEmpty : fired.isSuperset(of: self.expected)))
    }
}
