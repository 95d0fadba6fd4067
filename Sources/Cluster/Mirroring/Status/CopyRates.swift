import Core

/// How fast one broker copies, over the last seconds.
struct CopyRates: Sendable {
    private var samples: [(time: Instant, bytes: Int64, lag: Int64)] = []

    private static let window = Interval.seconds(15)

    /// - Parameter bytes: all that were copied so far.
    mutating func sample(bytes: Int64, lag: Int64, now: Instant) {
        precondition(bytes >= self.samples.last?.bytes ?? 0, "the count of copied bytes has decreased")
        self.samples.removeAll { now - $0.time > Self.window }
        self.samples.append((now, bytes, lag))
    }

    var bytesPerSecond: Int64 {
        guard let first = self.samples.first, let last = self.samples.last else { return 0 }
        return Self.rate(last.bytes - first.bytes, last.time - first.time)
    }

    /// Counts from the highest lag, because a partition adds its lag only with its first answer.
    var gainPerSecond: Int64 {
        guard let peak = self.samples.max(by: { $0.lag < $1.lag }), let last = self.samples.last else { return 0 }
        return Self.rate(peak.lag - last.lag, last.time - peak.time)
    }

    private static func rate(_ amount: Int64, _ time: Interval) -> Int64 {
        time.milliseconds > 0 ? Int64(min(Double(amount) * 1000 / Double(time.milliseconds), 1e18).rounded(.up)) : 0
    }
}
