package import Core

/// The clocks of a node: those of the system, or those of a virtual host in a simulation.
///
/// Reading it costs one branch more than reading the system clock.
package struct NodeClock: Sendable {
    /// The host, if the node runs in virtual time.
    package let host: (any VirtualHost)?

    /// The system's clocks.
    package static let system = NodeClock(host: nil)

    private init(host: (any VirtualHost)?) {
        self.host = host
    }

    /// The clocks of `host`.
    package init(_ host: any VirtualHost) {
        self.init(host: host)
    }

    /// The current time of the monotonic clock.
    package var monotonic: Instant {
        if let host = self.host { host.now } else { MonotonicClock.now() }
    }

    /// The wall-clock time, for timestamps that are stored or sent to clients. It may jump, so never use it for
    /// timeouts.
    package var wall: Timestamp {
        if let host = self.host { host.wallClock } else { WallClock.now() }
    }
}
