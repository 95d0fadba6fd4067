package import Core

/// Decides whether the appends of a log belong in the page cache, and knows which records there need no check.
///
/// Filling the page cache costs more than the rest of a large write, and only readers gain from it.
///
/// | Appends go from | To | Cause |
/// |---|---|---|
/// | uncached | cached | a reader was noted before the append |
/// | cached | uncached | no reader was noted within its lifetime |
package struct CachedTail: Sendable {
    /// The raw values are lifetimes in milliseconds.
    package enum Reader: Int64, Sendable {
        /// A follower that had to read uncommitted records from the file.
        case follower = 1000
        /// Its lifetime outlasts a restart or a rebalance of its group.
        case consumer = 60_000
    }

    /// The records from `offset` on were appended at `time` or later.
    private struct Mark {
        let offset: Offset
        let time: Timestamp

        func isWithin(_ milliseconds: Int64, of now: Timestamp) -> Bool { (0..<milliseconds).contains(now - self.time) }
    }

    /// The system drops pages without notice, but the newest ones last.
    private static let freshMilliseconds: Int64 = 2000

    /// The longest lifetime of the readers since the last append.
    private var notedLifetime: Int64 = 0
    private var readUntil = Timestamp.none
    /// The highest offset from which a consumer has read records that are not fresh.
    private var furthestRead = Offset.unknown
    private var older: Mark?
    private var newer: Mark?

    package init() {}

    package mutating func note(_ reader: Reader) { self.notedLifetime = max(self.notedLifetime, reader.rawValue) }

    /// Notes a consumer's read of records that are not fresh, and returns whether such a read has been further.
    package mutating func isReadAgain(from offset: Offset) -> Bool {
        self.furthestRead = max(self.furthestRead, offset)
        return offset < self.furthestRead
    }

    /// Whether the records that are appended at `offset` have readers, and so must go through the page cache.
    package mutating func appends(at offset: Offset, now: Timestamp) -> Bool {
        self.readUntil = max(self.readUntil, now + exchange(&self.notedLifetime, with: 0))
        guard now < self.readUntil else {
            self.older = nil
            self.newer = nil
            return false
        }
        if self.newer?.isWithin(Self.freshMilliseconds / 2, of: now) != true {
            self.older = self.newer
            self.newer = Mark(offset: offset, time: now)
        }
        return true
    }

    /// Whether this process has just checked the records from `offset` on, and has left them in the page cache.
    package func isFresh(from offset: Offset, now: Timestamp) -> Bool {
        func covers(_ mark: Mark?) -> Bool {
            mark.map { $0.offset <= offset && $0.isWithin(Self.freshMilliseconds, of: now) } ?? false
        }
        return covers(self.older) || covers(self.newer)
    }
}
