import Core

/// Sums up the iterations of a loop that take so long that its clients notice, whether it sleeps or computes.
struct StallMeter {
    /// Longer iterations count with their whole duration.
    static let iterationMax = Interval.milliseconds(20)

    private var sum = Interval.zero
    /// The start of the running iteration, and how much of the iteration is in `sum`.
    private var iteration: (start: Instant, counted: Interval)?

    mutating func begin(now: Instant) { self.iteration = (now, .zero) }

    mutating func end(now: Instant) {
        _ = self.total(now: now)
        self.iteration = nil
    }

    /// Includes the running iteration. Never decreases, although threads may pass their times out of order.
    mutating func total(now: Instant) -> Interval {
        if let (start, counted) = self.iteration, now - start > max(Self.iterationMax, counted) {
            self.sum = self.sum + (now - start) - counted
            self.iteration = (start, now - start)
        }
        return self.sum
    }
}
