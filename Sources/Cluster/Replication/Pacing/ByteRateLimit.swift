package import Core

/// Limits a byte rate by returning how long to pause after each transfer.
package struct ByteRateLimit: Hashable, Sendable {
    /// When the bytes transferred so far comply with the limit.
    private var free = Instant(nanoseconds: 0)

    /// The maximum pause, because the limit may be raised meanwhile.
    private static let restMaxSeconds = 60.0

    package init() {}

    /// - Returns: the pause; zero if the rate is below the limit.
    package mutating func rest(after bytes: Int, perSecond: Double, now: Instant) -> Interval {
        let seconds = Double(bytes) / max(1, perSecond)
        self.free = max(self.free, now) + Interval(nanoseconds: Int64(min(seconds, Self.restMaxSeconds) * 1e9))
        let rest = self.free - now
        // A very short pause would cost more than it is worth. It is added to the next one.
        return rest > .milliseconds(1) ? rest : .zero
    }
}
