package import Core
import Synchronization

/// Limits the time that the conditions of a read spend on one record. The size of a record does not tell that time: a
/// few bytes of Avro can hold a million values.
package final class ConditionTimer: Sendable {
    private struct State {
        var deadline: Instant?
        var hasExpired = false
    }

    private let state = Mutex(State())
    private let now: @Sendable () -> Instant

    /// A record may take as long as a whole page.
    private static let timeMax = TopicRead.scanTimeMax

    package init(now: @escaping @Sendable () -> Instant) { self.now = now }

    /// Whether the record has used up its time, which begins with the first call.
    package func check() -> Bool {
        let now = self.now()
        return self.state.withLock { state in
            let deadline = state.deadline ?? now + Self.timeMax
            state = State(deadline: deadline, hasExpired: now >= deadline)
            return state.hasExpired
        }
    }

    /// Prepares for the next record. Returns whether a check has found the time used up.
    package func reset() -> Bool { self.state.withLock { exchange(&$0, with: State()).hasExpired } }
}
