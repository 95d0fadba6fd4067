package import Core

/// The sender of a fetch.
package enum LogReader: Hashable, Sendable {
    case follower(NodeID)
    case consumer(connection: UInt64, Account)

    fileprivate var account: Account? {
        if case .consumer(_, let account) = self { account } else { nil }
    }
}

/// The blocks of one log that this process has brought into the page cache, and the readers that will need them.
///
/// | A block goes from | To | Cause |
/// |---|---|---|
/// | absent | cached | it is appended through the cache, read, uploaded or read ahead |
/// | cached | absent | `trim` releases it, or the log loses it |
package struct CachedLog: Sendable {
    package var fresh = FreshTail()
    private var cached = RangeSet<Int>()
    private var blocks: Range<Int>
    private var upload: Int?
    private var readers: [Reader] = []
    /// Absent blocks that the system may have nevertheless: those for the next sweep, and those for the one after it.
    private var doubtful = (due: RangeSet<Int>(), later: RangeSet<Int>())
    private var nextSweep = Instant(nanoseconds: .min)

    /// A reader counts for this long after its last records, which outlasts a restart or a rebalance of its group.
    private static let readerLifetime = Interval.seconds(60)
    /// Bounds the work for a fetch. Beyond it, the consumer that is closest ahead of another reader relies on that one.
    private static let readerCountMax = 32
    /// More would not make a disk faster.
    private static let readAheadMax = 8
    /// The blocks of a response of the usual size need no budget.
    private static let exemptCountMax = 2
    /// Long enough for most responses to be sent.
    private static let sweepInterval = Interval.seconds(10)

    private struct Reader {
        let id: LogReader
        /// The blocks of its latest response, which may not be sent yet.
        let blocks: Range<Int>
        /// The first block since its last jump.
        var origin: Int
        /// The block of that response which it reads from the disk itself.
        var missed: Int?
        let seen: Instant

        /// Grows with what it has read, so that a look at a few records loads nothing more.
        var readAhead: Int { min(2 * (self.blocks.lowerBound - self.origin), CachedLog.readAheadMax) }
    }

    /// The state of the log.
    package struct Extent: Sendable {
        /// Not empty: the last block takes the next append.
        let blocks: Range<Int>
        /// The blocks below are complete and on the disk.
        let writtenEnd: Int
        /// Where the next upload to the object store begins; nil if this replica uploads nothing.
        let upload: Int?

        package init(blocks: Range<Int>, writtenEnd: Int, upload: Int? = nil) {
            precondition(blocks.contains(writtenEnd) && blocks.contains(upload ?? writtenEnd))
            self.blocks = blocks
            self.writtenEnd = writtenEnd
            self.upload = upload
        }
    }

    package struct OnRead: Hashable, Sendable {
        /// Whether the blocks were cached before the reader reached them.
        package let isHit: Bool
        /// A reader at the end of the log needs no `trim`, because the writes cause enough of them.
        package let isTrimDue: Bool
    }

    package struct OnTrim: Hashable, Sendable {
        package var release: [Range<Int>] = []
        package var load: [Range<Int>] = []
        package var kept: CacheSizes = CacheSizes()
    }

    /// - Parameter blocks: those of a log that was just opened. Only the last one counts as cached.
    package init(blocks: Range<Int>) {
        self.blocks = blocks.dropLast()
    }

    /// A response has these blocks of the log.
    package mutating func read(
        _ read: Range<Int>, of blocks: Range<Int>, by id: LogReader, now: Instant
    ) -> OnRead {
        self.follow(blocks)
        let absent = read.last { !self.cached.contains($0) }
        if absent != nil { self.cached.insert(contentsOf: read) }
        var reader = Reader(id: id, blocks: read, origin: read.lowerBound, missed: absent, seen: now)
        var hasMoved = true
        if let index = self.readers.firstIndex(where: { $0.id == id }) {
            let last = self.readers[index]
            if last.blocks.lowerBound...last.blocks.upperBound ~= read.lowerBound {
                reader.origin = last.origin
                if absent == nil, last.missed == read.lowerBound { reader.missed = last.missed }
            }
            hasMoved = last.blocks.lowerBound != read.lowerBound
            self.readers[index] = reader
        } else {
            self.add(reader, now: now)
        }
        return OnRead(
            isHit: reader.missed == nil, isTrimDue: absent != nil || hasMoved && read.upperBound + 1 < blocks.upperBound
        )
    }

    /// Nil if no block could be released, so that the log needs no attention before its next read or write.
    package mutating func demand(in log: Extent, budget: CacheSizes, now: Instant) -> CacheDemand? {
        self.update(log, now: now)
        let hasWritten = self.cached.ranges.first?.lowerBound ?? .max < log.writtenEnd
        guard hasWritten || !self.doubtful.due.isEmpty || !self.doubtful.later.isEmpty else { return nil }
        let last = self.readers.filter { $0.id.account != nil }.min { $0.blocks.lowerBound < $1.blocks.lowerBound }
        return CacheDemand(self.selection(in: log, limit: budget, reach: budget.hot).sizes, for: last?.id.account)
    }

    /// Brings the cached blocks within `limit`.
    package mutating func trim(
        _ log: Extent, to limit: CacheSizes, of budget: CacheSizes, readsAhead: Bool, now: Instant
    ) -> OnTrim {
        self.update(log, now: now)
        let (wanted, sizes) = self.selection(in: log, limit: limit, reach: budget.hot)
        let kept = readsAhead ? wanted : wanted.intersection(self.cached)
        let (release, load) = (self.cached.subtracting(kept), kept.subtracting(self.cached))
        self.cached = kept
        if let last = release.ranges.last { self.fresh.released(upTo: last.upperBound) }
        // A response that is not sent yet holds its pages, or reads them again.
        if !self.readers.isEmpty { self.doubtful.later.formUnion(release) }
        return OnTrim(release: Array(release.ranges), load: Array(load.ranges), kept: sizes)
    }

    package var hasReaders: Bool { !self.readers.isEmpty }

    /// An append has gone past the page cache, and has changed the blocks of the log from `before` to `blocks`.
    package mutating func bypassed(from before: Range<Int>, to blocks: Range<Int>) {
        self.follow(before)
        // The ends of the write, and small appends after it, are in the cache nevertheless.
        self.doubtful.later.insert(contentsOf: before.upperBound - 1..<blocks.upperBound)
        self.blocks = blocks
        self.fresh.released(upTo: blocks.upperBound)
    }

    /// A search has read some of these blocks.
    package mutating func searched(_ blocks: Range<Int>) { self.doubtful.later.insert(contentsOf: blocks) }

    /// The absent blocks to release once more. To be called after `trim`.
    package mutating func sweep(now: Instant) -> [Range<Int>] {
        guard now >= self.nextSweep else { return [] }
        self.nextSweep = now + Self.sweepInterval
        defer { self.doubtful = (self.doubtful.later, RangeSet()) }
        return Array(self.doubtful.due.intersection(RangeSet(self.blocks)).subtracting(self.cached).ranges)
    }

    /// The blocks that should be cached.
    ///
    /// - Parameter reach: a reader keeps nothing that is further ahead, because it reads from the disk anyway.
    private func selection(in log: Extent, limit: CacheSizes, reach: Int) -> (blocks: RangeSet<Int>, sizes: CacheSizes)
    {
        var kept = self.cached.intersection(RangeSet(log.writtenEnd..<log.blocks.upperBound))
        for reader in self.readers {
            kept.formUnion(self.cached.intersection(RangeSet(reader.blocks.suffix(Self.exemptCountMax))))
        }
        func next(_ count: Int, from start: Int) -> RangeSet<Int> {
            RangeSet((start..<start + min(count, log.blocks.count)).clamped(to: log.blocks))
        }
        var sizes = CacheSizes()
        // The block after its window tells whether a reader is cold, because the window may be loaded already.
        let cold = self.readers.filter { !next($0.readAhead + 1, from: $0.blocks.upperBound).isSubset(of: self.cached) }
        for depth in 0..<Self.readAheadMax {
            for reader in cold where depth < reader.readAhead {
                sizes.cold += kept.add(
                    first: limit.cold - sizes.cold, of: next(1, from: reader.blocks.upperBound + depth))
            }
        }
        let positions = self.readers.map(\.blocks.upperBound) + [log.upload].compactMap(\.self)
        let responses = RangeSet(self.readers.map(\.blocks))
        for needed in [responses] + positions.sorted(by: >).map({ next(reach, from: $0) }) {
            sizes.hot += kept.add(first: limit.hot - sizes.hot, of: needed.intersection(self.cached))
        }
        for range in self.cached.subtracting(kept).ranges.reversed() {
            let newest = range.suffix(limit.tail - sizes.tail)
            kept.insert(contentsOf: newest)
            sizes.tail += newest.count
        }
        return (kept, sizes)
    }

    private mutating func add(_ reader: Reader, now: Instant) {
        self.forgetReaders(now: now)
        self.readers.append(reader)
        guard self.readers.count > Self.readerCountMax else { return }
        var closest = (index: self.readers.count - 1, gap: Int.max)
        // Among equals the newest goes, so that the others keep their read-ahead.
        for (index, ahead) in self.readers.enumerated().reversed() where closest.gap > 0 && ahead.id.account != nil {
            for other in self.readers.indices where other != index {
                let gap = ahead.blocks.lowerBound - self.readers[other].blocks.lowerBound
                if gap >= 0, gap < closest.gap { closest = (index, gap) }
            }
        }
        self.readers.remove(at: closest.index)
    }

    private mutating func forgetReaders(now: Instant) {
        self.readers.removeAll { now - $0.seen >= Self.readerLifetime }
    }

    private mutating func update(_ log: Extent, now: Instant) {
        self.follow(log.blocks)
        self.forgetReaders(now: now)
        if let start = self.upload, let end = log.upload, start < end {
            self.cached.insert(contentsOf: (start..<end).clamped(to: log.blocks))
        }
        self.upload = log.upload
    }

    /// Takes account of appends, deletions and truncations.
    private mutating func follow(_ blocks: Range<Int>) {
        guard blocks != self.blocks else { return }
        self.cached.insert(contentsOf: min(self.blocks.upperBound, blocks.upperBound - 1)..<blocks.upperBound)
        self.cached.formIntersection(RangeSet(blocks))
        self.blocks = blocks
    }
}

extension RangeSet<Int> {
    /// Adds up to `count` blocks of `other` that are missing, the lowest first. Returns their number.
    fileprivate mutating func add(first count: Int, of other: RangeSet<Int>) -> Int {
        var added = 0
        for range in other.subtracting(self).ranges {
            let part = range.prefix(count - added)
            self.insert(contentsOf: part)
            added += part.count
        }
        return added
    }
}
