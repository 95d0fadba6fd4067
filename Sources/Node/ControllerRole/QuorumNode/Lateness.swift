import ApusCore

/// Tells when a node lags behind its metadata log by its own fault: it hangs in a write or a flush, or was paused.
struct Lateness {
    /// When the running flush began.
    var flushStart: Instant?
    /// When the quorum's timer is due, until it has been handled.
    private var timerDue: Instant?
    /// When the control loop last went on after it was late.
    private var resumption: Instant?

    private static let limit = Interval.seconds(1)

    /// - Parameter due: replaces the previous time; nil if no timer is set.
    mutating func setTimer(_ due: Instant?, now: Instant) {
        if let previous = self.timerDue, now - previous > Self.limit { self.resumption = now }
        self.timerDue = due
    }

    /// A control loop that goes on counts as late for another second, in which the node learns whether it was fenced.
    func isLate(now: Instant) -> Bool {
        if let resumption = self.resumption, now - resumption < Self.limit { return true }
        return [self.timerDue, self.flushStart].compactMap { $0 }.contains { now - $0 > Self.limit }
    }
}
