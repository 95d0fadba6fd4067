package import Core

/// Decides when a broker registers, requests to be unfenced, sends heartbeats, and shuts down.
///
/// | from | to | cause |
/// |---|---|---|
/// | unregistered | fenced | the controller accepted the registration |
/// | fenced | running | a heartbeat response says that the broker is unfenced |
/// | running | fenced | a heartbeat response says that the broker is fenced; it requests to be unfenced again |
/// | fenced, running | leaving | `shutdownRequested` |
/// | fenced, running, leaving | unregistered | the controller does not know the registration (STALE_BROKER_EPOCH) |
/// | any | ended | the controller completed the shutdown, the shutdown timed out, or the registration was rejected permanently |
///
/// At most one request is in flight. A request whose connection is lost counts as failed.
///
/// Source: Kafka 4.3's broker lifecycle; KIP-631, KIP-841.
package struct BrokerLifecycle: Equatable, Sendable {
    package struct Timing: Equatable, Sendable {
        /// `broker.heartbeat.interval.ms`.
        package var heartbeatInterval: Interval
        /// The interval between heartbeats while the broker waits to be unfenced, and between retries. It is short
        /// because a start or a failover depends on it.
        package var impatientInterval: Interval = .milliseconds(20)
        /// The maximum duration of a controlled shutdown. The broker then stops without the controller's permission.
        /// Zero disables the controlled shutdown.
        package var leaveTimeout: Interval
        /// How long a controlled shutdown waits for a controller. If there is none, for example because all nodes of
        /// the cluster are being stopped, leaders cannot be moved.
        package var controllerlessMax: Interval = .seconds(2)
    }

    package enum Phase: Equatable, Sendable {
        case unregistered
        case fenced(BrokerEpoch)
        case running(BrokerEpoch)
        /// `since` is the start of the controlled shutdown.
        case leaving(BrokerEpoch, since: Instant)
        case ended
    }

    package enum Effect: Equatable, Sendable {
        case sendRegistration
        case sendHeartbeat(epoch: BrokerEpoch, metadataOffset: Offset, wantFence: Bool, wantShutDown: Bool)
        /// Call `timerFired` at this time. The new timer replaces the previous one.
        case setTimer(Instant)
        case registered(BrokerEpoch)
        case unfenced
        case fenced
        /// Stop serving requests. If `clean` is false, the controller has not moved the leaders yet.
        case end(clean: Bool)
        case fail(ErrorCode)
    }

    package let timing: Timing
    package private(set) var phase: Phase = .unregistered
    /// The highest metadata offset that this broker has applied (inclusive); -1 initially.
    private var metadataOffset: Offset = .unknown
    /// Whether the logs are loaded and the broker can serve requests.
    private var isReady = false
    private var isConnected = false
    private var isAwaitingAnswer = false
    /// Whether there are changes that the heartbeat in flight does not contain.
    private var hasNews = false
    /// Since when there has been no controller during the controlled shutdown.
    private var controllerlessSince: Instant?

    package init(timing: Timing) {
        self.timing = timing
    }

    package var brokerEpoch: BrokerEpoch {
        switch self.phase {
        case .unregistered, .ended: .unknown
        case .fenced(let epoch), .running(let epoch), .leaving(let epoch, since: _): epoch
        }
    }

    // MARK: - Events

    package mutating func controllerConnected(now: Instant) -> [Effect] {
        self.isConnected = true
        self.isAwaitingAnswer = false
        self.controllerlessSince = nil
        return self.communicate(now: now)
    }

    package mutating func controllerLost(now: Instant) -> [Effect] {
        self.isConnected = false
        self.isAwaitingAnswer = false
        guard case .leaving = self.phase else { return [] }
        self.controllerlessSince = self.controllerlessSince ?? now
        return [.setTimer(now + self.timing.impatientInterval)]
    }

    package mutating func logsLoaded(now: Instant) -> [Effect] {
        self.isReady = true
        return self.communicate(now: now)
    }

    /// The broker has applied the metadata log up to `offset` (inclusive).
    package mutating func metadataApplied(_ offset: Offset, now: Instant) -> [Effect] {
        self.metadataOffset = max(self.metadataOffset, offset)
        switch self.phase {
        case .fenced: return self.communicate(now: now)
        case .unregistered, .running, .leaving, .ended: return []
        }
    }

    package mutating func timerFired(now: Instant) -> [Effect] {
        guard case .leaving(_, let since) = self.phase else { return self.communicate(now: now) }
        if now >= since + self.timing.leaveTimeout {
            self.phase = .ended
            return [.end(clean: false)]
        }
        if let lost = self.controllerlessSince, now >= lost + self.timing.controllerlessMax {
            self.phase = .ended
            return [.end(clean: true)]
        }
        return self.communicate(now: now) + [.setTimer(now + self.timing.impatientInterval)]
    }

    /// Log directories have failed. The next heartbeat reports them and is sent immediately.
    package mutating func directoriesFailed(now: Instant) -> [Effect] {
        switch self.phase {
        case .fenced, .running, .leaving:
            self.hasNews = self.isAwaitingAnswer
            return self.communicate(now: now)
        case .unregistered, .ended:
            return []
        }
    }

    package mutating func shutdownRequested(now: Instant) -> [Effect] {
        switch self.phase {
        case .unregistered:
            self.phase = .ended
            return [.end(clean: true)]
        case .fenced(let epoch), .running(let epoch):
            guard self.timing.leaveTimeout > .zero else {
                self.phase = .ended
                return [.end(clean: true)]
            }
            self.phase = .leaving(epoch, since: now)
            if !self.isConnected { self.controllerlessSince = now }
            return self.communicate(now: now) + [.setTimer(now + self.timing.impatientInterval)]
        case .leaving, .ended:
            return []
        }
    }

    package mutating func registrationAnswered(
        _ error: ErrorCode, epoch: BrokerEpoch, now: Instant
    ) -> [Effect] {
        self.isAwaitingAnswer = false
        guard case .unregistered = self.phase else { return [] }
        switch error {
        case .noError:
            self.phase = .fenced(epoch)
            return [.registered(epoch)] + self.communicate(now: now)
        case .inconsistentClusterID, .invalidRegistration, .unsupportedVersion, .clusterAuthorizationFailed:
            self.phase = .ended
            return [.fail(error)]
        default:
            // DUPLICATE_BROKER_REGISTRATION is temporary: the session of the previous process has not expired yet.
            return [.setTimer(now + self.timing.impatientInterval)]
        }
    }

    package mutating func heartbeatAnswered(
        _ error: ErrorCode, isFenced: Bool, shouldShutDown: Bool, now: Instant
    ) -> [Effect] {
        self.isAwaitingAnswer = false
        guard error == .noError else {
            if error == .staleBrokerEpoch || error == .brokerIDNotRegistered { return self.forgotten(now: now) }
            return [.setTimer(now + self.timing.impatientInterval)]
        }
        switch self.phase {
        case .unregistered, .ended:
            return []
        case .leaving:
            guard shouldShutDown else { return [.setTimer(now + self.timing.impatientInterval)] }
            self.phase = .ended
            return [.end(clean: true)]
        case .fenced(let epoch) where !isFenced:
            self.phase = .running(epoch)
            return [.unfenced, .setTimer(now + self.timing.heartbeatInterval)]
        case .running(let epoch) where isFenced:
            self.phase = .fenced(epoch)
            return [.fenced] + self.communicate(now: now)
        case .fenced:
            return [.setTimer(now + self.timing.impatientInterval)]
        case .running where self.hasNews:
            self.hasNews = false
            return self.communicate(now: now)
        case .running:
            return [.setTimer(now + self.timing.heartbeatInterval)]
        }
    }

    // MARK: - Decisions

    private mutating func forgotten(now: Instant) -> [Effect] {
        switch self.phase {
        case .leaving:
            self.phase = .ended
            return [.end(clean: true)]
        case .fenced, .running, .unregistered:
            self.phase = .unregistered
            return self.communicate(now: now)
        case .ended:
            return []
        }
    }

    /// Sends the request for the current state, unless another one is in flight or there is no controller.
    private mutating func communicate(now: Instant) -> [Effect] {
        guard self.isConnected, !self.isAwaitingAnswer else { return [] }
        switch self.phase {
        case .ended:
            return []
        case .unregistered:
            self.isAwaitingAnswer = true
            return [.sendRegistration]
        case .fenced(let epoch), .running(let epoch):
            return [self.heartbeat(epoch, wantShutDown: false)]
        case .leaving(let epoch, since: _):
            return [self.heartbeat(epoch, wantShutDown: true)]
        }
    }

    private mutating func heartbeat(_ epoch: BrokerEpoch, wantShutDown: Bool) -> Effect {
        self.isAwaitingAnswer = true
        return .sendHeartbeat(
            epoch: epoch, metadataOffset: self.metadataOffset, wantFence: !self.isReady, wantShutDown: wantShutDown)
    }
}
