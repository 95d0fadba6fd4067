package import Core

/// Paces the replicas that a broker copies because they were added to it.
///
/// Each copied piece takes a turn, which comes when all bytes up to it are paid for at the limit. Partitions therefore
/// continue in the order in which they copied, and none of them starves. There are no bursts as with quota windows.
package struct CopyPace: Sendable {
    /// A position in the stream of all copied bytes.
    package struct Turn: Hashable, Sendable {
        fileprivate let bytes: Double
    }

    private var bytesPerSecond: Double
    private var copiedBytes = 0.0
    private var paidBytes = 0.0
    private var paidAt: Instant

    /// How much unused time is made up for. It covers the gap between one move and the next.
    private static let creditSeconds = 0.25

    /// - Parameter bytesPerSecond: at least 1.
    package init(bytesPerSecond: Int64, now: Instant) {
        precondition(bytesPerSecond > 0)
        self.bytesPerSecond = Double(bytesPerSecond)
        self.paidAt = now
    }

    /// Changes the limit, also for the turns that wait.
    package mutating func setLimit(bytesPerSecond: Int64, now: Instant) {
        precondition(bytesPerSecond > 0)
        self.pay(now: now)
        self.bytesPerSecond = Double(bytesPerSecond)
    }

    /// Counts copied bytes, which may be none, and returns the turn at which their partition may copy more.
    package mutating func copied(_ bytes: Int, now: Instant) -> Turn {
        self.pay(now: now)
        self.copiedBytes += Double(bytes)
        return Turn(bytes: self.copiedBytes)
    }

    /// The time until a turn; zero if it has come.
    package mutating func wait(for turn: Turn, now: Instant) -> Interval {
        self.pay(now: now)
        // A turn beyond the copied bytes is from the pace of an earlier limit, and would never come.
        return .waiting(seconds: (min(turn.bytes, self.copiedBytes) - self.paidBytes) / self.bytesPerSecond)
    }

    private mutating func pay(now: Instant) {
        let earned = max(0, (now - self.paidAt).seconds) * self.bytesPerSecond
        self.paidBytes = min(self.paidBytes + earned, self.copiedBytes + Self.creditSeconds * self.bytesPerSecond)
        self.paidAt = max(self.paidAt, now)
    }
}
