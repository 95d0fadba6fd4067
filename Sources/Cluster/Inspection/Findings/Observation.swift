package import Core

package enum Severity: String, CaseIterable, Comparable, Sendable {
    case warning
    case critical

    package static func < (lhs: Severity, rhs: Severity) -> Bool { lhs == .warning && rhs == .critical }
}

/// What makes observations of different inspections the same problem.
package struct FindingKey: Hashable, Comparable, Sendable {
    package let check: String
    /// The name of an alert rule; empty for the cluster's own checks.
    package let rule: String
    package let subject: ExactText

    package init(check: String, rule: String? = nil, subject: String) {
        self.check = check
        self.rule = rule ?? ""
        self.subject = ExactText(Wording.clipped(subject, to: Observation.subjectBytesMax))
    }

    package static func < (lhs: FindingKey, rhs: FindingKey) -> Bool {
        (lhs.check, lhs.rule, lhs.subject) < (rhs.check, rhs.rule, rhs.subject)
    }
}

/// A problem that a check sees in one inspection. It becomes a finding when it has lasted for `after`.
package struct Observation: Hashable, Sendable {
    package var check: String
    /// What has the problem, such as `broker 2`.
    package var subject: String
    package var severity: Severity
    /// What is wrong, with the measured value.
    package var value: String
    package var cause: String
    package var remedy: String
    package var after: Interval
    /// When the problem began, if the check knows that. Otherwise it begins with its first observation.
    package var since: Timestamp?
    /// Other problems that this one causes, and that have no finding of their own.
    package var consequences: [String] = []
    package var rule: String?
    /// The principal that owns the rule, unless it is an operator. Such a finding says nothing about the cluster.
    /// Without a rule, the finding is the cluster's, and this account's receivers get it too.
    package var tenant: String?
    /// The broker that measures the value. While it is silent, the finding keeps its state.
    package var witness: NodeID?
    /// The group that the finding is about. Only those who may describe it see the finding.
    package var group: String?
    /// The topics that the texts name, so that they can be hidden from those who may not describe them.
    package var topics: [String] = []
    /// For a lack of space, identifies the volume among those of all machines.
    package var volume: String?
    /// Whether the problem stops replicas of the witness.
    package var stopsReplicas = false

    /// These limits keep the records of a finding below 20 kB, whatever names users choose.
    static let subjectBytesMax = 400
    private static let textBytesMax = 1200

    package init(
        check: String, subject: String, severity: Severity, value: String, cause: String, remedy: String,
        after: Interval = .zero
    ) {
        self.check = check
        self.subject = subject
        self.severity = severity
        self.value = value
        self.cause = cause
        self.remedy = remedy
        self.after = after
    }

    package var key: FindingKey { FindingKey(check: self.check, rule: self.rule, subject: self.subject) }

    /// The observation within the limits of a stored one.
    var clipped: Observation {
        var clipped = self
        clipped.subject = Wording.clipped(self.subject, to: Self.subjectBytesMax)
        clipped.group = self.group.map { Wording.clipped($0, to: Self.subjectBytesMax) }
        for text in [\Observation.value, \.cause, \.remedy] {
            clipped[keyPath: text] = Wording.clipped(self[keyPath: text], to: Self.textBytesMax)
        }
        return clipped
    }

    /// The observation without the names of topics for which `mayDescribe` is false.
    package func hidingTopics(unless mayDescribe: (String) -> Bool) -> Observation {
        let hidden = Set(self.topics.filter { !mayDescribe($0) })
        var shown = self
        shown.topics.removeAll(where: hidden.contains)
        shown.consequences = self.consequences.map { Wording.hiding(hidden, in: $0) }
        for text in [\Observation.subject, \.value, \.cause, \.remedy] {
            shown[keyPath: text] = Wording.hiding(hidden, in: self[keyPath: text])
        }
        return shown
    }
}

/// All that one inspection has seen, and what it could not see.
package struct CheckResults: Equatable, Sendable {
    package var observations: [Observation]
    /// Checks without data.
    package var unknownChecks: Set<String> = []
    /// Brokers that did not report.
    package var silentBrokers: Set<NodeID> = []
    /// Single subjects without data.
    package var unknownKeys: Set<FindingKey> = []
    /// Checks whose new problems stay pending, because the cluster is still recovering from an outage.
    package var heldChecks: Set<String> = []
    /// Whether the inspection is one between two intervals. It does not count as a clean one.
    package var isExtra = false

    package init(_ observations: [Observation] = []) { self.observations = observations }

    /// Whether the inspection cannot tell if an earlier observation still holds.
    package func isBlind(to earlier: Observation) -> Bool {
        self.unknownChecks.contains(earlier.check) || self.unknownKeys.contains(earlier.key)
            || earlier.witness.map(self.silentBrokers.contains) == true
    }

    package mutating func add(_ other: CheckResults) {
        self.observations += other.observations
        self.unknownChecks.formUnion(other.unknownChecks)
        self.silentBrokers.formUnion(other.silentBrokers)
        self.unknownKeys.formUnion(other.unknownKeys)
        self.heldChecks.formUnion(other.heldChecks)
    }
}
