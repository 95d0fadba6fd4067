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
}

/// A `LineLimit` for each account, so that no account hides the lines of another.
package final class AccountLineLimits: Sendable {
    /// The accounts beyond `accountsMax` share the limit of nil.
    private let limits = Mutex<[Account?: LineLimit]>([:])

    private static let accountsMax = 1000

    package init() {}

    /// Like `LineLimit.admit`.
    package func admit(_ account: Account, now: Instant) -> Int? {
        let limit = self.limits.withLock { limits in
            let key = limits[account] != nil || limits.count < Self.accountsMax ? account : nil
            let limit = limits[key] ?? LineLimit()
            limits[key] = limit
            return limit
        }
        return limit.admit(now: now)
    }
}

extension LogFields {
    /// Adds the number of omitted lines, if there are any.
    package mutating func add(omitted count: Int, as name: String) {
        if count > 0 { self.fields.append(Field(name: name, value: LogValue(count))) }
    }
}
