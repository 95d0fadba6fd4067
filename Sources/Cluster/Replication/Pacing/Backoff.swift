package import Core

/// A pause that doubles with each consecutive failure, up to a maximum.
package struct Backoff: Sendable {
    private let first: Interval
    package let maximum: Interval
    private var failures: Int

    /// Keeps the product from overflowing.
    private static let doublingsMax = 20

    package init(first: Interval, maximum: Interval, failures: Int = 0) {
        self.first = first
        self.maximum = maximum
        self.failures = failures
    }

    /// The pause after the next failure.
    package var pause: Interval {
        let factor = Int64(1) << Int64(min(self.failures, Self.doublingsMax))
        return min(self.maximum, Interval(nanoseconds: self.first.nanoseconds * factor))
    }

    /// Counts a failure, and returns the pause after it.
    package mutating func next() -> Interval {
        defer { self.failures += 1 }
        return self.pause
    }

    /// Goes back to the first pause.
    package mutating func reset() { self.failures = 0 }

    /// Goes straight to the longest pause.
    package mutating func saturate() { self.failures = Self.doublingsMax }
}
