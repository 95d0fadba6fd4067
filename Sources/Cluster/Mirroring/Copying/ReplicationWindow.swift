package import ApusCore

/// Keeps the leader of a mirror from running away from its followers, as `acks=all` does for a producer.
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
        if committed >= self.awaitedEnd { (self.awaitedEnd, self.beganAt, self.byteCount) = (endOffset, now, 0) }
        return self.byteCount == 0 || self.byteCount < Self.bytesMax && now - self.beganAt < Self.timeMax
    }
}
