import Core
import Metadata

/// The sessions of brokers. They are not replicated, so each new controller creates them again.
///
/// An unfenced broker counts as failed in three cases: it sends no heartbeat for the session timeout; its connection is
/// lost and it does not reconnect or send a heartbeat within a short time; or its port refuses connections, which
/// proves that the process has ended.
///
/// A stalled controller reads no heartbeat or withholds its response, and a broker sends one heartbeat at a time. So the
/// clock of the sessions stops `stallMax` after the controller was last responsive.
struct BrokerSessions: Sendable {
    private let sessionTimeout: Interval
    private let disconnectGrace: Interval
    private var startTime: Instant
    private var sessions: [NodeID: Session] = [:]
    /// When the clock of the sessions stops, unless the controller is responsive before.
    private var clockStop = Instant.distantFuture

    /// So much of each stall counts, so that a controller that is always slow still fences dead brokers.
    private static let stallMax = Interval.seconds(1)

    struct Session: Equatable, Sendable {
        var epoch: BrokerEpoch
        /// The time of the last heartbeat, plus the stalls since; nil before the first one of this epoch.
        var contactTime: Instant?
        /// The end of the delay after a lost connection; nil if there is none.
        var graceEnd: Instant?
        /// The metadata offset that the broker has applied.
        var metadataOffset: Offset = -1
        /// The offset of the registration record, which the broker must apply before it is unfenced.
        var registrationOffset: Offset
        /// An offset at or after the record that has last fenced the broker.
        var fenceOffset: Offset = -1
        /// When this controller took over, if the broker has been fenced since before. It may never have served.
        var inheritedAt: Instant?
        /// The end of the records that moved the leaders away. The other brokers must apply them before the broker may
        /// stop.
        var shutdownOffset: Offset?
    }

    /// - Parameter startTime: the assumed last contact of brokers that this controller has not heard from.
    init(sessionTimeout: Interval, disconnectGrace: Interval, startTime: Instant) {
        self.sessionTimeout = sessionTimeout
        self.disconnectGrace = disconnectGrace
        self.startTime = startTime
    }

    subscript(broker: NodeID) -> Session? { self.sessions[broker] }

    /// A registration was applied. A new epoch begins a new session.
    mutating func registered(_ broker: NodeID, epoch: BrokerEpoch, at offset: Offset) {
        if self.sessions[broker]?.epoch == epoch {
            self.sessions[broker]?.registrationOffset = offset
        } else {
            self.sessions[broker] = Session(epoch: epoch, registrationOffset: offset)
        }
    }

    /// Whether the broker has registered, and has not served since. It may have crashed again. A broker that was fenced before
    /// the takeover counts for a few seconds, and then while it sends heartbeats.
    func isStarting(_ broker: BrokerRegistration, now: Instant) -> Bool {
        guard broker.isFenced, let session = self.sessions[broker.id] else { return false }
        guard let takeover = session.inheritedAt else { return session.fenceOffset < session.registrationOffset }
        return now < takeover + ReplicaAnswers.patience
            || self.hasValidSession(broker.id, epoch: broker.epoch, now: now)
    }

    mutating func fenced(_ broker: NodeID, at offset: Offset, inheritedAt: Instant? = nil) {
        self.sessions[broker]?.fenceOffset = offset
        self.sessions[broker]?.inheritedAt = inheritedAt
    }

    mutating func unregistered(_ broker: NodeID) {
        self.sessions[broker] = nil
    }

    mutating func heartbeat(from broker: NodeID, metadataOffset: Offset, now: Instant) {
        self.sessions[broker]?.contactTime = now
        self.sessions[broker]?.graceEnd = nil
        self.sessions[broker]?.metadataOffset = metadataOffset
    }

    mutating func beganShutdown(of broker: NodeID, endOffset: Offset) {
        self.sessions[broker]?.shutdownOffset = endOffset
    }

    /// The connection was lost. A delay that is already running is not extended.
    mutating func connectionLost(to broker: NodeID, now: Instant) {
        guard self.disconnectGrace > .zero, let session = self.sessions[broker], session.graceEnd == nil else { return }
        self.sessions[broker]?.graceEnd = now + self.disconnectGrace
    }

    /// The port of the broker refuses connections.
    mutating func connectionRefused(by broker: NodeID, now: Instant) {
        if self.disconnectGrace > .zero { self.sessions[broker]?.graceEnd = now }
    }

    mutating func connectionRestored(to broker: NodeID) {
        self.sessions[broker]?.graceEnd = nil
    }

    /// The broker process has ended. A new process does not have to wait for the session timeout.
    mutating func ended(_ broker: NodeID) {
        self.sessions[broker]?.contactTime = nil
        self.sessions[broker]?.graceEnd = nil
    }

    /// The controller can respond to a heartbeat now. Extends the sessions by the time for which their clock has stopped.
    mutating func controllerResponded(now: Instant) {
        defer { self.clockStop = now + Self.stallMax }
        guard now > self.clockStop else { return }
        let stall = now - self.clockStop
        let graceEndMax = now + self.disconnectGrace
        self.startTime = min(self.startTime + stall, now)
        self.sessions = self.sessions.mapValues { session in
            var extended = session
            extended.contactTime = session.contactTime.map { min($0 + stall, now) }
            extended.graceEnd = session.graceEnd.map { min($0 + stall, graceEndMax) }
            return extended
        }
    }

    /// When the clock of the sessions reaches `deadline`: never, if the clock stops before.
    func dueTime(of deadline: Instant) -> Instant { deadline <= self.clockStop ? deadline : .distantFuture }

    /// When the broker counts as failed without further contact.
    func deadline(of broker: NodeID) -> Instant {
        guard let session = self.sessions[broker] else { return self.startTime + self.sessionTimeout }
        let timeout = (session.contactTime ?? self.startTime) + self.sessionTimeout
        return min(timeout, session.graceEnd ?? .distantFuture)
    }

    /// Why a broker counts as failed after its deadline.
    func verdict(on broker: NodeID, now: Instant) -> Verdict {
        let silence = now - (self.sessions[broker]?.contactTime ?? self.startTime)
        return silence >= self.sessionTimeout
            ? Verdict(broker, .sessionExpired, evidence: "no heartbeat for \(silence.milliseconds) ms")
            : Verdict(broker, .disconnected, evidence: "its connection to the controller is lost")
    }

    /// Whether a process with this epoch has sent a heartbeat and does not count as failed.
    func hasValidSession(_ broker: NodeID, epoch: BrokerEpoch, now: Instant) -> Bool {
        guard let session = self.sessions[broker], session.epoch == epoch, session.contactTime != nil else {
            return false
        }
        return now < self.dueTime(of: self.deadline(of: broker))
    }
}
