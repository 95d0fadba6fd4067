package import ApusCore
import Synchronization
import Telemetry

/// Limits the number of log lines per second for events that clients can cause at any rate. The next line contains the
/// number of omitted ones.
package final class LineLimit: Sendable {
    /// The maximum number of lines logged per second.
    private static let linesMaxPerSecond = 20

    private struct Second {
        var start = Instant(nanoseconds: 0)
        var written = 0
        var suppressed = 0
    }

    private let second = Mutex(Second())

    package init() {}

    /// The number of lines omitted since the last one; nil if this one must be omitted, too.
    package func admit(now: Instant) -> Int? {
        self.second.withLock { second in
            if now >= second.start + .seconds(1) {
                second.start = now
                second.written = 0
            }
            guard second.written < Self.linesMaxPerSecond else {
                second.suppressed += 1
                return nil
            }
            second.written += 1
            defer { second.suppressed = 0 }
            return second.suppressed
        }
    }

    /// Whether a new limit could take its place. A number of omitted lines waits an hour for a line to carry it.
    fileprivate func isIdle(now: Instant) -> Bool {
        self.second.withLock { now >= $0.start + .seconds($0.suppressed == 0 ? 1 : 3600) }
    }
}

/// A `LineLimit` for each account, so that no account hides the lines of another.
package final class AccountLineLimits: Sendable {
    private struct State {
        /// The accounts beyond `accountsMax` share the limit of nil.
        var limits: [Account?: LineLimit] = [:]
        /// Idle limits are searched at most once a second.
        var nextSearch = Instant(nanoseconds: 0)
    }

    private let state = Mutex(State())

    private static let accountsMax = 1000

    package init() {}

    /// Like `LineLimit.admit`.
    package func admit(_ account: Account, now: Instant) -> Int? {
        self.state.withLock { state in
            if state.limits.count >= Self.accountsMax, now >= state.nextSearch {
                state.limits = state.limits.filter { !$0.value.isIdle(now: now) }
                state.nextSearch = now + .seconds(1)
            }
            let key = state.limits[account] != nil || state.limits.count < Self.accountsMax ? account : nil
            let limit = state.limits[key] ?? LineLimit()
            state.limits[key] = limit
            return limit.admit(now: now)
        }
    }
}

extension LogFields {
    /// Adds the number of omitted lines, if there are any.
    package mutating func add(omitted count: Int, as name: String) {
        if count > 0 { self.fields.append(Field(name: name, value: LogValue(count))) }
    }
}
