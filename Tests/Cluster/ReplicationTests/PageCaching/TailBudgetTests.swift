import Replication
import Testing

@Suite("The default budget of the tail")
struct TailBudgetTests {
    /// Between 10 and 320 blocks, with a reserve of 160.
    private var budget = TailBudget(memory: 1280, growthMax: 320)

    private mutating func update(hot: Int = 0, tail: Int, free: Int = 960, wasDiskBehind: Bool = false) -> Int {
        self.budget.update(kept: CacheSizes(hot: hot, tail: tail), free: free, wasDiskBehind: wasDiskBehind)
        return self.budget.blockCount
    }

    @Test("grows into free memory, up to a quarter of all memory")
    mutating func growth() {
        #expect(self.budget.blockCount == 10)
        #expect(self.update(tail: 10) == 60)
        #expect(self.update(hot: 50, tail: 10) == 110)
        #expect(self.update(tail: 110, free: .max) == 320)
    }

    @Test("grows by a limited step, however much was written")
    mutating func step() {
        self.budget = TailBudget(memory: 1280, growthMax: 8)
        for expected in [18, 26] { #expect(self.update(hot: 200, tail: 10) == expected) }
    }

    @Test("keeps what is cached without growing, until the disks have kept up for a while")
    mutating func pressure() {
        #expect(self.update(tail: 100) == 150)
        #expect(self.update(tail: 120, wasDiskBehind: true) == 120)
        for expected in [120, 120, 120, 120, 200] { #expect(self.update(hot: 30, tail: 120) == expected) }
    }

    @Test("gives back what the reserve lacks, down to its minimum")
    mutating func shortage() {
        #expect(self.update(tail: 200, free: 100) == 140)
        #expect(self.update(tail: 140, free: .min) == 10)
    }
}
