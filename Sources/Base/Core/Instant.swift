/// A point in time of a monotonic clock, in nanoseconds since an arbitrary start. Only valid within this process.
///
/// State machines never read a clock. They receive instants, which are virtual in a simulation.
public struct Instant: Hashable, Comparable, Sendable {
    public var nanoseconds: Int64

    @inlinable
    public init(nanoseconds: Int64) {
        self.nanoseconds = nanoseconds
    }

    /// Later than every instant of a clock.
    @inlinable
    public static var distantFuture: Instant { Instant(nanoseconds: .max) }

    @inlinable
    public static func < (lhs: Instant, rhs: Instant) -> Bool {
        lhs.nanoseconds < rhs.nanoseconds
    }

    /// The instant that is `interval` later, or `distantFuture` if it overflows.
    @inlinable
    public static func + (lhs: Instant, rhs: Interval) -> Instant {
        let (sum, overflow) = lhs.nanoseconds.addingReportingOverflow(rhs.nanoseconds)
        return overflow ? .distantFuture : Instant(nanoseconds: sum)
    }

    @inlinable
    public static func - (lhs: Instant, rhs: Interval) -> Instant {
        Instant(nanoseconds: lhs.nanoseconds.subtractingClamped(rhs.nanoseconds))
    }

    /// The time from `rhs` to `lhs`.
    @inlinable
    public static func - (lhs: Instant, rhs: Instant) -> Interval {
        Interval(nanoseconds: lhs.nanoseconds.subtractingClamped(rhs.nanoseconds))
    }

    /// The latest multiple of `step`, which must be positive, that is not after this instant.
    package func roundedDown(to step: Interval) -> Instant {
        let rest = self.nanoseconds % step.nanoseconds
        return self - Interval(nanoseconds: rest < 0 ? rest + step.nanoseconds : rest)
    }
}

/// A duration in nanoseconds. Values that overflow become the longest interval, because configs and requests may
/// contain any number.
public struct Interval: Hashable, Comparable, Sendable {
    public var nanoseconds: Int64

    @inlinable
    public init(nanoseconds: Int64) {
        self.nanoseconds = nanoseconds
    }

    @inlinable
    public static var zero: Interval { Interval(nanoseconds: 0) }

    @inlinable
    public static func microseconds(_ count: Int64) -> Interval {
        Interval(nanoseconds: count * 1000)
    }

    /// `count` milliseconds, or the longest interval if it overflows.
    @inlinable
    public static func milliseconds(_ count: Int64) -> Interval {
        let (product, overflow) = count.multipliedReportingOverflow(by: 1_000_000)
        return Interval(nanoseconds: overflow ? .max : product)
    }

    @inlinable
    public static func seconds(_ count: Int64) -> Interval {
        let (product, overflow) = count.multipliedReportingOverflow(by: 1000)
        return .milliseconds(overflow ? .max : product)
    }

    /// Whole milliseconds, rounded towards zero.
    @inlinable
    public var milliseconds: Int64 { self.nanoseconds / 1_000_000 }

    @inlinable
    public static func < (lhs: Interval, rhs: Interval) -> Bool {
        lhs.nanoseconds < rhs.nanoseconds
    }

    @inlinable
    public static func + (lhs: Interval, rhs: Interval) -> Interval {
        Interval(nanoseconds: lhs.nanoseconds.addingClamped(rhs.nanoseconds))
    }

    @inlinable
    public static func - (lhs: Interval, rhs: Interval) -> Interval {
        Interval(nanoseconds: lhs.nanoseconds.subtractingClamped(rhs.nanoseconds))
    }
}
