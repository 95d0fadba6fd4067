package import Core

/// Evaluates the rules with the measure `silent`. It compares end offsets, because producers set the timestamps.
///
/// A failover forgets the offsets. Findings then keep their state until a record comes or the time has passed again.
package struct SilentTopicCheck: Sendable {
    private struct Trail {
        /// The sum of the topic's end offsets.
        var end: Int64
        var since: Timestamp
        /// False if the topic may have been silent before `since` too.
        var hasMoved = false
    }

    private let pace: Pace
    private var trails: [String: Trail] = [:]

    package init(pace: Pace) { self.pace = pace }

    package mutating func results(
        _ rules: [AlertRule], of view: GroupsView, _ context: some RuleContext, at now: Timestamp
    ) -> CheckResults {
        var results = CheckResults()
        let earlier = exchange(&self.trails, with: [:])
        for rule in rules where rule.measure == .silent {
            guard let topic = rule.topic, context.mayDescribe(rule.owner, topic: topic) else { continue }
            let subject = "topic \(Wording.topic(topic))"
            let key = FindingKey(check: AlertRule.check, rule: rule.name, subject: subject)
            guard let end = view.endOffsets(of: topic) else {
                self.trails[topic] = earlier[topic]
                results.unknownKeys.insert(key)
                continue
            }
            var trail = earlier[topic] ?? Trail(end: end, since: now)
            // A deleted topic ends at 0, which is not a sign of a producer.
            if end != trail.end, end != 0 { trail = Trail(end: end, since: now, hasMoved: true) }
            trail.end = end
            self.trails[topic] = trail
            let time: Int64 = now - trail.since
            let limit = (rule.threshold.map(Interval.seconds) ?? self.pace.minutes(5)).milliseconds
            guard time >= limit / 20 * 19 else {
                if !trail.hasMoved { results.unknownKeys.insert(key) }
                continue
            }
            var seen = Observation(
                check: AlertRule.check, subject: subject, severity: rule.severity,
                value: "no new record for at least \(Wording.duration(milliseconds: time))",
                cause: end == 0 ? "It has never had a record, or does not exist." : "No producer writes to it.",
                remedy: "Check its producers. apus connectors list shows the state of a source connector.",
                after: rule.duration)
            seen.rule = rule.name
            seen.topics = [topic]
            results.observations.append(seen)
        }
        return results
    }
}
