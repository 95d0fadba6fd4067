package import Core

/// A service that gets notifications, without its URL and secret.
package struct Receiver: Hashable, Sendable {
    package enum Format: String, CaseIterable, Sendable {
        case webhook
        case alertmanager
        case slack
        case dingtalk

        /// The least time between two messages. Slack takes one a second, DingTalk 20 a minute.
        var gap: Interval { self == .slack ? .seconds(1) : self == .dingtalk ? .milliseconds(3100) : .zero }
    }

    package var name: String
    package var format: Format
    /// Whether it gets the findings of the cluster's own checks.
    package var isDefault: Bool

    package init(name: String, format: Format, isDefault: Bool) {
        self.name = name
        self.format = format
        self.isDefault = isDefault
    }
}

/// One message to one receiver: the findings that have changed together.
package struct Notification: Hashable, Sendable {
    package var receiver: String
    package var findings: [Finding]
    package var createdAt: Timestamp
    /// The ids of the findings that the receiver knows with another severity.
    package var regraded: [String] = []

    package init(receiver: String, findings: [Finding], createdAt: Timestamp) {
        self.receiver = receiver
        self.findings = findings
        self.createdAt = createdAt
    }

    /// The same in each attempt, on every inspector.
    package var id: String { "msg_" + Wording.digest(self.findings.map(\.eventID)) }

    /// Unique among the notifications of all receivers.
    package var storedID: String { "\(self.receiver)/\(self.id)" }
}

/// What waits to be sent.
package struct PendingNotifications: Equatable, Sendable {
    /// The oldest notification of each receiver.
    package var next: [String: Notification] = [:]
    /// The notifications that follow it, for the case that the receiver refuses it.
    package var later: [String: [Notification]] = [:]
    /// The findings that each receiver knows as firing. Alertmanager forgets those that are not repeated.
    package var firing: [String: [Finding]] = [:]

    package init() {}
}
