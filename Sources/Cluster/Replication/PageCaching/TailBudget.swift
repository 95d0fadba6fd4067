/// The budget for the newest blocks, if none is configured: between a 128th and a quarter of the memory.
///
/// Recent records spare a later consumer the disk. But an append to new memory takes more CPU than an append to memory that
/// was just released, so the tail grows slowly, and not at all while producers are at their limit.
///
/// | The budget | While |
/// |---|---|
/// | shrinks | less than an eighth of the memory is free |
/// | keeps what is cached | clients have recently waited for a disk |
/// | grows | neither is true |
package struct TailBudget: Sendable {
    /// A busy disk may keep up for a moment, so its pressure counts for this many updates.
    private static let pressureUpdateCount = 5
    /// One update takes only a part of the spare memory, because other processes see the same spare memory.
    private static let growthDivisor = 16

    package private(set) var blockCount: Int
    private let bounds: ClosedRange<Int>
    private let reserve: Int
    private let growthMax: Int
    private var updatesUnderPressure = 0

    /// - Parameters:
    ///   - memory: the blocks that the process and its page cache may use.
    ///   - growthMax: the blocks that one update may add.
    package init(memory: Int, growthMax: Int) {
        precondition(memory >= 0 && growthMax > 0)
        self.growthMax = growthMax
        self.bounds = (memory / 128)...(memory / 4)
        self.reserve = memory / 8
        self.blockCount = self.bounds.lowerBound
    }

    /// To be called before a division, if records were written since the last division.
    ///
    /// - Parameter free: the blocks of memory that are unused, also by the page cache.
    package mutating func update(kept: CacheSizes, free: Int, wasDiskBehind: Bool) {
        self.updatesUnderPressure = wasDiskBehind ? Self.pressureUpdateCount : max(0, self.updatesUnderPressure - 1)
        let spare = max(0, free) - self.reserve
        // Hot blocks join the tail when their readers have passed them.
        let cached = kept.hot + kept.tail
        let wanted: Int
        if spare < 0 {
            wanted = kept.tail + spare
        } else if self.updatesUnderPressure > 0 {
            wanted = min(self.blockCount, cached)
        } else {
            wanted = min(cached + spare / Self.growthDivisor, self.blockCount + self.growthMax)
        }
        self.blockCount = min(max(wanted, self.bounds.lowerBound), self.bounds.upperBound)
    }
}
