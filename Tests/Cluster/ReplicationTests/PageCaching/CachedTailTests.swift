import Core
import Replication
import Testing

struct CachedTailTests {
    private var tail = CachedTail()

    /// Whether an append at each time goes through the page cache.
    private mutating func appends(at times: Int64...) -> [Bool] {
        times.map { self.tail.appends(at: Offset($0), now: Timestamp($0)) }
    }

    @Test("A reader counts from the next append on, a follower for a second and a consumer for a minute")
    mutating func lifetimes() {
        #expect(self.appends(at: 0) == [false])
        self.tail.note(.follower)
        #expect(self.appends(at: 5000, 5999, 6000) == [true, true, false])
        self.tail.note(.consumer)
        self.tail.note(.follower)
        #expect(self.appends(at: 10_000) == [true])
        self.tail.note(.follower)
        #expect(self.appends(at: 20_000, 69_999, 70_000) == [true, true, false])
    }

    @Test("Only records of the last two seconds are fresh, also under a steady load and if the clock goes back")
    mutating func age() {
        #expect(!self.tail.isFresh(from: 0, now: 0))
        self.tail.note(.consumer)
        for step: Int64 in 0...50 { _ = self.tail.appends(at: Offset(step), now: Timestamp(100 * step)) }
        let tail = self.tail
        #expect([39, 40, 50].map { tail.isFresh(from: $0, now: 5000) } == [false, true, true])
        #expect([3999, 6999, 7000].map { tail.isFresh(from: 50, now: $0) } == [false, true, false])
    }

    @Test(
        "No read is fresh that has an old record, or one that may be out of the page cache",
        arguments: 1...20 as ClosedRange<UInt64>)
    mutating func random(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        // By offset. An append without readers may bypass the cache, and lets a write-out evict all earlier records.
        var records: [(time: Timestamp, isCached: Bool)] = []
        var now: Timestamp = 0
        var freshCount = 0
        for _ in 0..<200 {
            now = now + Int64.random(in: 0...700, using: &random)
            if Int.random(in: 0..<3, using: &random) == 0 { self.tail.note(.follower) }
            if Int.random(in: 0..<10, using: &random) == 0 { records.removeLast(min(records.count, 3)) }
            let isCached = self.tail.appends(at: Offset(Int64(records.count)), now: now)
            records.append((now, true))
            if !isCached { records = records.map { ($0.time, false) } }
            for start in records.indices.suffix(20) where self.tail.isFresh(from: Offset(Int64(start)), now: now) {
                freshCount += 1
                #expect(records[start...].allSatisfy { $0.isCached && now - $0.time < 2000 })
            }
        }
        #expect(freshCount > 0)
    }

    @Test("records are read again only behind the furthest consumer")
    func readAgain() {
        var tail = CachedTail()
        let offsets: [Offset] = [0, 0, 10, 0, 9, 10, 11]
        let answers = offsets.map { tail.isReadAgain(from: $0) }
        #expect(answers == [false, false, false, true, true, false, false])
    }
}
