import CSystem

/// The events to watch for. Errors and hang-ups are always reported.
package struct Interest: OptionSet, Hashable, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) {
        self.rawValue = rawValue
    }

    package static let readable = Interest(rawValue: apus_epoll_in)
    package static let writable = Interest(rawValue: apus_epoll_out)
    /// The peer closed the connection or its sending side. Reported even if nothing is read.
    package static let peerClosed = Interest(rawValue: apus_epoll_peer_closed)

    /// A fast initializer for connections. The generic set operations are not specialized across modules.
    package init(readable: Bool, writable: Bool, peerClosed: Bool) {
        self.rawValue =
            (readable ? apus_epoll_in : 0) | (writable ? apus_epoll_out : 0)
            | (peerClosed ? apus_epoll_peer_closed : 0)
    }
}

/// The events of a descriptor.
package struct Readiness: OptionSet, Hashable, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) {
        self.rawValue = rawValue
    }

    package static let readable = Readiness(rawValue: apus_epoll_in)
    package static let writable = Readiness(rawValue: apus_epoll_out)
    package static let peerClosed = Readiness(rawValue: apus_epoll_peer_closed)
    /// An error is pending, or both directions are closed.
    package static let broken = Readiness(rawValue: Self.brokenBits)

    private static let brokenBits = apus_epoll_error | apus_epoll_hang_up

    /// Reading will return data, the end of the stream or an error.
    package var letsRead: Bool { self.rawValue & (apus_epoll_in | apus_epoll_peer_closed | Self.brokenBits) != 0 }
    /// Writing will succeed or return the error.
    package var letsWrite: Bool { self.rawValue & (apus_epoll_out | Self.brokenBits) != 0 }
    /// The peer sends no more data, or the connection is broken.
    package var ends: Bool { self.rawValue & (apus_epoll_peer_closed | Self.brokenBits) != 0 }
}

/// Receives the events of a descriptor on the thread of its loop.
package protocol ReadinessHandler: AnyObject {
    /// Events are level-triggered: they are repeated until they are handled.
    func descriptorReady(_ readiness: Readiness)
}

/// Called once at the end of the iteration in which it was requested.
package protocol IterationEndHandler: AnyObject {
    func iterationEnded()
}

/// Identifies a registration of a loop. Never reused.
package struct Registration: Hashable, Sendable {
    let slot: UInt32
    let generation: UInt32

    init(slot: UInt32, generation: UInt32) {
        self.slot = slot
        self.generation = generation
    }

    init(token: UInt64) {
        self.init(slot: UInt32(truncatingIfNeeded: token), generation: UInt32(truncatingIfNeeded: token >> 32))
    }

    var token: UInt64 { UInt64(self.generation) << 32 | UInt64(self.slot) }
}
