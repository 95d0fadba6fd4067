package import ApusCore
package import Inspection

/// A broker's own finding that the cluster no longer inspects itself. A broken cluster cannot commit a finding, so this one
/// is kept in memory and sent by each broker.
///
/// Transitions: quiet -> calling (no committed inspection for three intervals) -> quiet (one is committed). Both notify the
/// default receivers. Brokers that saw the same last inspection use the same id.
package struct HelpCall: Sendable {
    private let broker: NodeID
    private let patience: Interval
    private var last: (seen: Instant, time: Timestamp)
    /// Nil while inspections are committed.
    package private(set) var finding: Finding?
    private var queues: [String: [Notification]] = [:]

    package static let check = "inspection"
    /// A failover of the inspector after a silent failure takes a session timeout, however short the interval is.
    private static let patienceMin = Interval.seconds(15)
    /// Calls and their ends that wait for one receiver.
    private static let queueMax = 10

    package init(broker: NodeID, interval: Interval, now: Instant, time: Timestamp) {
        self.broker = broker
        self.patience = max(Self.patienceMin, interval + interval + interval)
        self.last = (now, time)
    }

    /// The inspector has committed the inspection of `time`.
    package mutating func inspected(at time: Timestamp, now: Instant) {
        self.last = (now, time)
        guard var finding = self.finding.take() else { return }
        finding.resolvedAt = max(time, finding.since)
        self.enqueue(finding, at: time)
    }

    /// Calls for help if that is due.
    ///
    /// - Parameter reason: what this broker knows about the cause.
    /// - Returns: whether it has begun to call now.
    package mutating func look(receivers: [Receiver], reason: String, now: Instant, time: Timestamp) -> Bool {
        self.queues = self.queues.filter { name, _ in receivers.contains { $0.name == name } }
        guard self.finding == nil, now - self.last.seen >= self.patience else { return false }
        let seen = Observation(
            check: Self.check, subject: "cluster", severity: .critical, value: "the cluster cannot inspect itself",
            cause: "Broker \(self.broker) has seen no committed inspection for "
                + "\(Wording.duration(milliseconds: (now - self.last.seen).milliseconds)): \(reason).",
            remedy: "Start the nodes that are down, the controllers first, and check the network between them.")
        var finding = Finding(seen, since: self.last.time)
        (finding.announced, finding.announcements) = (.critical, 1)
        finding.receivers = receivers.filter(\.isDefault).map(\.name)
        self.finding = finding
        self.enqueue(finding, at: time)
        return true
    }

    package var mail: Mail {
        var mail = Mail()
        mail.next = self.queues.compactMapValues(\.first)
        if let finding = self.finding {
            for receiver in finding.receivers { mail.firing[receiver] = [finding] }
        }
        return mail
    }

    package mutating func delivered(_ notification: Notification) {
        self.queues[notification.receiver]?.removeAll { $0.id == notification.id }
    }

    private mutating func enqueue(_ finding: Finding, at time: Timestamp) {
        for receiver in finding.receivers {
            let earlier = (self.queues[receiver] ?? []).suffix(Self.queueMax - 1)
            self.queues[receiver] = earlier + [Notification(receiver: receiver, findings: [finding], createdAt: time)]
        }
    }
}
