import Testing
import Wire

@testable import Log

@Suite("The end of a segment in memory")
struct HeldBatchesTests {
    /// Pieces of equal size from position 0 on, each filled with its index.
    private func held(count: Int, size: Int, notKept: Int? = nil) -> HeldBatches {
        var held = HeldBatches()
        for index in 0..<count {
            let bytes = ByteSlice([UInt8](repeating: UInt8(index), count: size))
            held.append(bytes, at: index * size, isKept: index != notKept)
        }
        return held
    }

    private func starts(_ held: HeldBatches, at position: Int) -> Bool {
        held.region(at: position - 1, count: 1) == nil && held.region(at: position, count: 1) != nil
    }

    @Test("a region spans pieces, and outlives their release")
    func region() throws {
        var held = self.held(count: 4, size: 2)
        #expect(held.region(at: 8, count: 1) == nil)
        let region = try #require(held.region(at: 3, count: 4))
        held.release(below: 8, keepsLatest: false)
        #expect(held.isEmpty)
        #expect(try region.contents().array == [1, 2, 2, 3])
    }

    @Test("unwritten pieces stay, whatever their number and size")
    func unwritten() {
        var held = self.held(count: 100, size: 1000, notKept: 50)
        held.release(below: 2000, keepsLatest: false)
        #expect(self.starts(held, at: 2000))
    }

    @Test("at most 32 written pieces and 64 KiB stay", arguments: [(10, 32), (16_384, 4)])
    func latest(size: Int, keptCount: Int) {
        var held = self.held(count: 50, size: size)
        held.release(below: 40 * size, keepsLatest: true)
        #expect(self.starts(held, at: (40 - keptCount) * size))
    }

    @Test("a piece that may not stay takes the earlier pieces with it")
    func noGap() {
        var held = self.held(count: 4, size: 10, notKept: 1)
        held.release(below: 40, keepsLatest: true)
        #expect(self.starts(held, at: 20))
        #expect(held.region(at: 0, count: 1) == nil)
    }
}
