import Core
import Glibc
import TestSupport
import Testing

@testable import System

@Suite("Pieces of memory for one call")
struct GatheredBytesTests {
    private let block = ByteSlice(storage: .block(), start: 0, count: RecycledBlocks.blockBytes)

    private func gathered(_ ranges: [Range<Int>], of memory: ByteSlice) -> GatheredBytes {
        var gathered = GatheredBytes()
        for range in ranges { gathered.append(memory[range]) }
        return gathered
    }

    private func aligned(_ ranges: Range<Int>..., at offset: Int) -> Range<Int> {
        self.gathered(ranges, of: self.block).alignedPositions(at: offset)
    }

    @Test("pieces that adjoin in memory become one")
    func joining() {
        let gathered = self.gathered([0..<3, 3..<3, 3..<5, 6..<8, 0..<1], of: self.block)
        #expect(gathered.pieces.map(\.iov_len) == [5, 2, 1])
        #expect(gathered.count == 8)
    }

    @Test("every range has the bytes at its positions")
    func ranges() {
        let memory = ByteSlice.noise(count: 20)
        defer { withExtendedLifetime(memory) {} }
        let ranges = [10..<13, 0..<1, 15..<19]
        let whole = ranges.flatMap { memory[$0].array }
        for start in 0...whole.count {
            for end in start...whole.count {
                let part = self.gathered(ranges, of: memory)[start..<end]
                let bytes = part.pieces.flatMap { UnsafeRawBufferPointer(start: $0.iov_base, count: $0.iov_len) }
                #expect(bytes == Array(whole[start..<end]))
                #expect(part.count == end - start)
            }
        }
    }

    @Test("whole blocks of the file count only where they are whole blocks in memory")
    func alignment() {
        #expect(self.aligned(0..<8192, at: 4096) == 0..<8192)
        #expect(self.aligned(96..<12_300, at: 4096 + 96) == 4000..<12_192)
        #expect(self.aligned(96..<8191, at: 96).isEmpty)
        #expect(self.aligned(0..<20_000, at: 1).isEmpty)
        #expect(self.aligned(1..<20_000, at: 0).isEmpty)
    }

    @Test("a series goes on through pieces that end with a block, and the longest one is chosen")
    func series() {
        #expect(self.aligned(96..<8192, 16_384..<20_500, at: 96) == 4000..<12_192)
        // The second block of the file is in two pieces, or in a piece that is not aligned.
        #expect(self.aligned(0..<4100, 16_388..<28_672, at: 0) == 8192..<16_384)
        #expect(self.aligned(0..<4096, 8193..<12_289, 16_384..<24_576, at: 0) == 8192..<16_384)
        #expect(self.aligned(0..<8192, 8193..<12_289, 16_384..<20_480, at: 0) == 0..<8192)
    }
}
