import Core

/// What successive inspections have shown about a group in one partition.
struct OffsetTrail {
    enum Progress {
        case moving
        /// No commit was seen in the last interval.
        case standing
        /// The group has had unread records and no commit for much longer than consumers wait between commits.
        case stuck
    }

    private var committed: Offset
    /// Since when the group has stood here with unread records; nil if it has none.
    private(set) var stuckSince: Timestamp?
    /// Whether it was already stuck when this inspector first saw it, so that it may have been for longer.
    private(set) var wasFoundStuck = true
    /// Whether the group has committed another offset since the inspection before.
    private var hasMoved = false
    /// Of the unread bytes since the last inspection, per millisecond.
    private(set) var growth = 0.0
    private var unreadBytes: (count: Int64, at: Timestamp)?
    /// From the committed offset to this one, the log had only markers and aborted batches.
    private var emptyUpTo: Offset
    /// Whether the offset `emptyUpTo` was seen to have a record.
    private var isRecordNext = false
    /// Ends of the log that the group has not reached, and when they were seen. Ascending.
    private var ends: [(offset: Offset, at: Timestamp)] = []
    /// The first unread record was written after this time; nil until the group has reached an end.
    private var writtenAfter: Timestamp?

    /// A record may have a timestamp this much before its arrival, because of batching, retries and clocks.
    private static let transitMax: Int64 = 10_000

    init(committed: Offset) { (self.committed, self.emptyUpTo) = (committed, committed) }

    /// Takes an inspection. Clears the lag in `position` if it is known to have no records: a leader cannot tell that
    /// for offsets which are only in the object store.
    mutating func follow(_ position: inout GroupsView.Position, at now: Timestamp) {
        self.hasMoved = self.committed != position.committed
        if self.hasMoved {
            (self.committed, self.stuckSince, self.wasFoundStuck) = (position.committed, nil, false)
            (self.emptyUpTo, self.isRecordNext) = (position.committed, false)
        }
        guard var unread = position.unread else { return }
        if unread.end < self.ends.last?.offset ?? 0 || unread.end < self.emptyUpTo {
            // The log was truncated, or the topic was created again.
            (self.ends, self.emptyUpTo, self.isRecordNext) = ([], self.committed, false)
        }
        if unread.end == self.emptyUpTo, unread.end > self.committed {
            (unread.records, unread.bytes, unread.milliseconds) = (0, 0, 0)
        }
        position.unread = unread
        if let bytes = unread.bytes, let last = self.unreadBytes, now > last.at {
            self.growth = Double(bytes.subtractingClamped(last.count)) / Double(now - last.at)
        }
        self.unreadBytes = unread.bytes.map { ($0, now) }
        guard unread.records > 0 else {
            (self.stuckSince, self.wasFoundStuck, self.ends, self.writtenAfter) = (nil, false, [], now)
            if unread.logStart <= self.emptyUpTo { self.emptyUpTo = max(self.emptyUpTo, unread.end) }
            return
        }
        self.stuckSince = self.stuckSince ?? now
        self.isRecordNext = self.isRecordNext || unread.end - self.emptyUpTo == 1
        self.note(end: unread.end, at: now)
    }

    func progress(at now: Timestamp) -> Progress {
        if let since = self.stuckSince, now - since >= 30_000 { return .stuck }
        return self.hasMoved ? .moving : .standing
    }

    /// The offsets that were deleted before the group read them.
    func lostCount(_ unread: GroupsView.Unread) -> Int64 {
        let count = unread.logStart - self.emptyUpTo
        // A finished consumer stands before the last transaction marker, whose deletion loses nothing.
        return count > 1 || (count == 1 && self.isRecordNext) ? count : 0
    }

    /// For how many milliseconds the first unread record has waited; nil while that may be above or below `limit`.
    ///
    /// Producers set timestamps. One that is missing, or that contradicts the ends of the log which were seen, does not
    /// count. The result is then the time for which the record was seen unread.
    func age(_ unread: GroupsView.Unread, limit: Int64, at now: Timestamp) -> Int64? {
        guard let seenAt = self.ends.first?.at else { return 0 }
        let least = max(now - seenAt, 0)
        let stamped = max(least, unread.milliseconds ?? 0)
        if let after = self.writtenAfter {
            return unread.firstAt.map { after - $0 <= Self.transitMax } == true ? stamped : least
        }
        // A group that keeps up shows that in its second inspection.
        if least > 0, let first = unread.firstAt, first <= seenAt { return stamped }
        return least > limit ? least : nil
    }

    private mutating func note(end: Offset, at now: Timestamp) {
        let reached = self.ends.prefix { $0.offset <= self.committed }
        self.writtenAfter = reached.last?.at ?? self.writtenAfter
        self.ends.removeFirst(reached.count)
        // The distances grow with the lag, so that a week needs about 40 entries.
        if let first = self.ends.first, let last = self.ends.last,
            end == last.offset || now - last.at < (now - first.at) / 4
        {
            return
        }
        self.ends.append((end, now))
    }
}
