import Core
import Replication
import Testing

struct FreshTailTests {
    @Test("Only records of the last two seconds are fresh, also under a steady load and if the clock goes back")
    func age() {
        var tail = FreshTail()
        #expect(!tail.contains(0, inBlock: 0, now: 0))
        for step: Int64 in 0...50 { tail.appended(at: Offset(step), time: Timestamp(100 * step)) }
        #expect([39, 40, 50].map { tail.contains($0, inBlock: 0, now: 5000) } == [false, true, true])
        #expect([3999, 6999, 7000].map { tail.contains(50, inBlock: 0, now: $0) } == [false, true, false])
    }

    @Test("Records that have bypassed the page cache are neither fresh nor cached")
    func bypassed() {
        var log = CachedLog(blocks: 0..<1)
        log.fresh.appended(at: 0, time: 0)
        log.bypassed(from: 0..<2, to: 0..<4)
        #expect([3, 4].map { log.fresh.contains(0, inBlock: $0, now: 0) } == [false, true])
        let hits = [1, 2, 4].map {
            log.read($0..<$0 + 1, of: 0..<5, by: .follower(1), now: Instant(nanoseconds: 0)).isHit
        }
        #expect(hits == [true, false, true])
    }

    @Test("Blocks that have bypassed the page cache are swept, because their ends have not")
    func bypassedAreSwept() {
        var log = CachedLog(blocks: 0..<1)
        log.bypassed(from: 0..<2, to: 0..<4)
        let start = Instant(nanoseconds: 0)
        #expect([start, start + .seconds(10)].map { log.sweep(now: $0) } == [[], [2..<4]])
    }

    @Test("Records that were released from the page cache are not fresh")
    func released() {
        var log = CachedLog(blocks: 0..<1)
        log.fresh.appended(at: 0, time: 0)
        _ = log.trim(
            CachedLog.Extent(blocks: 0..<4, writtenEnd: 2), to: CacheSizes(), of: CacheSizes(), readsAhead: false,
            now: Instant(nanoseconds: 0))
        #expect([1, 2].map { log.fresh.contains(0, inBlock: $0, now: 0) } == [false, true])
    }
}
