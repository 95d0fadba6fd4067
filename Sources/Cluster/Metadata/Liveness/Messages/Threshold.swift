package import Core

/// `apus.failover.silence.ms`. All times of the failure detection are multiples of it.
package struct Threshold: Hashable, Comparable, Sendable {
    package let interval: Interval

    package init(_ interval: Interval) {
        self.interval = interval
    }

    /// The time between two calls of a witness, and between two reports.
    package var beat: Interval { self.times(1, over: 5) }

    var half: Interval { self.times(1, over: 2) }

    package func times(_ factor: Int64, over divisor: Int64 = 1) -> Interval {
        Interval(nanoseconds: self.interval.nanoseconds * factor / divisor)
    }

    package static func < (left: Self, right: Self) -> Bool { left.interval < right.interval }
}
