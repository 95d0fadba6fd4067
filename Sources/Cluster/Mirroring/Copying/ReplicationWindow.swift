package import ApusCore

/// Keeps the leader of a mirror from running away from its followers, as `acks=all` does for a producer.
///
/// A window begins at the end of the log. The leader fetches until the window is full or old, and then waits. The next
/// window begins as soon as all records before the current window are committed.
package struct ReplicationWindow: Equatable, Sendable {
    /// The end of the log when the window began. It must be committed before the window is full.
    private var awaitedEnd: Offset = 0
    private var beganAt = Instant(nanoseconds: 0)
    private var byteCount = 0

    private static let bytesMax = 16 << 20
    /// Bounds the lag of followers however many partitions are copied.
    private static let timeMax = Interval.seconds(1)

    package init() {}

    package mutating func appended(_ byteCount: Int) { self.byteCount += byteCount }

    /// Whether the partition may fetch.
    package mutating func isOpen(endOffset: Offset, committed: Offset, now: Instant) -> Bool {
        if committed >= self.awaitedEnd {
            self.awaitedEnd = endOffset
            self.beganAt = now
            self.byteCount = 0
        }
        // An empty window adds no lag, however old it is.
        if self.byteCount == 0 { return true }
        let isFull = self.byteCount >= Self.bytesMax
        let isOld = now - self.beganAt >= Self.timeMax
        return !isFull && !isOld
    }
}
