package import Core

/// Decides which records of a replica no longer wait for the table of their topic.
///
/// The wait counts from when the replica has seen a record committed. Its timestamp cannot serve: the records of a new
/// table may be years old. Nothing is stored, so a restart begins the wait again, which never deletes too early.
package struct TableHold: Sendable {
    /// The end of what the table has committed; nil while this broker does not know it.
    package var position: EpochEndOffset?
    /// The end of the records that have waited for the whole limit.
    package private(set) var overdue: EpochEndOffset?
    /// Whether the log lacked `position` at the last check.
    package private(set) var isPositionLost = false
    /// Earlier ends of the committed log, the oldest first.
    private var marks: [(end: EpochEndOffset, time: Instant)] = []

    /// A record may wait longer than the limit by the distance of two marks, which is this fraction of the limit.
    private static let markCountMax = 64

    package init() {}

    /// Begins the wait of all records again.
    package mutating func restart() {
        self.marks = []
        self.overdue = nil
    }

    /// A table whose position is lost may need any record again, so the wait restarts once.
    package mutating func note(isPositionLost: Bool) {
        if isPositionLost, !self.isPositionLost { self.restart() }
        self.isPositionLost = isPositionLost
    }

    /// - Parameters:
    ///   - committed: the high watermark, with the epoch of the record before it.
    ///   - limit: nil while nothing waits for a table.
    package mutating func tick(committed: EpochEndOffset, limit: Interval?, now: Instant) {
        guard let limit else { return self.restart() }
        precondition(limit > .zero, "a limit of 0 holds nothing")
        while let first = self.marks.first, now - first.time >= limit {
            self.overdue = first.end
            self.marks.removeFirst()
        }
        let distance = Interval(nanoseconds: limit.nanoseconds / Int64(Self.markCountMax))
        if let last = self.marks.last, last.end == committed || now - last.time < distance { return }
        // The limit was raised, so the oldest marks are closer together than they need to be.
        if self.marks.count > Self.markCountMax { self.marks.removeFirst() }
        self.marks.append((end: committed, time: now))
    }
}
