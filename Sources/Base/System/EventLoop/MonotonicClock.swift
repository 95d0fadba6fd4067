import CSystem
package import Core

/// The monotonic clock of the system.
package enum MonotonicClock {
    /// The current time. On an event loop, `EventLoop.now` is cheaper and precise enough for most purposes.
    package static func now() -> Instant {
        Instant(nanoseconds: apus_monotonic_nanoseconds())
    }
}
