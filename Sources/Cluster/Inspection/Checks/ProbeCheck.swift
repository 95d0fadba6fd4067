package import Core

/// Judges the rounds of one prober.
package struct ProbeCheck: Sendable {
    private struct Streak {
        var count: Int
        var since: Timestamp
        var last: ProbeResult
    }

    /// By partition: the latest rounds, if they all failed or were slow.
    private var failing: [Int: Streak] = [:]
    private var slow: [Int: Streak] = [:]
    private var latest = Timestamp.none
    /// The first round of this process in which all probes completed.
    package private(set) var firstGoodRound: Timestamp?

    package static let name = "probe"
    private static let failuresMax = 3
    private static let slowMilliseconds: Int64 = 1000

    package init() {}

    /// Takes a round. One that ends after a later round is ignored.
    package mutating func take(_ round: ProbeRound) {
        guard round.time > self.latest else { return }
        self.latest = round.time
        func extended(_ streaks: [Int: Streak], if holds: (ProbeResult) -> Bool) -> [Int: Streak] {
            var next: [Int: Streak] = [:]
            for (index, result) in round.results.enumerated() where holds(result) {
                let before = streaks[index]
                next[index] = Streak(count: (before?.count ?? 0) + 1, since: before?.since ?? round.time, last: result)
            }
            return next
        }
        self.failing = extended(self.failing) { $0.failure != nil }
        self.slow = extended(self.slow) { $0.milliseconds > Self.slowMilliseconds }
        if self.failing.isEmpty, self.firstGoodRound == nil { self.firstGoodRound = round.time }
    }

    /// This broker no longer probes, or its clock was set back.
    package mutating func reset() { (self.failing, self.slow, self.latest) = ([:], [:], .none) }

    /// The subject of an observation is the broker that the failed or last step went to.
    package func observations(from prober: NodeID, zone: String?, pace: Pace) -> [Observation] {
        let origin = "broker \(prober)" + (zone.map { " in zone \($0)" } ?? "")
        func observation(_ streak: Streak, _ severity: Severity, _ value: String, _ cause: String) -> Observation {
            let subject = streak.last.broker == .none ? "cluster" : "broker \(streak.last.broker)"
            var seen = Observation(
                check: Self.name, subject: subject, severity: severity, value: value, cause: cause,
                remedy: "Check the log, the disks and the followers of \(subject), and the network from \(origin).",
                after: severity == .critical ? .zero : pace.minutes(5))
            seen.since = streak.since
            return seen
        }
        let failed = self.failing.sorted { $0.key < $1.key }.map(\.value).filter { $0.count >= Self.failuresMax }.map {
            observation(
                $0, .critical, "\(Wording.count($0.count, "probe")) in a row failed",
                "The \($0.last.step) step from \(origin) failed: \($0.last.failure ?? "").")
        }
        let slow = self.slow.sorted { $0.key < $1.key }.map(\.value).filter { $0.last.failure == nil }.map {
            observation(
                $0, .warning, "a probe takes \(Wording.duration(milliseconds: $0.last.milliseconds))",
                "Writing, reading and committing one record from \(origin) takes more than 1 s.")
        }
        return failed + slow
    }

    /// The observation for an advertised address that does not answer.
    package static func unreachable(
        _ address: String, listener: String, of broker: NodeID, from prober: NodeID, reason: String, pace: Pace
    ) -> Observation {
        Observation(
            check: Self.name, subject: "broker \(broker) listener \(listener)", severity: .warning,
            value: "\(address) does not answer", cause: "Broker \(prober) cannot connect to it: \(reason).",
            remedy: "Check advertised.listeners of broker \(broker), and the name, firewall or proxy for that address.",
            after: pace.minutes(2))
    }
}
