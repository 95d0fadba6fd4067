package import Core

/// Orders the writes of a leader and the reads of its successor, without a clock or a conditional write.
///
/// A new leader *announces*: it puts a notice with a metadata offset that includes its election, and only then reads. A
/// writer *looks* after its put: it lists the notices, and waits until its replicas have applied the highest. If the
/// listing missed a successor's notice, the successor finds the object. Otherwise the writer learns that it was replaced.
///
/// The driver repeats failed requests, and reports only their success.
package struct Fence: Sendable {
    package typealias Waiter = UInt64

    package enum Effect: Equatable, Sendable {
        /// Check the identity of the store, put the notice, and call `noticeWritten`.
        case putNotice(Offset)
        /// List the notices from `first` on, or all, and call `noticesListed`.
        case listNotices(Listing)
        /// These announcements or looks are complete.
        case complete([Waiter])
    }

    package struct Listing: Equatable, Sendable {
        /// A notice that has existed. The newest notice is never deleted, so the listing cannot be empty then.
        package var first: Offset?
        package var waiters: [Waiter]
    }

    /// The last offset of the metadata that the replicas have applied.
    private var applied = Offset.unknown
    /// The highest notice that this process has written, and the highest that it knows.
    private var written: Offset?
    private var highest: Offset?
    private var isWriting = false
    private var announcing: [(waiter: Waiter, offset: Offset)] = []
    private var listingCount = 0
    /// Looks that need a listing that has not begun.
    private var unlisted: [Waiter] = []
    /// Looks that have seen a notice beyond `applied`.
    private var behind: [(waiters: [Waiter], offset: Offset)] = []

    /// Further looks share the next listing. With several, a write-ahead object seldom waits for that of another.
    package static let listingsMax = 8

    package init() {}

    /// The metadata offset for which looks wait; nil if none does.
    package var awaitedOffset: Offset? { self.behind.map(\.offset).max() }

    package mutating func metadataApplied(_ lastOffset: Offset) -> [Effect] {
        self.applied = lastOffset
        return self.release()
    }

    /// Completes `waiter` when the store has a notice for the applied metadata.
    package mutating func announce(_ waiter: Waiter) -> [Effect] {
        precondition(self.applied >= 0, "there is no metadata yet")
        if let written = self.written, written >= self.applied { return [.complete([waiter])] }
        self.announcing.append((waiter, self.applied))
        return self.write()
    }

    package mutating func noticeWritten(_ offset: Offset) -> [Effect] {
        self.isWriting = false
        self.written = offset
        self.highest = max(self.highest ?? offset, offset)
        let done = self.announcing.filter { $0.offset <= offset }.map(\.waiter)
        self.announcing.removeAll { $0.offset <= offset }
        return [.complete(done)] + self.write()
    }

    /// Completes `waiter` when the replicas have applied every notice that the store has now.
    package mutating func look(_ waiter: Waiter) -> [Effect] {
        self.unlisted.append(waiter)
        return self.list()
    }

    /// - Parameter newest: the highest notice in the listing.
    /// - Returns: nil if the store has lost its notices, like a directory that is not mounted any more. The listing does
    ///   not count then, and must be repeated.
    package mutating func noticesListed(_ listing: Listing, newest: Offset?) -> [Effect]? {
        guard newest ?? .unknown >= listing.first ?? .unknown else { return nil }
        self.listingCount -= 1
        if let newest { self.highest = max(self.highest ?? newest, newest) }
        self.behind.append((listing.waiters, newest ?? .unknown))
        return self.release() + self.list()
    }

    private mutating func write() -> [Effect] {
        guard !self.isWriting, !self.announcing.isEmpty else { return [] }
        self.isWriting = true
        return [.putNotice(self.applied)]
    }

    private mutating func list() -> [Effect] {
        guard self.listingCount < Self.listingsMax, !self.unlisted.isEmpty else { return [] }
        self.listingCount += 1
        defer { self.unlisted = [] }
        return [.listNotices(Listing(first: self.highest, waiters: self.unlisted))]
    }

    private mutating func release() -> [Effect] {
        let applied = self.applied
        let done = self.behind.filter { $0.offset <= applied }.flatMap(\.waiters)
        self.behind.removeAll { $0.offset <= applied }
        return done.isEmpty ? [] : [.complete(done)]
    }
}
