import Core
import Wire

/// Shows that the holes in a first copy are harmless, however long it takes.
///
/// A tombstone outlives the values that it deletes. So the check notes the holes up to the source's end, and then counts the
/// copied records at the source again. If all are still there, no tombstone in those holes was meant for one of them.
/// It is in memory only, and no hole is appended on its word before it is complete.
struct HoleCheck: Sendable {
    enum Step: Sendable { case unused, ahead, recounting, proven, refuted }

    private(set) var step = Step.unused
    /// The end of what the present step has read.
    private(set) var cursor: Offset = 0
    /// The source's offsets when the copy began.
    let start: Offset
    let end: Offset
    /// The records in our log, before its own compaction.
    var copiedCount: Int64 = 0
    private var copiedEnd: Offset = 0
    private var seenCount: Int64 = 0
    /// How many offsets lack a record below the end of each batch that changes that number.
    private var marks: [(end: Offset, missing: Int64)] = []

    /// Limits the memory. The check cannot prove a partition in which more batches have holes.
    private static let marksMax = 1 << 20

    init(start: Offset, end: Offset) { (self.start, self.end) = (start, end) }

    var isReading: Bool { self.step == .ahead || self.step == .recounting }

    /// The offset of the next fetch.
    var position: Offset { self.isReading ? max(self.cursor, self.start) : self.copiedEnd }

    mutating func reset() { (self.step, self.marks) = (.unused, []) }

    mutating func begin(after copiedEnd: Offset) {
        precondition(self.step == .unused, "the check has begun already")
        self.step = .ahead
        self.cursor = copiedEnd
        self.copiedEnd = copiedEnd
        self.seenCount = self.copiedCount
    }

    /// Takes the batches after `cursor`.
    mutating func read(_ batches: MirroredBatches) {
        precondition(self.isReading, "the check has not asked for batches")
        for batch in RecordBatchSequence(batches.bytes) {
            let next = batch.header.nextOffset
            if self.step == .ahead || next <= self.copiedEnd { self.seenCount += Int64(batch.header.recordCount) }
            let missing: Int64 = next.rawValue - self.seenCount
            if self.step == .ahead, self.marks.last?.missing != missing { self.marks.append((next, missing)) }
        }
        self.cursor = batches.endOffset
        if self.marks.count > Self.marksMax {
            self.step = .refuted
        } else if self.step == .ahead, self.cursor >= self.end {
            (self.step, self.cursor, self.seenCount) = (.recounting, 0, 0)
        } else if self.step == .recounting, self.cursor >= self.copiedEnd {
            self.step = self.seenCount == self.copiedCount ? .proven : .refuted
        }
    }

    /// Whether the next batches of our log have no holes but the harmless ones.
    func covers(_ batches: MirroredBatches) -> Bool {
        let missing: Int64 = batches.endOffset.rawValue - self.copiedCount - Int64(batches.recordCount)
        return self.step == .proven && self.marks.last(where: { $0.end <= batches.endOffset })?.missing == missing
    }
}
