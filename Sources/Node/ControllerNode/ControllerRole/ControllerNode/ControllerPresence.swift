package import Core
package import Metadata

/// Registers this controller process in the cluster metadata. Decisions only.
///
/// | From | To | Cause |
/// |---|---|---|
/// | unknown | asking | the committed metadata has another registration of this controller, or none |
/// | known | waiting | another process has replaced the registration |
/// | asking | accepted | the active controller accepted the registration |
/// | asking | waiting | the registration was rejected or timed out |
/// | accepted, waiting | asking | the timer fired, and the committed metadata is still different |
/// | any | known | the committed metadata contains the current registration |
/// | any | unknown | the cluster's `metadata.version` does not support controller registrations |
///
/// At most one request is in flight.
///
/// Source: KIP-919.
package struct ControllerPresence: Equatable, Sendable {
    package enum Phase: Equatable, Sendable {
        case unknown
        case asking
        case accepted
        case waiting
        case known
    }

    package enum Effect: Equatable, Sendable {
        case sendRegistration
        /// Call `timerFired` after this long.
        case setTimer(Interval)
        /// The registration is committed.
        case registered
        /// Another process has registered with the same node id.
        case replaced
    }

    /// The registration that the metadata should contain.
    package let registration: ControllerRegistration
    package private(set) var phase: Phase = .unknown
    private var retryInterval = Self.retryIntervalMin
    private var hasTimer = false

    /// The maximum time between the acceptance of a registration and its appearance in the committed metadata.
    private static let commitTimeout = Interval.seconds(2)
    private static let retryIntervalMin = Interval.milliseconds(100)
    private static let retryIntervalMax = Interval.seconds(10)

    package init(registration: ControllerRegistration) {
        self.registration = registration
    }

    /// Committed metadata was applied.
    ///
    /// - Parameters:
    ///   - found: the registration of this controller in the metadata.
    ///   - isSupported: false if its `metadata.version` does not support controller registrations.
    package mutating func metadataApplied(_ found: ControllerRegistration?, isSupported: Bool) -> [Effect] {
        guard isSupported else {
            self.phase = .unknown
            return []
        }
        guard found != self.registration else {
            defer { self.phase = .known }
            self.retryInterval = Self.retryIntervalMin
            return self.phase == .known ? [] : [.registered]
        }
        switch self.phase {
        case .unknown:
            self.phase = .asking
            return [.sendRegistration]
        case .known:
            // Without a pause, two processes with one id would fill the metadata log with their registrations.
            self.phase = .waiting
            return self.hasTimer ? [.replaced] : [.replaced, self.timer(Self.retryIntervalMax)]
        case .asking, .accepted, .waiting:
            return []
        }
    }

    /// - Parameter isAccepted: false if the request was rejected or failed.
    package mutating func answered(isAccepted: Bool) -> [Effect] {
        switch self.phase {
        case .asking where isAccepted:
            self.phase = .accepted
            return [self.timer(Self.commitTimeout)]
        case .asking:
            self.phase = .waiting
            let interval = self.retryInterval
            self.retryInterval = min(Self.retryIntervalMax, Interval(nanoseconds: interval.nanoseconds * 2))
            return [self.timer(interval)]
        case .unknown, .accepted, .waiting, .known:
            return []
        }
    }

    private mutating func timer(_ interval: Interval) -> Effect {
        self.hasTimer = true
        return .setTimer(interval)
    }

    package mutating func timerFired() -> [Effect] {
        self.hasTimer = false
        switch self.phase {
        case .accepted, .waiting:
            self.phase = .asking
            return [.sendRegistration]
        case .unknown, .asking, .known:
            return []
        }
    }
}
