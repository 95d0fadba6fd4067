package import Core
package import Metadata

/// A problem that has lasted long enough to be reported.
package struct Finding: Hashable, Sendable {
    /// What was last seen of it.
    package var observation: Observation
    package var since: Timestamp
    /// The first inspection that no longer saw it; nil while it is firing.
    package var resolvedAt: Timestamp?
    /// The highest severity that it has had.
    package var peak: Severity
    /// The severity that its receivers last heard of; nil if they have heard nothing.
    package var announced: Severity?
    /// The receivers that were told of it, and will be told of its end.
    package var receivers: [String] = []
    /// How often its receivers were told that it fires.
    package var announcements = 0

    package init(_ observation: Observation, since: Timestamp) {
        self.observation = observation
        self.since = since
        self.peak = observation.severity
    }

    package var key: FindingKey { self.observation.key }
    /// Whether it is from the rule of an account that is not an operator.
    package var isOfTenant: Bool { self.observation.tenant != nil && self.observation.rule != nil }

    package var severity: Severity { self.resolvedAt == nil ? self.observation.severity : self.peak }
    package var state: String { self.resolvedAt == nil ? "firing" : "resolved" }

    /// The same on every inspector, from the start of the problem to its end.
    package var id: String {
        let seen = self.observation
        return Wording.digest([seen.check, seen.rule ?? "", seen.subject, "\(self.since)"])
    }

    /// The id of the notification about the current state.
    package var eventID: String { self.id + (self.resolvedAt == nil ? "-firing-\(self.announcements)" : "-resolved") }

    package func duration(at now: Timestamp) -> Int64 { max(0, (self.resolvedAt ?? now) - self.since) }

    /// Firing before resolved, the cluster's before those of tenants, critical before warning, then the newest first.
    package static func isMoreUrgent(_ first: Finding, than second: Finding) -> Bool {
        if (first.resolvedAt == nil) != (second.resolvedAt == nil) { return first.resolvedAt == nil }
        if first.isOfTenant != second.isOfTenant { return second.isOfTenant }
        if first.resolvedAt == nil, first.severity != second.severity { return first.severity > second.severity }
        return first.since != second.since ? first.since > second.since : first.key < second.key
    }
}

/// What a user may see of findings and reports.
package struct Visibility {
    let isOperator: Bool
    let mayDescribe: (ResourceType, _ name: String) -> Bool

    package init(isOperator: Bool, mayDescribe: @escaping (ResourceType, _ name: String) -> Bool) {
        self.isOperator = isOperator
        self.mayDescribe = mayDescribe
    }
}

extension Finding {
    /// The finding without the topics that a user may not describe; nil if it is about such a group, or from a rule on
    /// such a topic. Operators see the findings of all checks, as their default receivers do.
    package func redacted(_ user: Visibility) -> Finding? {
        let seen = self.observation
        if let group = seen.group {
            guard (user.isOperator && seen.rule == nil) || user.mayDescribe(.group, group) else { return nil }
        } else if seen.rule != nil {
            guard seen.topics.allSatisfy({ user.mayDescribe(.topic, $0) }) else { return nil }
        }
        var shown = self
        shown.observation = seen.hidingTopics { user.mayDescribe(.topic, $0) }
        return shown
    }
}
