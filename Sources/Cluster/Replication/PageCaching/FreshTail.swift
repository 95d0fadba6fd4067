package import Core

/// The records of a log that need no check when they are read: this process has just checked and appended them, and has
/// left them in the page cache.
package struct FreshTail: Sendable {
    /// The records from `offset` on were appended at `time` or later.
    private struct Mark {
        let offset: Offset
        let time: Timestamp

        func isWithin(_ milliseconds: Int64, of now: Timestamp) -> Bool { (0..<milliseconds).contains(now - self.time) }
    }

    /// The system drops pages without notice, but the newest ones last.
    private static let ageMaxMilliseconds: Int64 = 2000

    private var older: Mark?
    private var newer: Mark?
    /// The blocks below may have left the page cache.
    private var releasedEnd = Int.min

    package init() {}

    /// The last batch of the log begins at `offset`, and was appended at `time`.
    package mutating func appended(at offset: Offset, time: Timestamp) {
        guard self.newer?.isWithin(Self.ageMaxMilliseconds / 2, of: time) != true else { return }
        self.older = self.newer
        self.newer = Mark(offset: offset, time: time)
    }

    package mutating func released(upTo block: Int) { self.releasedEnd = max(self.releasedEnd, block) }

    /// Whether the records from `offset` on are fresh, of which none is before `block`.
    package func contains(_ offset: Offset, inBlock block: Int, now: Timestamp) -> Bool {
        func covers(_ mark: Mark?) -> Bool {
            mark.map { $0.offset <= offset && $0.isWithin(Self.ageMaxMilliseconds, of: now) } ?? false
        }
        return block >= self.releasedEnd && (covers(self.older) || covers(self.newer))
    }
}
