import Core

/// Keeps the leader of a mirror from running away from its followers, as `acks=all` does for a producer.
///
/// A window begins at the end of the log. The leader may append a limited number of bytes, for a limited time. It then
/// waits until the followers have reached the beginning of the window, and the next window begins.
struct ReplicationWindow {
    private var startOffset: Offset = 0
    private var beganAt = Instant(nanoseconds: 0)
    private var byteCount = 0

    private static let bytesMax = 16 << 20
    /// Bounds the lag of followers however many partitions are copied.
    private static let timeMax = Interval.seconds(1)

    mutating func appended(_ byteCount: Int) { self.byteCount += byteCount }

    /// Begins the next window if the followers have reached the present window.
    mutating func slide(endOffset: Offset, highWatermark: Offset, now: Instant) {
        guard highWatermark >= self.startOffset else { return }
        self.startOffset = endOffset
        self.beganAt = now
        self.byteCount = 0
    }

    /// Whether the partition may fetch. An unused window does not expire.
    func isOpen(now: Instant) -> Bool {
        if self.byteCount == 0 { return true }
        return self.byteCount < Self.bytesMax && now - self.beganAt < Self.timeMax
    }
}
