import Core

/// Limits the large writes that a disk has at a time while a light writer uses its journal, because a flush waits for
/// everything that the disk has been given.
///
/// The limit follows the commits of the journal, and falls only if one takes several times as long as on the idle disk.
/// The disk then has a queue, which adds nothing to its rate. So a disk with a high latency keeps a high limit.
///
/// States: unpaced -> paced (`journalCommitted` for a light writer) -> unpaced (`ended`, `holdTime` after the last of these).
struct WritePacer: Sendable {
    /// Smaller writes would not bypass the page cache.
    static let limitMin = 512 << 10
    /// Twice what producers may queue for a disk.
    static let limitMax = 32 << 20
    /// A larger round of the journal takes long without any queue, and its writers are not light.
    static let roundBytesMax = 256 << 10
    /// How long after its commit a light writer is expected to write again.
    static let holdTime = Interval.milliseconds(500)
    /// A commit is slow if it takes longer than both this time and `slowFactor` commits on the idle disk.
    private static let slowMin = Interval.milliseconds(5)
    private static let slowFactor: Int64 = 4

    /// The size of the writes that have begun and not ended.
    private var byteCount = 0
    /// Begins low, so that the first commits show the time of the idle disk even under load.
    private var limit = Self.limitMin
    private var pacedUntil: Instant?
    /// The moving average of the commits, in nanoseconds.
    private var average: Int64?
    /// The lowest `average`, which rises only slowly. A single commit can be too short, if another thread has done its work.
    private var idleTime = Int64.max

    var isPaced: Bool { self.pacedUntil != nil }

    /// The size at which the disk gets no further write.
    var bytesMax: Int { self.isPaced ? self.limit : .max }

    /// Whether another write may begin. One always may, whatever its size.
    var hasRoom: Bool { self.byteCount < self.bytesMax }

    mutating func began(byteCount: Int) { self.byteCount += byteCount }

    mutating func ended(byteCount: Int, now: Instant) {
        precondition(byteCount <= self.byteCount, "the write has not begun")
        self.byteCount -= byteCount
        if let pacedUntil = self.pacedUntil, now >= pacedUntil { self.pacedUntil = nil }
    }

    /// - Parameter hasLightWriter: false if the commit had only internal topics, which every cluster writes all the time.
    mutating func journalCommitted(in time: Interval, hasLightWriter: Bool, now: Instant) {
        precondition(time >= .zero)
        let average = (3 * (self.average ?? time.nanoseconds) + time.nanoseconds) / 4
        self.average = average
        self.idleTime = min(self.idleTime, average)
        let isSlow = time > Self.slowMin && time.nanoseconds > Self.slowFactor * self.idleTime
        // What stays slow at the lowest limit is the disk itself.
        if isSlow, self.limit == Self.limitMin { self.idleTime += 1 + self.idleTime / 1024 }
        self.limit = isSlow ? max(self.limit / 2, Self.limitMin) : min(self.limit + self.limit / 4, Self.limitMax)
        if hasLightWriter { self.pacedUntil = now + Self.holdTime }
    }
}
