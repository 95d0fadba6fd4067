import Core

/// Removes the producers of a log whose timestamps have expired, but not soon after their last append.
///
/// Timestamps can be event times, so they do not prove that a producer is idle. Each sweep notes the log end offset, which
/// dates the batches without any work in an append. Kept in memory only: an opening counts as an append of the whole log.
struct ProducerExpiry: Sendable {
    /// Producers whose last batch is below this offset expire by their timestamps alone.
    private(set) var idleEnd: Offset = 0
    /// How many expired producers the last sweep has kept below `undatedEnd`.
    private(set) var undatedCount = 0
    /// The batches below this offset were loaded or copied late, so their producers may have ended long ago.
    private var undatedEnd: Offset = 0
    /// The log end offsets at earlier sweeps, ascending.
    private var marks: [Mark] = []

    private struct Mark: Sendable {
        var time: Timestamp
        var endOffset: Offset
    }

    /// Four times the longest retry that is expected, `Partition.retryAgeMaxMs`.
    private static let graceMaxMs: Int64 = 3_600_000
    /// More marks would let producers expire only slightly sooner.
    private static let marksMax: Int64 = 8
    /// About 3 MB. A week of a log can have many more producers than the limits allow at one time.
    private static let undatedCountMax = 10_000

    /// Whether a sweep may have removed a producer, here or before its batches were loaded.
    var mayHaveRemoved: Bool { self.idleEnd > 0 || self.undatedEnd > 0 }

    mutating func noteUndated(before offset: Offset) { self.undatedEnd = max(self.undatedEnd, offset) }

    /// The offsets from `offset` on will belong to new batches.
    mutating func truncated(to offset: Offset) {
        self.idleEnd = min(self.idleEnd, offset)
        self.undatedEnd = min(self.undatedEnd, offset)
        self.marks.removeAll { $0.endOffset > offset }
    }

    /// - Parameter table: the state at the log end offset.
    mutating func sweep(_ table: inout ProducerStateTable, now: Timestamp, expirationMs: Int64) {
        self.advance(endOffset: table.endOffset, now: now, graceMs: min(expirationMs, Self.graceMaxMs))
        var undated: [Offset] = []
        if self.idleEnd < self.undatedEnd {
            undated = table.lastOffsetsOfExpired(
                in: self.idleEnd..<self.undatedEnd, now: now, expirationMs: expirationMs)
        }
        if let dropped = undated.dropLast(Self.undatedCountMax).last { self.idleEnd = dropped + 1 }
        self.undatedCount = min(undated.count, Self.undatedCountMax)
        let idleEnd = self.idleEnd
        table.removeExpired(now: now, expirationMs: expirationMs) { _, entry in entry.lastOffset >= idleEnd }
    }

    private mutating func advance(endOffset: Offset, now: Timestamp, graceMs: Int64) {
        // The clock may have been set back.
        for index in self.marks.indices where self.marks[index].time > now { self.marks[index].time = now }
        while let oldest = self.marks.first, now.rawValue &- oldest.time.rawValue >= graceMs {
            self.idleEnd = max(self.idleEnd, oldest.endOffset)
            self.marks.removeFirst()
        }
        if let latest = self.marks.last {
            let ageMs: Int64 = now.rawValue &- latest.time.rawValue
            guard endOffset > latest.endOffset, ageMs >= graceMs / Self.marksMax else { return }
        }
        if endOffset > self.idleEnd { self.marks.append(Mark(time: now, endOffset: endOffset)) }
    }
}
