import Core
import Testing

@testable import Replication

extension CachedLog.OnRead {
    fileprivate static let hit = Self(isHit: true, isTrimDue: false)
    fileprivate static let hitAndTrim = Self(isHit: true, isTrimDue: true)
    fileprivate static let miss = Self(isHit: false, isTrimDue: true)
}

@Suite("The cached blocks of a log")
struct CachedLogTests {
    private var cache = CachedLog(blocks: 0..<1)
    private var blocks = 0..<101
    private var budget = CacheSizes(hot: 200, cold: 20, tail: 5)
    private var now = Instant(nanoseconds: 0)

    @discardableResult
    private mutating func read(_ block: Int, by reader: UInt64 = 1) -> CachedLog.OnRead {
        self.cache.read(
            block..<block + 1, of: self.blocks, by: .consumer(connection: reader, Account(of: "u\(reader)")),
            now: self.now)
    }

    @discardableResult
    private mutating func trim(to limit: CacheSizes? = nil, writtenEnd: Int? = nil, upload: Int? = nil)
        -> CachedLog.OnTrim
    {
        let extent = CachedLog.Extent(
            blocks: self.blocks, writtenEnd: writtenEnd ?? self.blocks.upperBound - 1, upload: upload)
        return self.cache.trim(extent, to: limit ?? self.budget, of: self.budget, readsAhead: true, now: self.now)
    }

    private mutating func demand(upload: Int? = nil) -> CacheDemand? {
        self.cache.demand(
            in: .init(blocks: self.blocks, writtenEnd: 100, upload: upload), budget: self.budget, now: self.now)
    }

    @Test("Without readers, the tail stays, and so does what is not on the disk")
    mutating func tail() {
        #expect(self.trim(writtenEnd: 50) == .init(release: [0..<45], kept: CacheSizes(tail: 5)))
        #expect(self.trim() == .init(release: [45..<95], kept: CacheSizes(tail: 5)))
        #expect(self.trim() == .init(kept: CacheSizes(tail: 5)))
        #expect(self.trim(to: CacheSizes()) == .init(release: [95..<100]))
        #expect(self.demand() == nil)
    }

    @Test("What is ahead of the last reader stays, until that has been silent for its lifetime")
    mutating func laggingReader() {
        #expect([self.read(20), self.read(20), self.read(100, by: 2)] == [.hitAndTrim, .hit, .hit])
        self.now = self.now + .seconds(59)
        #expect(self.trim() == .init(release: [0..<15], kept: CacheSizes(hot: 79, tail: 5)))
        #expect(self.demand() == CacheDemand(CacheSizes(hot: 79, tail: 5), for: Account(of: "u1")))
        self.now = self.now + .seconds(1)
        #expect(self.trim() == .init(release: [15..<95], kept: CacheSizes(tail: 5)))
    }

    @Test("At the limit, the first reader keeps all, and the last one what it needs next")
    mutating func limit() {
        self.read(10)
        self.read(89, by: 2)
        #expect(self.trim(to: CacheSizes(hot: 30)) == .init(release: [0..<10, 31..<89], kept: CacheSizes(hot: 30)))
    }

    @Test("A cold reader reads further and further ahead, releases behind itself, and leaves the tail alone")
    mutating func coldReader() {
        self.budget.hot = 50
        self.trim()
        #expect([self.read(0), self.read(0)] == [.miss, .init(isHit: false, isTrimDue: false)])
        #expect(self.trim() == .init(kept: CacheSizes(tail: 5)))
        #expect(self.read(1) == .miss)
        #expect(self.trim() == .init(release: [0..<1], load: [2..<4], kept: CacheSizes(cold: 2, tail: 5)))
        for block in 2..<10 {
            #expect(self.read(block) == .hitAndTrim)
            self.trim()
        }
        self.read(10)
        #expect(self.trim() == .init(release: [9..<10], load: [18..<19], kept: CacheSizes(cold: 8, tail: 5)))
        #expect(self.read(30) == .miss)
        #expect(self.trim() == .init(release: [10..<19], kept: CacheSizes(tail: 5)))
    }

    @Test("What one reader has loaded stays for another one behind it")
    mutating func sharedLoads() {
        self.cache = CachedLog(blocks: self.blocks)
        for block in 0..<30 {
            self.read(block)
            self.read(0, by: 2)
            #expect(self.trim().release == [])
        }
    }

    @Test("Readers at the same place share one whole window", arguments: [8, 40] as [UInt64])
    mutating func sharedWindow(count: UInt64) {
        self.cache = CachedLog(blocks: self.blocks)
        for block in 0..<5 {
            for reader in 1...count { self.read(block, by: reader) }
        }
        #expect(self.trim().load == [5..<13])
    }

    @Test("A large response counts as hot, before what any reader needs later")
    mutating func largeResponse() {
        _ = self.cache.read(0..<25, of: self.blocks, by: .follower(2), now: self.now)
        self.read(50)
        #expect(
            self.trim(to: CacheSizes(hot: 10))
                == .init(release: [10..<23, 25..<50, 51..<100], kept: CacheSizes(hot: 10)))
    }

    @Test("What a late response may have read again is released once more, unless a reader needs it")
    mutating func sweeps() {
        self.read(100)
        self.trim(to: CacheSizes())
        #expect(self.demand() != nil)
        self.read(50)
        for expected in [[], [], [0..<50, 51..<100], [], []] {
            #expect(self.cache.sweep(now: self.now) == expected)
            self.now = self.now + .seconds(5)
        }
    }

    @Test("What is not uploaded stays, and what an upload has read from the disk goes")
    mutating func uploads() {
        self.budget.tail = 0
        #expect(self.trim(upload: 10) == .init(release: [0..<10], kept: CacheSizes(hot: 90)))
        self.read(100)
        #expect(self.demand(upload: 10) == CacheDemand(CacheSizes(hot: 90), for: Account(of: "u1")))
        self.trim(to: CacheSizes(), upload: 10)
        #expect(self.trim(upload: 40) == .init(release: [10..<40]))
    }

    @Test("Crowds of readers at both ends do not displace one in between")
    mutating func manyReaders() {
        self.budget = CacheSizes(hot: 30)
        for reader: UInt64 in 2...100 { self.read(0, by: reader) }
        self.read(69)
        for reader: UInt64 in 101...200 { self.read(90, by: reader) }
        #expect(self.trim().release == [2..<69])
    }

    @Test(
        "The effects keep a page cache within the limits, whatever happens to the log",
        arguments: 0..<20 as Range<UInt64>)
    mutating func random(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        func any(_ range: Range<Int>) -> Int { Int.random(in: range, using: &random) }
        var pages = Set(self.blocks)
        var positions = [0, 50, 100]
        self.trim(to: CacheSizes(tail: .max))
        for _ in 0..<200 {
            let start = self.blocks.lowerBound + any(0..<2)
            let end = max(start + 1, self.blocks.upperBound + any(-2..<6))
            pages = pages.union(min(self.blocks.upperBound, end - 1)..<end).intersection(start..<end)
            self.blocks = start..<end
            let reader = any(0..<3)
            positions[reader] += any(0..<2)
            if !self.blocks.contains(positions[reader]) { positions[reader] = any(self.blocks) }
            let outcome = self.read(positions[reader], by: UInt64(reader))
            if pages.insert(positions[reader]).inserted { #expect(outcome == .miss) }
            let limit = CacheSizes(hot: any(0..<60), cold: any(0..<9), tail: any(0..<9))
            let trim = self.trim(to: limit)
            #expect(pages.isSuperset(of: trim.release.joined()) && pages.isDisjoint(with: trim.load.joined()))
            pages = pages.subtracting(trim.release.joined()).union(trim.load.joined())
            #expect(pages.isSuperset(of: [positions[reader], end - 1]))
            #expect(pages.subtracting(positions + [end - 1]).count <= limit.hot + limit.cold + limit.tail)
        }
    }
}
