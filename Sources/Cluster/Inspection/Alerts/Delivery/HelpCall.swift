package import Core

/// A broker's own finding that the cluster no longer inspects itself. A broken cluster cannot commit a finding, so each
/// broker keeps and sends this one.
///
/// Transitions: quiet -> calling (no committed inspection for three intervals) -> quiet (one is committed). Both notify the
/// default receivers.
///
/// The id derives from the time of the last inspection. Brokers compare that time before they call, and keep it across
/// restarts, so all calls of one outage have the same id unless their brokers are cut off from each other.
package struct HelpCall: Sendable {
    /// What a broker knows about the missing inspections.
    package struct Cause: Hashable, Sendable {
        package var reason: String
        package var remedy = "Start the nodes that are down, the controllers first, and check the network between them."

        package init(reason: String) { self.reason = reason }

        /// - Parameter missing: the replicas of `__apus_management` that are not in sync.
        package init(inspector: NodeID, missing: [NodeID]) {
            self.reason = "the inspector on broker \(inspector) is down or cannot commit"
            guard !missing.isEmpty else { return }
            self.reason += ", and __apus_management is not in sync on \(Wording.list(missing.map { "broker \($0)" }))"
        }

        /// The leader of `__apus_management` is a broker of Apache Kafka, or one without inspection.
        package init(leaderWithoutInspection broker: NodeID) {
            self.reason = "broker \(broker) leads __apus_management, but runs Apache Kafka or has inspection off"
            self.remedy =
                "Run Apus with apus.inspection.enable=true there, or move the topic to brokers that do: "
                + "apus reassign execute --topic __apus_management --broker-list IDS, "
                + "with --replication-factor if they are fewer than its replicas. Restore that factor afterwards."
        }
    }

    /// What a broker keeps across restarts.
    package struct Memory: Hashable, Sendable {
        /// The last committed inspection that the broker knows of.
        package internal(set) var inspectedAt: Timestamp?
        var finding: Finding?
        var calledAt = Timestamp.none
        /// The notifications that receivers have not accepted yet, the oldest first.
        var unsent: [Notification] = []

        package init() {}
    }

    private let broker: NodeID
    private let patience: Interval
    /// The patience until the broker serves; nil afterwards.
    private var startPatience: Interval?
    private var quietSince: Instant
    private var runningAt: Instant
    /// Stands in for the last inspection if there has never been one.
    package private(set) var waitingSince: Timestamp
    package private(set) var memory: Memory

    package static let check = "inspection"
    /// A failover of the inspector after a silent failure takes a session timeout, however short the interval is.
    private static let patienceMin = Interval.seconds(15)
    /// Calls and their ends that wait for one receiver.
    private static let queueMax = 10

    /// - Parameter registrationTimeout: the time after which a broker without a controller ends; nil if it serves already.
    package init(
        broker: NodeID, interval: Interval, registrationTimeout: Interval? = nil, memory: Memory = Memory(),
        now: Instant, time: Timestamp
    ) {
        let patience = Self.patience(interval: interval)
        self.broker = broker
        self.patience = patience
        self.startPatience = registrationTimeout.map { min(patience, Interval(nanoseconds: $0.nanoseconds / 2)) }
        self.quietSince = now
        self.runningAt = now
        self.waitingSince = time
        self.memory = memory
    }

    /// How long a broker that serves waits for an inspection.
    static func patience(interval: Interval) -> Interval { max(Self.patienceMin, interval + interval + interval) }

    /// Nil while inspections are committed.
    package var finding: Finding? { self.memory.finding }

    /// Whether it is time to ask the other brokers what they know.
    package func isInDoubt(now: Instant) -> Bool {
        self.finding != nil
            || (now - self.quietSince).nanoseconds >= (self.startPatience ?? self.patience).nanoseconds / 2
    }

    /// No inspection can be expected yet, because the broker loads its logs or the cluster is new.
    package mutating func wait(now: Instant, time: Timestamp) { (self.quietSince, self.waitingSince) = (now, time) }

    /// The process runs; called once in each `period`. While it was paused it could hear of no inspection, so that time does
    /// not count.
    package mutating func running(period: Interval, now: Instant) {
        let gap = now - exchange(&self.runningAt, with: now)
        if gap > period + .seconds(2) { self.quietSince = min(now, self.quietSince + gap) }
    }

    /// The broker serves. The time that it took to start is not one without inspections.
    package mutating func started(now: Instant, time: Timestamp) {
        self.startPatience = nil
        self.wait(now: now, time: time)
    }

    /// The inspector has committed the inspection of `time`.
    package mutating func inspected(at time: Timestamp, now: Instant) {
        (self.quietSince, self.memory.inspectedAt) = (now, time)
        guard var finding = self.memory.finding.take() else { return }
        finding.resolvedAt = max(time, finding.since)
        self.enqueue(finding, at: time)
    }

    /// Another broker has answered. It serves, and so calls for help itself; a broker that starts leaves that to it.
    package mutating func heard(_ health: BrokerHealth, now: Instant) {
        if self.startPatience != nil { self.quietSince = now }
        self.waitingSince = min(self.waitingSince, health.waitingSince ?? self.waitingSince)
        let known = self.finding == nil ? self.memory.inspectedAt ?? .none : self.memory.calledAt
        if let time = health.inspectedAt, time > known { self.inspected(at: time, now: now) }
    }

    /// Calls for help if that is due.
    ///
    /// - Returns: whether it has begun to call now.
    package mutating func look(receivers: [Receiver], cause: Cause, now: Instant, time: Timestamp) -> Bool {
        self.memory.unsent.removeAll { unsent in !receivers.contains { $0.name == unsent.receiver } }
        guard self.finding == nil, now - self.quietSince >= self.startPatience ?? self.patience else { return false }
        let seen = Observation(
            check: Self.check, subject: "cluster", severity: .critical, value: "the cluster cannot inspect itself",
            cause: "Broker \(self.broker) has seen no committed inspection for "
                + "\(Wording.duration(milliseconds: (now - self.quietSince).milliseconds)): \(cause.reason).",
            remedy: cause.remedy)
        var finding = Finding(seen, since: self.memory.inspectedAt ?? self.waitingSince)
        (finding.announced, finding.announcements) = (.critical, 1)
        finding.receivers = receivers.filter(\.isDefault).map(\.name)
        (self.memory.finding, self.memory.calledAt) = (finding, max(time, finding.since))
        self.enqueue(finding, at: time)
        return true
    }

    package var pending: PendingNotifications {
        var pending = PendingNotifications()
        pending.next = Dictionary(self.memory.unsent.map { ($0.receiver, $0) }) { first, _ in first }
        if let finding = self.finding {
            for receiver in finding.receivers { pending.firing[receiver] = [finding] }
        }
        return pending
    }

    package mutating func delivered(_ notification: Notification) {
        self.memory.unsent.removeAll { $0.storedID == notification.storedID }
    }

    private mutating func enqueue(_ finding: Finding, at time: Timestamp) {
        for receiver in finding.receivers {
            let waiting = self.memory.unsent.indices.filter { self.memory.unsent[$0].receiver == receiver }
            if waiting.count >= Self.queueMax { self.memory.unsent.remove(at: waiting[0]) }
            self.memory.unsent.append(Notification(receiver: receiver, findings: [finding], createdAt: time))
        }
    }
}
