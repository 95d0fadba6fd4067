package import Core
import Metadata

/// When a topic deletes its records.
package struct Retention: Hashable, Sendable {
    /// Nil for no limit.
    package var milliseconds: Int64?
    package var bytes: Int64?

    package init(milliseconds: Int64? = nil, bytes: Int64? = nil) {
        self.milliseconds = milliseconds
        self.bytes = bytes
    }
}

/// What the evaluation of rules needs to know besides the groups.
package protocol RuleContext {
    func mayRead(_ owner: AlertRule.Owner, group: String) -> Bool
    func mayDescribe(_ owner: AlertRule.Owner, topic: String) -> Bool
    func owners(ofGroup id: String) -> Set<Account>
    func retention(of topic: String) -> Retention
}

/// Evaluates the rules on groups. It remembers the offsets of the groups that rules watch, which a failover forgets.
package struct RuleCheck: Sendable {
    private struct Place: Hashable {
        var group: ExactText
        var partition: TopicPartition
    }

    private enum Verdict {
        case clear
        case unknown
        case met(Observation)
    }

    private let pace: Pace
    private var trails: [Place: OffsetTrail] = [:]

    /// The most groups for which one rule fires in an inspection, so that one prefix cannot crowd out other rules. The
    /// owners of the groups have equal shares. The findings of further groups keep their state.
    package static let groupsMax = 1000

    package init(pace: Pace) { self.pace = pace }

    package mutating func results(
        _ rules: [AlertRule], of view: GroupsView, _ context: some RuleContext, at now: Timestamp
    ) -> CheckResults {
        var results = CheckResults()
        var trails: [Place: OffsetTrail] = [:]
        for rule in rules where rule.measure != .silent {
            var met: [Observation] = []
            let matching = view.groups(withPrefix: rule.group).prefix {
                rule.isPrefix || $0.id.utf8.count == rule.group.utf8.count
            }
            for var group in matching where context.mayRead(rule.owner, group: group.id) {
                group.positions.removeAll {
                    rule.topic ?? $0.partition.topic != $0.partition.topic
                        || !context.mayDescribe(rule.owner, topic: $0.partition.topic)
                }
                let own = self.follow(&group, into: &trails, at: now)
                let verdict =
                    switch rule.measure {
                    case .records, .bytes, .seconds: Self.lag(rule, group, own, at: now)
                    case .stalled: self.stall(rule, group, own, at: now)
                    case .expiring: Self.expiry(rule, group, own, context, at: now)
                    case .silent: Verdict.clear
                    }
                switch verdict {
                case .clear where group.hasAllPositions: break
                case .met(let seen): met.append(seen)
                case .clear, .unknown:
                    results.unknownKeys.insert(
                        FindingKey(check: AlertRule.check, rule: rule.name, subject: "group \(group.id)"))
                }
            }
            let kept = met.fairlyLimited(to: Self.groupsMax, owner: { $0.group.map(context.owners(ofGroup:)) })
            results.observations += kept
            if kept.count < met.count {
                results.unknownKeys.formUnion(Set(met.map(\.key)).subtracting(kept.map(\.key)))
            }
        }
        // Without a coordinator, its groups are missing from the view.
        self.trails = view.isComplete ? trails : self.trails.merging(trails) { $1 }
        if !view.isComplete { results.unknownChecks = [AlertRule.check] }
        return results
    }

    /// - Parameter progress: of the group at `position`.
    private static func met(
        _ rule: AlertRule, _ group: GroupsView.Group, _ position: GroupsView.Position, progress: OffsetTrail.Progress,
        value: String, cause: String
    ) -> Observation {
        let ifLeft = " If the group no longer reads the topic, run apus groups delete-offsets."
        let (reason, remedy) =
            if group.members == 0 {
                ("The group has no members.", "Start its consumers.")
            } else if !group.isReady {
                ("The group has no tasks, because its topics are not ready.", "apus groups describe names the cause.")
            } else if group.leftTopics.contains(position.partition.topic) {
                ("No member subscribes to this topic.", "Start its consumers." + ifLeft)
            } else if let first = position.unread?.openTransaction, first - position.committed <= 1 {
                // The group may stand before the marker of the previous transaction.
                (
                    "An open transaction holds back consumers with read_committed.",
                    "Find it with apus transactions list."
                )
            } else if progress == .stuck, group.isQueue {
                (
                    "No member finishes the record at the start offset.",
                    "Check the consumers; apus groups describe shows the records in flight." + ifLeft
                )
            } else if progress == .stuck {
                (
                    "The member that has this partition does not commit, or no member has it.",
                    "Check or restart that member; apus groups describe names it." + ifLeft
                )
            } else {
                (
                    "The group has \(Wording.count(group.members, "member")).",
                    "Make the consumers faster, or add some." + (progress == .moving ? "" : ifLeft)
                )
            }
        var seen = Observation(
            check: AlertRule.check, subject: "group \(group.id)", severity: rule.severity, value: value,
            cause: "\(cause) \(reason)", remedy: remedy, after: rule.duration)
        (seen.rule, seen.group, seen.topics) = (rule.name, group.id, [position.partition.topic])
        return seen
    }

    private static func lag(_ rule: AlertRule, _ group: GroupsView.Group, _ trails: [OffsetTrail], at now: Timestamp)
        -> Verdict
    {
        let isTime = rule.measure == .seconds
        let threshold = isTime ? Interval.seconds(rule.threshold ?? 0).milliseconds : rule.threshold ?? 0
        let measure: KeyPath<PartitionLag, Int64?> =
            isTime ? \.milliseconds : rule.measure == .bytes ? \.bytes : \.records
        let parts = zip(group.positions, trails).map { position, trail -> PartitionLag in
            guard let unread = position.unread else { return .unknown }
            let age = isTime ? trail.age(unread, limit: threshold, at: now) : nil
            return PartitionLag(records: unread.records, bytes: unread.bytes, milliseconds: age)
        }
        let lags = parts.map { $0[keyPath: measure] }
        // The partitions whose lag is known may exceed the threshold by themselves.
        let total = PartitionLag(total: parts.filter { $0[keyPath: measure] != nil })[keyPath: measure] ?? 0
        guard total > threshold, let worst = lags.indices.max(by: { lags[$0] ?? 0 < lags[$1] ?? 0 }) else {
            return lags.contains(nil) ? .unknown : .clear
        }
        func text(_ lag: Int64) -> String {
            isTime
                ? Wording.duration(milliseconds: lag)
                : rule.measure == .bytes ? Wording.bytes(lag) : Wording.count(lag, "record")
        }
        let position = group.positions[worst]
        return .met(
            Self.met(
                rule, group, position, progress: trails[worst].progress(at: now),
                value: "its lag is \(text(total)), above \(text(threshold))",
                cause: "The largest lag is \(text(lags[worst] ?? 0)) in \(Wording.partition(position.partition))."))
    }

    /// The trails of a group's positions, in their order.
    private func follow(_ group: inout GroupsView.Group, into trails: inout [Place: OffsetTrail], at now: Timestamp)
        -> [OffsetTrail]
    {
        group.positions.indices.map { index in
            let place = Place(group: ExactText(group.id), partition: group.positions[index].partition)
            var trail = self.trails[place] ?? OffsetTrail(committed: group.positions[index].committed)
            trail.follow(&group.positions[index], at: now)
            trails[place] = trail
            return trail
        }
    }

    private func stall(_ rule: AlertRule, _ group: GroupsView.Group, _ trails: [OffsetTrail], at now: Timestamp)
        -> Verdict
    {
        let limit = (rule.threshold.map(Interval.seconds) ?? self.pace.minutes(5)).milliseconds
        let stalled = zip(group.positions, trails).compactMap { position, trail in
            trail.stuckSince.flatMap {
                position.unread != nil && now - $0 >= limit / 20 * 19
                    ? (position: position, since: $0, isLonger: trail.wasFoundStuck) : nil
            }
        }
        // A topic that the group has left must not hide a stuck member.
        let read = stalled.filter { !group.leftTopics.contains($0.position.partition.topic) }
        guard let (position, since, isLonger) = (read.isEmpty ? stalled : read).min(by: { $0.since < $1.since }) else {
            return trails.contains(where: \.wasFoundStuck) || group.positions.contains { $0.unread == nil }
                ? .unknown : .clear
        }
        return .met(
            Self.met(
                rule, group, position, progress: .stuck,
                value:
                    "no progress for \(isLonger ? "at least " : "")\(Wording.duration(milliseconds: now - since)) in \(Wording.count(stalled.count, "partition"))",
                cause: "It stands at offset \(position.committed) of \(Wording.partition(position.partition)), with "
                    + "\(Wording.count(position.unread?.records ?? 0, "unread record"))."))
    }

    private static func expiry(
        _ rule: AlertRule, _ group: GroupsView.Group, _ trails: [OffsetTrail], _ context: some RuleContext,
        at now: Timestamp
    ) -> Verdict {
        let horizon = Interval.seconds(rule.threshold ?? 3600).milliseconds
        var soonest: (position: GroupsView.Position, progress: OffsetTrail.Progress, left: Int64)?
        for (position, trail) in zip(group.positions, trails) {
            guard let unread = position.unread else { continue }
            let lost = trail.lostCount(unread)
            if lost > 0 {
                var seen = Self.met(
                    rule, group, position, progress: trail.progress(at: now),
                    value: "\(Wording.count(lost, "record")) \(lost == 1 ? "was" : "were") deleted unread",
                    cause:
                        "\(Wording.partition(position.partition)) begins at offset \(unread.logStart), and the group stands at \(position.committed)."
                )
                seen.severity = .critical
                return .met(seen)
            }
            let left = Self.timeLeft(
                unread, growth: trail.growth, context.retention(of: position.partition.topic), at: now)
            if let left, left <= soonest?.left ?? horizon { soonest = (position, trail.progress(at: now), left) }
        }
        guard let (position, progress, left) = soonest else {
            return group.positions.contains { $0.unread == nil } ? .unknown : .clear
        }
        var seen = Self.met(
            rule, group, position, progress: progress,
            value: left > 0
                ? "unread records expire in \(Wording.duration(milliseconds: left))"
                : "unread records can be deleted at any moment",
            cause:
                "The retention of \(Wording.partition(position.partition)) is about to reach offset \(position.committed)."
        )
        seen.remedy += " Raise retention.ms or retention.bytes of the topic to gain time."
        return .met(seen)
    }

    /// Until retention reaches the first unread record. Nil while the group has used less than half of the retention, so
    /// that a group which keeps up with a short-lived topic raises no alert.
    private static func timeLeft(_ unread: GroupsView.Unread, growth: Double, _ retention: Retention, at now: Timestamp)
        -> Int64?
    {
        guard unread.records > 0 else { return nil }
        var times: [Int64] = []
        if let limit = retention.milliseconds, let first = unread.retainedFrom ?? unread.firstAt,
            now - first > limit / 2
        {
            times.append(max(0, limit - (now - first)))
        }
        if let limit = retention.bytes, let bytes = unread.bytes, bytes > limit / 2 {
            let counted = min(bytes, max(0, unread.bytesAfterSegment ?? bytes))
            if counted >= limit {
                times.append(0)
            } else if growth > 0, let left = Int64(exactly: (Double(limit - counted) / growth).rounded()) {
                times.append(left)
            }
        }
        return times.min()
    }
}
