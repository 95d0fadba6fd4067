import Core
import Synchronization

/// Remembers until when brokers have throttled each user. Thread-safe.
///
/// A throttle delays the response to a write. A client that hangs up instead would escape it, so its next write waits too.
package final class WritePauses: Sendable {
    /// Those that have passed are removed when another user is throttled.
    private let ends = Mutex<[ExactText: Instant]>([:])

    package init() {}

    func begin(_ pause: Interval, for user: String, now: Instant) {
        self.ends.withLock { ends in
            let earlier = ends[ExactText(user)]
            if earlier == nil { ends = ends.filter { $0.value > now } }
            ends[ExactText(user)] = max(earlier ?? now, now + pause)
        }
    }

    /// Nil if the user may write.
    func rest(for user: String, now: Instant) -> Interval? {
        self.ends.withLock { $0[ExactText(user)] }.flatMap { $0 > now ? $0 - now : nil }
    }
}
