import Core
import Replication
import Testing
import Wire

@Suite("The cache of cold reads")
struct BlockCacheTests {
    private typealias Cache = BlockCache<Int>

    private static let partition = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0)
    private static let account = Account(of: "acme")
    private static let start = Instant(nanoseconds: 0)

    private static func block(_ number: Int, size: Int = 100) -> SegmentBlock {
        SegmentBlock(partition: Self.partition, segment: ObjectID(epoch: 0, number: Int64(number)), range: 0..<size)
    }

    private static func effects(_ step: (inout Cache.Effects) -> Void) -> Cache.Effects {
        var effects = Cache.Effects()
        step(&effects)
        return effects
    }

    /// A cache of 200 bytes in which the blocks 0 and 1 have just arrived.
    private static func full() -> Cache {
        var (cache, effects) = (Cache(capacity: 200), Cache.Effects())
        for number in 0..<2 {
            _ = cache.demand([Self.block(number)], for: Self.account, now: Self.start, effects: &effects)
            cache.arrived(Self.block(number), content: number, now: Self.start, effects: &effects)
        }
        return cache
    }

    @Test("readers share a download, and a demand ends when all its blocks are here")
    func sharing() {
        var cache = Cache(capacity: 200)
        let (first, second) = (Self.block(0), Self.block(1))
        let steps = [
            Self.effects { _ = cache.demand([first], for: Self.account, now: Self.start, effects: &$0) },
            Self.effects { _ = cache.demand([first, second], for: Self.account, now: Self.start, effects: &$0) },
            Self.effects { cache.arrived(first, content: 0, now: Self.start, effects: &$0) },
            Self.effects { cache.arrived(second, content: 1, now: Self.start, effects: &$0) },
        ]
        #expect(steps.map(\.downloads) == [[first], [second], [], []])
        #expect(steps.map(\.ended) == [[], [], [[first]], [[first, second]]])
    }

    @Test("a block that has just arrived is not evicted before its reader has had time for it")
    func holding() {
        var cache = Self.full()
        let waiting = Self.effects {
            _ = cache.demand([Self.block(2)], for: Self.account, now: Self.start, effects: &$0)
        }
        #expect(waiting.downloads == [] && waiting.timer == Self.start + Cache.holdTime)
        let later = Self.effects { cache.timerFired(now: Self.start + Cache.holdTime, effects: &$0) }
        #expect(later.downloads == [Self.block(2)] && cache.byteCount == 200)
    }

    @Test("an account that has asked for all it may is not served before another one")
    func turns() {
        var (cache, effects) = (Self.full(), Cache.Effects())
        let refused = (3..<20_000).first {
            !cache.demand([Self.block($0)], for: Self.account, now: Self.start, effects: &effects)
        }
        #expect(refused == 10_003)
        _ = cache.demand([Self.block(2)], for: Account(of: "other"), now: Self.start, effects: &effects)
        cache.timerFired(now: Self.start + Cache.holdTime, effects: &effects)
        #expect(effects.downloads == [Self.block(3), Self.block(2)])
    }

    @Test("reading ahead evicts only what was read to its end")
    func readingAhead() {
        var (cache, effects) = (Self.full(), Cache.Effects())
        let now = Self.start + Cache.holdTime
        let before = cache.readAhead(Self.block(2), now: now, effects: &effects)
        cache.spent(Self.block(1), now: now, effects: &effects)
        let after = cache.readAhead(Self.block(2), now: now, effects: &effects)
        let kept = cache.contents(of: [Self.block(0)], now: now)
        #expect(!before && after && kept == [0])
    }

    @Test("a full cache gives up its least recently used spent block without a search")
    func spentOrder() {
        var cache = Self.full()
        var effects = Cache.Effects()
        for number in 0..<2 { cache.spent(Self.block(number), now: Self.start, effects: &effects) }
        for number in 2..<10 {
            let kept = cache.contents(of: [Self.block(0)], now: Self.start)
            let hasRoom = cache.readAhead(Self.block(number), now: Self.start, effects: &effects)
            #expect(hasRoom && kept == [0])
            cache.arrived(Self.block(number), content: number, now: Self.start, effects: &effects)
            cache.spent(Self.block(number), now: Self.start, effects: &effects)
        }
        #expect(cache.searchCount == 0)
        #expect(cache.byteCount == 200)
    }

    @Test("a demand that is larger than the cache gets it alone, and a failed download ends its demand")
    func oversize() {
        var cache = Self.full()
        let (large, now) = (Self.block(2, size: 500), Self.start + Cache.holdTime)
        let admitted = Self.effects { _ = cache.demand([large], for: Self.account, now: now, effects: &$0) }
        #expect(admitted.downloads == [large] && cache.byteCount == 500)
        let failed = Self.effects { cache.drop(large, now: now, effects: &$0) }
        #expect(failed.ended == [[large]] && cache.byteCount == 0)
    }

    @Test(
        "twenty readers that need two blocks at a time all finish in a cache of five",
        arguments: 1...5 as ClosedRange<UInt64>)
    func progress(seed: UInt64) {
        var (cache, random, now) = (Cache(capacity: 500), SeededRandom(seed: seed), Self.start)
        var (positions, inFlight) = (Array(repeating: 0, count: 20), [SegmentBlock]())
        for _ in 0..<400 where positions.contains(where: { $0 < 5 }) {
            var effects = Cache.Effects()
            now = now + .milliseconds(300)
            cache.timerFired(now: now, effects: &effects)
            for reader in positions.indices.shuffled(using: &random) where positions[reader] < 5 {
                let blocks = [Self.block(reader * 10 + 9), Self.block(reader * 10 + positions[reader])]
                if cache.contents(of: blocks, now: now) == nil {
                    _ = cache.demand(blocks, for: Self.account, now: now, effects: &effects)
                } else {
                    positions[reader] += 1
                    cache.spent(blocks[1], now: now, effects: &effects)
                }
            }
            for block in inFlight {
                if Int.random(in: 0..<10, using: &random) == 0 {
                    cache.drop(block, now: now, effects: &effects)
                } else {
                    cache.arrived(block, content: 0, now: now, effects: &effects)
                }
            }
            inFlight = effects.downloads
            #expect(cache.byteCount <= 500)
        }
        #expect(Set(positions) == [5])
    }

    @Test("slices end at the starts of batches, and the window doubles and halves within its limits")
    func slicesAndWindows() {
        let slices = SegmentSlices(batchBytes: 1000, sliceBytes: 100, batchStarts: [60, 120, 150, 700, -5, 5000])
        #expect(slices.slices(from: 0) == [0..<120, 120..<700, 700..<1000])
        #expect(slices.slices(from: 700) == [700..<1000])
        let ahead = ReadAhead(sliceBytes: 4, windowMax: 32)
        #expect([0, 4, 32].map { ahead.window(after: $0, isMemoryShort: false) } == [4, 8, 32])
        #expect([4, 32].map { ahead.window(after: $0, isMemoryShort: true) } == [4, 16])
    }
}
