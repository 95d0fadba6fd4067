package import Core

/// The delay before the next connection attempt. It doubles after each failure up to a maximum. Random jitter of 20%
/// prevents many clients from reconnecting at the same time. No side effects.
///
/// Source: Kafka's `reconnect.backoff.ms` and `reconnect.backoff.max.ms`.
package struct ReconnectBackoff: Hashable, Sendable {
    package let initial: Interval
    package let maximum: Interval
    package private(set) var failures = 0

    package init(initial: Interval = .milliseconds(50), maximum: Interval = .milliseconds(1000)) {
        self.initial = initial
        self.maximum = max(initial, maximum)
    }

    /// An attempt failed or a connection was lost. Returns the delay before the next attempt.
    package mutating func failed(using random: inout some RandomNumberGenerator) -> Interval {
        let doublings = min(self.failures, 32)
        self.failures = min(self.failures + 1, 1_000_000)
        let (scaled, overflow) = self.initial.nanoseconds.multipliedReportingOverflow(by: Int64(1) << doublings)
        let wait = overflow ? self.maximum.nanoseconds : min(scaled, self.maximum.nanoseconds)
        let spread = wait / 5
        return Interval(nanoseconds: wait + (spread == 0 ? 0 : Int64.random(in: -spread...spread, using: &random)))
    }

    /// A connection was opened. Resets the delay.
    package mutating func connected() {
        self.failures = 0
    }
}
