package import Core

/// The quota window: `count` samples of `length` each.
package struct QuotaWindows: Equatable, Sendable {
    package let count: Int
    package let length: Interval

    /// The defaults of Kafka.
    package static let standard = QuotaWindows(count: 11, length: .seconds(1))

    /// - Parameters:
    ///   - count: at least 1.
    ///   - length: more than zero.
    package init(count: Int, length: Interval) {
        precondition(count > 0 && length > .zero, "a quota window must not be empty")
        self.count = count
        self.length = length
    }

    /// The length of the window in seconds. Older samples are ignored.
    var span: Double { Double(self.count) * self.length.seconds }

    /// The number of seconds for which a client can use its quota in advance without being throttled.
    var ahead: Double { Double(self.count - 1) * self.length.seconds }
}

/// A rate over recent samples, like Kafka's `Rate`.
///
/// The sum is divided by the time since the start of the oldest sample. Missing samples count as if they existed, so a
/// client may use the quota of ten seconds at once.
struct SampledRate {
    private struct Sample {
        var start: Instant
        var lastUse: Instant
        var sum = 0.0

        init(_ now: Instant) {
            self.start = now
            self.lastUse = now
        }
    }

    /// A ring with one more sample than the window has, because the oldest sample may have started before the window.
    private var samples: [Sample] = []
    private var current = 0

    mutating func add(_ amount: Double, now: Instant, _ windows: QuotaWindows) {
        if self.samples.isEmpty {
            self.samples.append(Sample(now))
        } else if now - self.samples[self.current].start >= windows.length {
            self.current = (self.current + 1) % (windows.count + 1)
            if self.current == self.samples.count {
                self.samples.append(Sample(now))
            } else {
                self.samples[self.current] = Sample(now)
            }
        }
        self.samples[self.current].sum += amount
        self.samples[self.current].lastUse = now
    }

    /// The time after which the rate is down to `limit` per second; zero if it is not higher.
    mutating func wait(limit: Double, now: Instant, _ windows: QuotaWindows) -> Interval {
        let (sum, elapsed) = self.use(now: now, windows)
        let missing = Int64(windows.count - 1) - elapsed.nanoseconds / windows.length.nanoseconds
        let window = elapsed.seconds + Double(max(0, missing)) * windows.length.seconds
        return .waiting(seconds: sum / limit - max(window, 0.001))
    }

    /// Like `wait`, but without credit for time without usage: Kafka's `SimpleRate`.
    mutating func waitWithoutCredit(limit: Double, now: Instant, _ windows: QuotaWindows) -> Interval {
        let (sum, elapsed) = self.use(now: now, windows)
        return .waiting(seconds: sum / limit - max(elapsed, windows.length).seconds)
    }

    /// The recent usage, and the time since the start of the oldest sample.
    private mutating func use(now: Instant, _ windows: QuotaWindows) -> (sum: Double, elapsed: Interval) {
        var sum = 0.0
        var oldest = now
        for index in self.samples.indices {
            if (now - self.samples[index].lastUse).seconds >= windows.span { self.samples[index] = Sample(now) }
            sum += self.samples[index].sum
            oldest = min(oldest, self.samples[index].start)
        }
        return (sum, now - oldest)
    }

    /// Whether there was no recent usage.
    func isUnused(now: Instant, _ windows: QuotaWindows) -> Bool {
        self.samples.allSatisfy { $0.sum == 0 || (now - $0.lastUse).seconds >= windows.span }
    }

    /// Whether all samples are older than the window.
    func isForgotten(now: Instant, _ windows: QuotaWindows) -> Bool {
        self.samples.allSatisfy { (now - $0.lastUse).seconds >= windows.span }
    }
}

extension Interval {
    var seconds: Double { Double(self.nanoseconds) / 1e9 }

    /// Converts a throttle time to whole milliseconds and limits it to what a response can contain. The result is zero
    /// if the number is not positive.
    static func waiting(seconds: Double) -> Interval {
        let milliseconds = (seconds * 1000).rounded()
        guard milliseconds > 0 else { return .zero }
        return .milliseconds(milliseconds < Double(Int32.max) ? Int64(milliseconds) : Int64(Int32.max))
    }
}
