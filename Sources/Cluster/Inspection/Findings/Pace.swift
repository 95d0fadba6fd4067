package import Core

/// How long checks wait. Their times are stated for one inspection a minute, and shrink with a shorter interval.
package struct Pace: Hashable, Sendable {
    package let interval: Interval

    package init(interval: Interval) { self.interval = interval }

    package func minutes(_ count: Int64) -> Interval {
        .milliseconds(count * min(self.interval.milliseconds, 60_000))
    }
}
