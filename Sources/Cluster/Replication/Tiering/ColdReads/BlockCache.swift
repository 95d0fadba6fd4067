package import Core
package import Wire

/// A range of a segment object that is downloaded and cached as one: its indexes, or a slice of its batches.
package struct SegmentBlock: Hashable, Sendable {
    package var partition: TopicIDPartition
    package var segment: ObjectID
    package var range: Range<Int>

    package init(partition: TopicIDPartition, segment: ObjectID, range: Range<Int>) {
        self.partition = partition
        self.segment = segment
        self.range = range
    }

    package var key: String { ObjectKeys.key(.segment, self.segment, of: self.partition) }
}

/// Decides which blocks are downloaded and which stay in memory. Downloads count from their start.
///
/// A *demand* is all the blocks that one read needs. Demands get their memory whole: accounts take turns, each with its
/// oldest one. A block is *held* for a moment after it has arrived. So every reader makes progress, however many share the
/// cache. Only a demand that is larger than the cache exceeds it, and is then alone in it.
package struct BlockCache<Content: Sendable>: Sendable {
    package typealias Demand = [SegmentBlock]

    package struct Effects: Equatable, Sendable {
        package var downloads: [SegmentBlock] = []
        /// The readers of these demands try again.
        package var ended: [Demand] = []
        /// When to call `timerFired`, because a demand waits for held blocks.
        package var timer: Instant?

        package init() {}
    }

    private struct Entry {
        /// Nil during the download.
        var content: Content?
        /// Orders entries by their last use.
        var use: UInt64
        var usedAt: Instant
        var heldUntil = Instant(nanoseconds: .min)
        /// A reader has passed its end, so it is evicted first.
        var isSpent = false
        /// The demands that have their memory and wait for a download.
        var pins = 0

        var isEvictable: Bool { self.content != nil && self.pins == 0 }
    }

    /// Long enough for a consumer to read a slice, and short enough that a slow one hardly delays the others.
    package static var holdTime: Interval { .seconds(1) }
    /// Reading ahead evicts a block that was not read to its end only after it has been unused for this long.
    package static var idleTime: Interval { .seconds(10) }
    /// More than the partitions that a broker serves from the store to one account at once.
    private static var queuedCountMax: Int { 10_000 }

    package let capacity: Int
    package private(set) var byteCount = 0
    /// How often an eviction has had to visit all entries.
    package private(set) var searchCount = 0
    private var entries: [SegmentBlock: Entry] = [:]
    /// The blocks of the spent entries, the least recently used first.
    private var spentBlocks: [SegmentBlock] = []
    /// The demands that wait for memory, and those that wait for downloads, each in order.
    private var queued: [Account: [Demand]] = [:]
    private var loading: [Demand] = []
    /// The keys of `queued`, the next one first.
    private var turns: [Account] = []
    private var open: Set<Demand> = []
    private var useCount: UInt64 = 0

    package init(capacity: Int) { self.capacity = capacity }

    /// The contents of the blocks, if all of them are here.
    package mutating func contents(of blocks: Demand, now: Instant) -> [Content]? {
        let contents = blocks.compactMap { self.entries[$0]?.content }
        guard contents.count == blocks.count else { return nil }
        for block in blocks {
            self.useCount += 1
            self.entries[block]?.use = self.useCount
            self.entries[block]?.usedAt = now
            if self.entries[block]?.isSpent == true { self.mark(block, isSpent: true) }
        }
        return contents
    }

    /// A read needs these distinct blocks. The demand ends when all are here, or when the download of one has failed.
    ///
    /// - Returns: false if too many demands of the account wait.
    package mutating func demand(_ blocks: Demand, for account: Account, now: Instant, effects: inout Effects) -> Bool {
        guard !self.open.contains(blocks) else { return true }
        guard self.queued[account, default: []].count < Self.queuedCountMax else { return false }
        self.open.insert(blocks)
        if blocks.allSatisfy({ self.entries[$0] != nil }) {
            self.admit(blocks, now: now, effects: &effects)
        } else {
            let isFirst = self.queued.isEmpty
            if self.queued[account] == nil { self.turns.append(account) }
            self.queued[account, default: []].append(blocks)
            // A longer queue already waits for a timer or a download.
            if isFirst { self.advance(now: now, effects: &effects) }
        }
        return true
    }

    /// Downloads a block that a reader will need, if that takes memory from no other reader.
    ///
    /// - Returns: false if memory is short.
    package mutating func readAhead(_ block: SegmentBlock, now: Instant, effects: inout Effects) -> Bool {
        guard self.entries[block] == nil else { return true }
        guard self.queued.isEmpty,
            self.makeRoom(for: self.cost(of: block), evicting: { $1.isSpent || now - $1.usedAt >= Self.idleTime })
        else { return false }
        self.download(block, now: now, effects: &effects)
        return true
    }

    package mutating func arrived(_ block: SegmentBlock, content: Content, now: Instant, effects: inout Effects) {
        self.entries[block]?.content = content
        self.entries[block]?.usedAt = now
        self.entries[block]?.heldUntil = now + Self.holdTime
        self.end(self.loading.filter { $0.contains(block) && self.isComplete($0) }, now: now, effects: &effects)
        self.advance(now: now, effects: &effects)
    }

    /// Forgets a block whose download has failed, or whose content must not be used any more.
    package mutating func drop(_ block: SegmentBlock, now: Instant, effects: inout Effects) {
        self.end(self.loading.filter { $0.contains(block) }, now: now, effects: &effects)
        self.remove(block)
        self.advance(now: now, effects: &effects)
    }

    /// A reader has read the block to its end.
    package mutating func spent(_ block: SegmentBlock, now: Instant, effects: inout Effects) {
        self.mark(block, isSpent: true)
        self.entries[block]?.heldUntil = now
        self.advance(now: now, effects: &effects)
    }

    package mutating func timerFired(now: Instant, effects: inout Effects) { self.advance(now: now, effects: &effects) }

    /// A small block counts as a thousandth of the cache, which limits the number of entries.
    private func cost(of block: SegmentBlock) -> Int { max(block.range.count, self.capacity / 1000) }

    private func isComplete(_ demand: Demand) -> Bool { demand.allSatisfy { self.entries[$0]?.content != nil } }

    private mutating func advance(now: Instant, effects: inout Effects) {
        while let account = self.turns.first, let next = self.queued[account]?.first {
            let missing = next.filter { self.entries[$0] == nil }.reduce(0) { $0 + self.cost(of: $1) }
            let excess = max(0, next.reduce(0) { $0 + self.cost(of: $1) } - self.capacity)
            guard
                missing == 0
                    || self.makeRoom(for: missing - excess, evicting: { $1.heldUntil <= now && !next.contains($0) })
            else {
                effects.timer = self.entries.values.map(\.heldUntil).filter { $0 > now }.min()
                return
            }
            self.turns.removeFirst()
            self.queued[account]?.removeFirst()
            if self.queued[account]?.isEmpty == true { self.queued[account] = nil } else { self.turns.append(account) }
            self.admit(next, now: now, effects: &effects)
        }
    }

    private mutating func admit(_ demand: Demand, now: Instant, effects: inout Effects) {
        for block in demand {
            if self.entries[block] == nil { self.download(block, now: now, effects: &effects) }
            self.entries[block]?.pins += 1
        }
        self.loading.append(demand)
        if self.isComplete(demand) { self.end([demand], now: now, effects: &effects) }
    }

    private mutating func download(_ block: SegmentBlock, now: Instant, effects: inout Effects) {
        self.useCount += 1
        self.entries[block] = Entry(use: self.useCount, usedAt: now)
        self.byteCount += self.cost(of: block)
        effects.downloads.append(block)
    }

    private mutating func end(_ demands: [Demand], now: Instant, effects: inout Effects) {
        for demand in demands {
            self.open.remove(demand)
            self.loading.removeAll { $0 == demand }
            for block in demand {
                self.entries[block]?.pins -= 1
                self.entries[block]?.heldUntil = now + Self.holdTime
                self.mark(block, isSpent: false)
            }
        }
        effects.ended += demands
    }

    private mutating func mark(_ block: SegmentBlock, isSpent: Bool) {
        guard let wasSpent = self.entries[block]?.isSpent else { return }
        if wasSpent, let index = self.spentBlocks.firstIndex(of: block) { self.spentBlocks.remove(at: index) }
        if isSpent { self.spentBlocks.append(block) }
        self.entries[block]?.isSpent = isSpent
        precondition(self.spentBlocks.count <= self.entries.count, "each spent block is listed once")
    }

    /// Evicts blocks, first the spent ones and then the least recently used, or none if that would not be enough.
    private mutating func makeRoom(for bytes: Int, evicting isAllowed: (SegmentBlock, Entry) -> Bool) -> Bool {
        guard self.byteCount + bytes > self.capacity else { return true }
        // A loop gets here twice for each small segment, and a search would cost more than the rest of the read.
        if let block = self.spentBlocks.first, let entry = self.entries[block], entry.isEvictable,
            isAllowed(block, entry), self.byteCount + bytes - self.cost(of: block) <= self.capacity
        {
            self.remove(block)
            return true
        }
        self.searchCount += 1
        var candidates: [(block: SegmentBlock, rank: (Int, UInt64))] = []
        var evictableBytes = 0
        for (block, entry) in self.entries where entry.isEvictable && isAllowed(block, entry) {
            candidates.append((block: block, rank: (entry.isSpent ? 0 : 1, entry.use)))
            evictableBytes += self.cost(of: block)
        }
        guard self.byteCount + bytes - evictableBytes <= self.capacity else { return false }
        // One block is usually enough, so the candidates are not sorted.
        while self.byteCount + bytes > self.capacity,
            let first = candidates.indices.min(by: { candidates[$0].rank < candidates[$1].rank })
        {
            self.remove(candidates.remove(at: first).block)
        }
        return true
    }

    private mutating func remove(_ block: SegmentBlock) {
        self.mark(block, isSpent: false)
        if self.entries.removeValue(forKey: block) != nil { self.byteCount -= self.cost(of: block) }
    }
}
