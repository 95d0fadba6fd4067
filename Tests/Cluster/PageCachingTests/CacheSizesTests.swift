import ApusCore
import PageCaching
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
}
