package import Core
import Synchronization
import System

/// Limits the number of log lines for events that clients can cause at any rate. The next line contains the
/// number of omitted ones.
package final class LineLimit: Sendable {
    /// The maximum number of lines logged in a period.
    private static let linesMax = 20

    private struct Window {
        var start = Instant(nanoseconds: 0)
        var written = 0
        var suppressed = 0
    }

    private let window = Mutex(Window())
    private let period: Interval

    package init(period: Interval = .seconds(1)) { self.period = period }

    /// The number of lines omitted since the last one; nil if this one must be omitted, too.
    package func admit(now: Instant) -> Int? {
        self.window.withLock { window in
            if now >= window.start + self.period {
                window.start = now
                window.written = 0
            }
            guard window.written < Self.linesMax else {
                window.suppressed += 1
                return nil
            }
            window.written += 1
            defer { window.suppressed = 0 }
            return window.suppressed
        }
    }

    /// Whether a new limit could take its place. A number of omitted lines waits an hour for a line to carry it.
    fileprivate func isIdle(now: Instant) -> Bool {
        self.window.withLock { now >= $0.start + ($0.suppressed == 0 ? self.period : .seconds(3600)) }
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
