package import Core

/// A condition on the progress of groups, or on one topic. Each group or topic that meets it has a finding.
package struct AlertRule: Hashable, Sendable {
    package enum Measure: String, CaseIterable, Sendable {
        /// The unread records, summed over the partitions.
        case records
        case bytes
        /// The age of the oldest unread record.
        case seconds
        /// A partition has unread records, and the group has not moved for `threshold` seconds.
        case stalled
        /// Retention will delete unread records within `threshold` seconds, or has deleted them.
        case expiring
        /// The topic has got no record for `threshold` seconds. Such a rule has an empty `group`.
        case silent
    }

    /// Who has made a rule or a silence. Their rights limit what it does.
    package struct Owner: Hashable, Sendable {
        package var principal: String
        /// The address from which they made it, for ACLs that name hosts.
        package var host: [UInt8]
        /// For a rule: their groups when they made it. No later token is available.
        package var groups: [String] = []

        package init(principal: String, host: [UInt8]) {
            self.principal = principal
            self.host = host
        }

        var account: Account { Account(of: self.principal) }

        /// Whether this is `other` or one of its sub-accounts.
        package func belongs(to other: Owner) -> Bool {
            "\(self.principal).".utf8.starts(with: "\(other.principal).".utf8)
        }
    }

    package var name: String
    package var owner: Owner
    package var group: String
    /// Whether `group` is the beginning of the ids.
    package var isPrefix = false
    package var topic: String?
    package var measure: Measure
    /// Required for lags. Without it, `stalled` and `silent` mean 5 minutes, and `expiring` one hour.
    package var threshold: Int64?
    /// How long the condition must hold.
    package var duration = Interval.zero
    package var severity = Severity.warning
    package var receivers: [String] = []
    /// Whether the default receivers are notified. Only for rules of operators that name no receiver.
    package var usesDefaultReceivers = false

    /// The name of the check of all rules' findings.
    package static let check = "lag"
    /// Each change of a finding is queued for every receiver of its rule.
    package static let receiversMax = 8
    package static let durationMax = Interval.seconds(7 * 86_400)

    package init(name: String, owner: Owner, group: String, measure: Measure, threshold: Int64? = nil) {
        self.name = name
        self.owner = owner
        self.group = group
        self.measure = measure
        self.threshold = threshold
    }

    package func check() throws(InspectorError) {
        try Self.check(name: self.name)
        let field = self.isPrefix ? "group_prefix" : "group"
        let hasGroups = self.isPrefix || !self.group.isEmpty
        if self.measure == .silent {
            guard !hasGroups else { throw .invalid(field, "cannot be combined with the measure silent") }
            guard self.topic != nil else { throw .invalid("topic", "is required for the measure silent") }
        } else if !hasGroups || self.group.utf8.count > 1000 {
            throw .invalid(field, "must have 1 to 1000 bytes")
        }
        switch (self.measure, self.threshold) {
        case (.records, nil), (.bytes, nil), (.seconds, nil):
            throw .invalid("threshold", "is required for the measure \(self.measure.rawValue)")
        case (.records, let limit?), (.bytes, let limit?):
            guard limit >= 0 else { throw .invalid("threshold", "must not be negative") }
        case (.seconds, let limit?), (.stalled, let limit?), (.expiring, let limit?), (.silent, let limit?):
            guard (1...366 * 86_400).contains(limit) else {
                throw .invalid("threshold", "must be from 1 second to a year")
            }
        case (.stalled, nil), (.expiring, nil), (.silent, nil): break
        }
        guard (Interval.zero...Self.durationMax).contains(self.duration) else {
            throw .invalid("for_seconds", "must be from 0 to a week")
        }
        guard self.receivers.count <= Self.receiversMax, Set(self.receivers).count == self.receivers.count else {
            throw .invalid("receivers", "must be at most \(Self.receiversMax) different names")
        }
    }

    /// Refuses what cannot be the name of a rule or a receiver.
    package static func check(name: String) throws(InspectorError) {
        let isPlain = name.unicodeScalars.allSatisfy {
            ("a"..."z").contains($0) || ("A"..."Z").contains($0) || ("0"..."9").contains($0) || $0 == "." || $0 == "_"
                || $0 == "-"
        }
        guard isPlain, (1...100).contains(name.utf8.count) else {
            throw .invalid("name", "must have 1 to 100 characters of a-z, A-Z, 0-9, '.', '_' and '-'")
        }
    }
}

/// Holds back the notifications of some findings until it ends. The findings themselves remain.
package struct Silence: Hashable, Sendable {
    package var id: String
    package var owner: AlertRule.Owner
    /// The check, or `AlertRule.check` with the name of a rule.
    package var check: String
    package var rule: String?
    /// Nil for all subjects.
    package var subject: String?
    package var comment = ""
    package var endsAt: Timestamp

    /// A forgotten silence must not mute its alerts for good.
    package static let durationMax = Interval.seconds(31 * 86_400)

    package init(
        id: String, owner: AlertRule.Owner, check: String, rule: String? = nil, subject: String? = nil,
        endsAt: Timestamp
    ) {
        self.id = id
        self.owner = owner
        self.check = check
        self.rule = rule
        self.subject = subject
        self.endsAt = endsAt
    }

    package func covers(_ seen: Observation, at now: Timestamp) -> Bool {
        now < self.endsAt && self.check == seen.check && (self.rule == nil || self.rule == seen.rule)
            && self.subject.map { ExactText($0) == ExactText(seen.subject) } ?? true
    }
}
