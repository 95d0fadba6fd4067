import Core
import System
import TestSupport
import Testing
import Wire

@testable import Log

@Suite("The end of a segment in memory")
struct HeldBatchesTests {
    /// What the segment is going to have.
    private static let file = ByteSlice.noise(count: 4 << 20)
    /// Around the limits of small buffers and of blocks.
    private static let sizes = [1, 61, 100, 100, 2048, 4095, 9000, 16_384, 32_768, 65_535, 200_000]

    private var held = HeldBatches()
    /// The position of each append, and then the end. An index is the offset of its append.
    private var starts = [0]

    private var end: Int { self.starts[self.starts.count - 1] }

    private mutating func append(_ count: Int, frontCount: Int = 0) {
        let start = self.end
        let front = UnsafeRawBufferPointer(start: Self.file.pointer + start, count: frontCount)
        let back = Self.file[start + frontCount..<start + count]
        self.held.append(front, back, at: start, offset: Offset(Int64(self.starts.count - 1)))
        self.starts.append(start + count)
    }

    private func holds(_ position: Int) -> Bool { self.held.region(at: position, count: 1) != nil }

    @Test(
        "unwritten and unread bytes stay, others go, and a region keeps its bytes while their blocks are used again",
        arguments: 1...scaled(5, thorough: 100) as ClosedRange<UInt64>)
    mutating func model(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        self.starts = [Int.random(in: 0..<10_000, using: &random)]
        var writtenCount = 0
        var promised = self.end
        var regions: [FileRegion] = []
        while self.end < Self.file.count - 300_000 {
            let size = Self.sizes[Int.random(in: Self.sizes.indices, using: &random)]
            let count = size + Int.random(in: 0...1, using: &random)
            self.append(count, frontCount: Bool.random(using: &random) ? min(count, 61) : 0)
            let start = Int.random(in: promised..<self.end, using: &random)
            let length = Int.random(in: 1...self.end - start, using: &random)
            let region = self.held.region(at: start, count: length)
            regions.append(try #require(region))
            guard Bool.random(using: &random) else { continue }

            writtenCount = Int.random(in: writtenCount..<self.starts.count, using: &random)
            let written = self.starts[writtenCount]
            let readCount = Int.random(in: 0...writtenCount, using: &random)
            let readers: [Offset?] = [nil, Offset(.max), Offset(Int64(readCount))]
            let kind = Int.random(in: readers.indices, using: &random)
            self.held.release(below: written, readFrom: readers[kind])
            promised = max(promised, kind == 2 ? self.starts[readCount] : written)
            let rest = self.held.slices(at: promised, count: self.end - promised)
            #expect(rest.map(\.count).reduce(0, +) == self.end - promised)
            if kind == 0 { #expect(self.held.capacity(below: written) == 0) }
            if kind < 2 { #expect(!self.holds(written - (64 << 10) - 1)) }
        }
        for region in regions {
            let isIntact = try region.contents() == Self.file[Int(region.offset)..<Int(region.offset) + region.count]
            try #require(isIntact, "\(region.count) bytes at \(region.offset)")
        }
    }

    @Test(
        "a large append is aligned in memory as in the file, also after a small one", arguments: [0, 1, 4095, 70_000])
    mutating func alignment(start: Int) {
        self.starts = [start]
        for count in [100, 40_000, 7, 300_000] { self.append(count) }
        var position = start + 100
        for slice in self.held.slices(at: position, count: self.end - position) {
            #expect((Int(bitPattern: slice.pointer) - position) % OpenFile.blockBytes == 0)
            position += slice.count
            #expect(position == self.end || position % OpenFile.blockBytes == 0)
        }
        #expect(position == self.end)
    }

    @Test("eight small appends share a buffer, and the latest four buffers stay for readers")
    mutating func latest() {
        for _ in 0..<80 { self.append(100) }
        self.held.release(below: 8000, readFrom: Offset(.max))
        #expect(!self.holds(4799) && self.holds(4800))
        #expect(self.held.capacity(below: 8000) == 3200)
    }
}
