import Core
import Replication
import Testing

@Suite("The division of the page cache")
struct CacheSizesTests {
    private func limits(_ demands: [(user: String, blocks: Int)]) -> [CacheSizes] {
        CacheSizes(hot: 120, cold: 120, tail: 120).divided(
            among: demands.map { CacheDemand(CacheSizes(hot: $1, cold: $1, tail: $1), for: Account(of: $0)) })
    }

    @Test("A replica may grow into what the others leave")
    func spare() {
        #expect(self.limits([]) == [])
        #expect(self.limits([("a", 0)]).map(\.hot) == [120])
        #expect(self.limits([("a", 10), ("a", 20), ("a", 30)]).map(\.hot) == [90, 90, 90])
        #expect(self.limits([("a", 20), ("b", 120), ("c", 70)]).map(\.hot) == [50, 50, 50])
    }

    @Test("An account gets no more by reading more partitions, or through sub-accounts")
    func greedyAccount() {
        let greedy = CacheSizes(hot: 20, cold: 20, tail: 30)
        #expect(
            self.limits([("a", 120), ("a.x", 120), ("a.y", 120), ("b", 120)])
                == [greedy, greedy, greedy, CacheSizes(hot: 60, cold: 60, tail: 30)])
    }

    @Test("The budget is used also if there are more replicas than blocks")
    func remainder() {
        let limits = self.limits(Array(repeating: ("a", 8), count: 200))
        #expect(limits.reduce(into: CacheSizes(), +=) == CacheSizes(hot: 120, cold: 120, tail: 120))
    }

    @Test("All logs together stay within each budget, wherever their readers are", arguments: 0..<20 as Range<UInt64>)
    func wholeBroker(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        func any(below end: Int) -> Int { Int.random(in: 0..<end, using: &random) }
        let budget = CacheSizes(hot: any(below: 120), cold: any(below: 30), tail: any(below: 30))
        let (extent, now) = (CachedLog.Extent(blocks: 0..<61, writtenEnd: 60), Instant(nanoseconds: 0))
        var logs = (0..<4).map { _ in CachedLog(blocks: 0..<1 + any(below: 60)) }
        let starts = (0..<8).map { _ in any(below: 2) * any(below: 40) }
        for step in 0..<12 {
            for (reader, start) in starts.enumerated() {
                let id = LogReader.consumer(connection: UInt64(reader), Account(of: "u\(reader % 3)"))
                _ = logs[reader / 2].read(start + step..<start + step + 1 + any(below: 5), of: 0..<61, by: id, now: now)
            }
            let demands = logs.indices.compactMap { logs[$0].demand(in: extent, budget: budget, now: now) }
            var kept = CacheSizes()
            for (index, limit) in budget.divided(among: demands).enumerated() {
                kept += logs[index].trim(extent, to: limit, of: budget, readsAhead: true, now: now).kept
            }
            #expect(
                demands.count == 4 && kept.hot <= budget.hot && kept.cold <= budget.cold && kept.tail <= budget.tail)
        }
    }
}
