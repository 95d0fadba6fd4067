/// The bounds for records on their way from the page cache to a disk.
package enum WriteOutLimits {
    /// The minimum size of a piece. Smaller pieces cause too much work.
    package static let pieceByteCount = 8 << 20
    /// Every log may have this many bytes only in the page cache.
    package static let cachedByteCountMin = 2 * WriteOutLimits.pieceByteCount
    /// Two pieces keep a disk busy. More would lengthen its queue, in which appends also wait.
    package static let piecesPerDisk = 2
    /// The limit for the records of all logs that are only in the page cache. Each log gets its minimum anyway.
    fileprivate static let sharedByteCount = 256 << 20
}

/// The logs with a piece to be written to their disk. The logs of a disk take turns, and never wait for another disk.
///
/// | A piece goes from | To | Cause |
/// |---|---|---|
/// | due | in progress, or waiting if its disk is busy | `add` |
/// | waiting | in progress | another piece of its disk has `ended` |
package struct WriteOutQueue<Log: Sendable>: Sendable {
    private struct Disk {
        var waiting: [Log] = []
        var inProgressCount = 0
    }

    private var disks: [Disk]
    private var pieceCount = 0

    package init(diskCount: Int) {
        self.disks = Array(repeating: Disk(), count: diskCount)
    }

    /// - Returns: whether to write the piece now. Otherwise `ended` returns the log later.
    package mutating func add(_ log: Log, on disk: Int) -> Bool {
        self.pieceCount += 1
        guard self.disks[disk].inProgressCount < WriteOutLimits.piecesPerDisk else {
            self.disks[disk].waiting.append(log)
            return false
        }
        precondition(self.disks[disk].waiting.isEmpty, "no log waits for a disk that could take its piece")
        self.disks[disk].inProgressCount += 1
        return true
    }

    /// A piece was written, or has failed. Returns the log whose piece is to be written now.
    package mutating func ended(on disk: Int) -> Log? {
        precondition(self.disks[disk].inProgressCount > 0)
        self.pieceCount -= 1
        guard self.disks[disk].waiting.isEmpty else { return self.disks[disk].waiting.removeFirst() }
        self.disks[disk].inProgressCount -= 1
        return nil
    }

    /// The equal share of each busy log, between two and four pieces.
    package var cachedByteCountMax: Int {
        let share = WriteOutLimits.sharedByteCount / (self.pieceCount + 1)
        return min(max(share, WriteOutLimits.cachedByteCountMin), 2 * WriteOutLimits.cachedByteCountMin)
    }
}
