import Core
import Metadata

/// Tells when a node lags behind its metadata log by its own fault: it hangs in a write or a flush, or was paused.
struct Lateness {
    /// When the running flush began.
    var flushStart: Instant?
    /// When the running job on the files began.
    private var jobStart: Instant?
    /// When the control loop last called `beat`.
    private var lastBeat: Instant?
    /// When the node last went on after it was late.
    private var resumption: Instant?
    /// A longer gap between two beats is a pause.
    private var gapMax = Self.limit

    /// The default beat of a broker, so that both share a wake-up.
    static let beatInterval = Interval.milliseconds(200)
    private static let limit = Interval.seconds(1)
    /// A busy disk or a large change of the metadata must not take a node out of its load balancer.
    private static let hangLimit = Interval.seconds(5)

    mutating func beat(now: Instant) {
        if let previous = self.lastBeat, now - previous > self.gapMax { self.resumption = now }
        self.lastBeat = now
    }

    /// A beat of a broker, which is fenced after `silence`. Call it with nil when such beats end.
    mutating func brokerBeat(silence: Interval?, now: Instant) {
        self.beat(now: now)
        // Witnesses count from their last answer, which can be a fifth of the silence older than the pause.
        self.gapMax = min(silence.map { Threshold($0).times(4, over: 5) } ?? Self.limit, Self.limit)
    }

    mutating func jobStarted(now: Instant) { self.jobStart = now }

    mutating func jobFinished(now: Instant) {
        if let start = self.jobStart.take(), now - start > Self.limit { self.resumption = now }
    }

    /// A node that goes on counts as late for another second, in which the node learns whether it was fenced.
    func isLate(now: Instant) -> Bool {
        if let resumption = self.resumption, now - resumption < Self.limit { return true }
        if let beat = self.lastBeat, now - beat > self.gapMax { return true }
        return self.waits(longerThan: Self.limit, now: now)
    }

    func isHung(now: Instant) -> Bool { self.waits(longerThan: Self.hangLimit, now: now) }

    private func waits(longerThan limit: Interval, now: Instant) -> Bool {
        [self.lastBeat, self.jobStart, self.flushStart].compactMap { $0 }.contains { now - $0 > limit }
    }
}
