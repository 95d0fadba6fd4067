package import Core

/// Decides from successive inspections when findings fire, change their severity and are resolved.
///
/// Transitions:
/// - absent -> pending: a check observes the problem.
/// - pending -> absent: an inspection with data does not observe it.
/// - pending -> firing: it has lasted for the time that the observation demands. The same raises a warning to critical.
/// - firing -> recovering: an inspection with data does not observe it. The next observation undoes that.
/// - recovering -> resolved: three regular inspections with data in a row do not observe it. The same lowers the severity.
///
/// An inspection without data changes nothing. The tracker is not stored: after a failover, pending problems and the count
/// of clean inspections start again.
package struct FindingTracker: Sendable {
    private struct Trace {
        /// Nil after an inspection that did not observe the problem.
        var seen: Observation?
        var since: Timestamp
        var criticalSince: Timestamp?
        /// Regular inspections in a row that saw less than the finding says.
        var milder = 0
        /// The first inspection that no longer saw the problem.
        var endedAt: Timestamp?
        /// Whether its check says when the problem began.
        var isBackdated = false
    }

    private var traces: [FindingKey: Trace] = [:]
    /// When backdated findings were resolved. If one returns, it begins later, because its beginning is part of its id.
    private var ends: [FindingKey: Timestamp] = [:]

    package static let cleanInspections = 3
    /// Pending problems go to other brokers with the state of the inspector.
    private static let pendingMax = 100

    /// Tenants choose the subjects of some findings. Beyond this number of ends, only half as many are kept.
    private static let endsMax = 2000

    package init() {}

    /// The finding with the latest texts, which are not stored.
    package func refreshed(_ finding: Finding) -> Finding {
        guard let seen = self.traces[finding.key]?.seen, seen.severity == finding.severity else { return finding }
        var refreshed = finding
        refreshed.observation = seen
        return refreshed
    }

    package func isRecovering(_ finding: Finding) -> Bool { self.traces[finding.key]?.endedAt != nil }

    /// The problems that have no finding yet, without those of groups and rules. The most urgent come first.
    package func pending(besides open: [FindingKey: Finding]) -> [Finding] {
        let pending = self.traces.compactMap { key, trace -> Finding? in
            guard let seen = trace.seen, open[key] == nil, seen.group == nil, seen.rule == nil else { return nil }
            return Finding(seen, since: trace.since)
        }
        return Array(pending.sorted(by: Finding.isMoreUrgent).prefix(Self.pendingMax))
    }

    /// Takes an inspection, and returns the findings that are new, have another severity or are resolved, by key.
    ///
    /// - Parameter open: the stored findings. A transition that was not stored is returned again by the next inspection.
    package mutating func take(_ results: CheckResults, open: [FindingKey: Finding], at now: Timestamp) -> [Finding] {
        let observed = Dictionary(results.observations.map { ($0.key, $0.clipped) }) {
            $1.severity > $0.severity ? $1 : $0
        }
        self.traces = self.traces.filter { key, trace in
            observed[key] != nil || open[key] != nil || trace.seen.map(results.isBlind) == true
        }
        if self.ends.count > Self.endsMax {
            let oldestFirst = self.ends.sorted { ($0.value, $0.key) < ($1.value, $1.key) }
            for (key, _) in oldestFirst.dropLast(Self.endsMax / 2) { self.ends[key] = nil }
        }
        var changed: [Finding] = []
        for (key, seen) in observed {
            if let finding = self.observe(seen, key, open[key], in: results, at: now) { changed.append(finding) }
        }
        for (key, finding) in open where observed[key] == nil && !results.isBlind(to: finding.observation) {
            var trace = self.traces[key] ?? Trace(since: finding.since)
            if trace.seen != nil { trace.milder = 0 }
            let endedAt = trace.endedAt ?? now
            trace.endedAt = endedAt
            trace.seen = nil
            trace.criticalSince = nil
            if !results.isExtra { trace.milder += 1 }
            self.traces[key] = trace
            guard trace.milder >= Self.cleanInspections else { continue }
            var resolved = finding
            resolved.resolvedAt = max(finding.since, endedAt)
            if trace.isBackdated { self.ends[key] = resolved.resolvedAt }
            changed.append(resolved)
        }
        return changed.sorted { $0.key < $1.key }
    }

    private mutating func observe(
        _ seen: Observation, _ key: FindingKey, _ open: Finding?, in results: CheckResults, at now: Timestamp
    ) -> Finding? {
        let earlier = self.traces[key].flatMap { $0.seen == nil ? nil : $0 }
        var trace = earlier ?? Trace(since: now)
        precondition(trace.endedAt == nil, "an observed problem counts as recovering")
        trace.seen = seen
        trace.isBackdated = seen.since != nil
        let began = seen.since.map { since in self.ends[key].map { max(since, $0 + 1) } ?? since } ?? now
        trace.since = min(trace.since, began)
        trace.criticalSince = seen.severity == .critical ? min(trace.criticalSince ?? now, began) : nil
        trace.milder = open.map { seen.severity < $0.severity } == true ? trace.milder + (results.isExtra ? 0 : 1) : 0
        self.traces[key] = trace
        // Inspections are not exactly one interval apart, which must not cost a whole interval.
        let hasLasted = now - (trace.criticalSince ?? trace.since) >= seen.after.milliseconds / 20 * 19
        let isDue = hasLasted && !results.heldChecks.contains(seen.check)
        guard var finding = open else { return isDue ? Finding(seen, since: trace.since) : nil }
        guard seen.severity > finding.severity ? isDue : trace.milder >= Self.cleanInspections else { return nil }
        finding.observation = seen
        finding.peak = max(finding.peak, seen.severity)
        return finding
    }
}
