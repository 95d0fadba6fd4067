import Core
import Metadata

/// How a request changed the member's topic regular expression.
enum PatternChange: Equatable {
    case unchanged
    /// The regular expression is new and not yet resolved.
    case unresolved
    /// The regular expression is new but already resolved, or was removed.
    case resolved
}

extension ConsumerGroup {
    /// The minimum time between two resolutions of regular expressions.
    private static let resolutionIntervalMs: Int64 = 10_000
    /// The time after which a resolution without a result is requested again.
    private static let resolutionTimeout = Interval.seconds(30)

    /// Updates the member's regular expression, and requests the resolution of all regular expressions of the group if
    /// their topics may have changed.
    mutating func notePattern(
        _ update: inout MemberUpdate, _ subscriptions: SubscriptionCounts, _ topics: TopicCatalog, _ turn: inout Turn
    ) -> PatternChange {
        let (old, new) = (update.before.pattern, update.after.pattern)
        var change = PatternChange.unchanged
        if old != new {
            if !old.isEmpty, subscriptions.patterns[old] == nil { turn.records.append(self.patternRecord(old, nil)) }
            change = new.isEmpty || self.patterns[new] != nil ? .resolved : .unresolved
        }
        guard !subscriptions.patterns.isEmpty, self.resolutionDeadline <= turn.context.now else { return change }
        let time = turn.context.time.rawValue
        let age = self.patterns.isEmpty ? .max : time.subtractingClamped(self.lastResolution.timestamp.rawValue)
        guard age >= Self.resolutionIntervalMs || age < 0 else { return change }
        let isDue =
            change == .unresolved || subscriptions.patterns.keys.contains { self.patterns[$0] == nil }
            || self.lastResolution.version < topics.newTopicsOffset.rawValue
            || age >= turn.configuration.patternRefreshInterval.milliseconds
        if isDue {
            self.resolutionDeadline = turn.context.now + Self.resolutionTimeout
            update.unresolvedPatterns = subscriptions.patterns.keys.sorted()
        }
        return change
    }

    /// Takes the result of matching the regular expressions against the topics of the metadata at `version`.
    mutating func resolve(
        _ resolved: [ResolvedTopicPattern], version: Offset, _ topics: inout TopicCatalog, _ turn: inout Turn
    ) {
        self.resolutionDeadline = Instant(nanoseconds: .min)
        var names = Set(self.subscriptions.names.keys)
        var hasChanged = false
        for pattern in resolved where self.subscriptions.patterns[pattern.expression] != nil {
            let new = ResolvedPattern(
                topics: Set(pattern.topics), version: version.rawValue, timestamp: turn.context.time)
            // The first result is a change even without topics, because the subscription has not begun an epoch.
            if new.topics != self.patterns[pattern.expression]?.topics { hasChanged = true }
            names.formUnion(new.topics)
            turn.records.append(self.patternRecord(pattern.expression, new))
        }
        let resolvedNow = Set(resolved.map(\.expression))
        for pattern in self.subscriptions.patterns.keys where !resolvedNow.contains(pattern) {
            names.formUnion(self.patterns[pattern]?.topics ?? [])
        }
        let hash = topics.hash(of: names)
        if hasChanged || hash != self.metadataHash { _ = self.beginEpoch(.topicsChanged, hash: hash, &turn) }
    }
}
