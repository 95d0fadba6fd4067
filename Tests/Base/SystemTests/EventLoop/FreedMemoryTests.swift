import Glibc
import System
import Testing

@Suite(.disabled(if: getenv("APUS_SANITIZER") != nil, "Sanitizers have their own allocator"))
struct FreedMemoryTests {
    /// In a process of its own: other tests may leave free blocks of any size in the heap.
    @Test("Large blocks have memory of their own, also after one of their size was freed")
    func largeBlocks() async {
        await #expect(processExitsWith: .success) {
            FreedMemory.returnToSystem()
            let size = 24 << 20
            let pageSize = UInt(sysconf(Int32(_SC_PAGESIZE)))
            for _ in 0..<4 {
                let blocks = (0..<3).map { _ in UnsafeMutableRawPointer.allocate(byteCount: size, alignment: 16) }
                // A block that was mapped alone begins right after its header of 16 bytes.
                #expect(blocks.map { UInt(bitPattern: $0) % pageSize } == [16, 16, 16])
                for block in blocks { block.deallocate() }
            }
        }
    }

    @Test("Free pages below a block in use are returned")
    func pagesBetweenBlocks() async {
        await #expect(processExitsWith: .success) {
            FreedMemory.returnToSystem()
            let size = 64 << 10
            let blocks = (0..<1000).map { _ in
                let block = UnsafeMutableRawPointer.allocate(byteCount: size, alignment: 16)
                memset(block, 1, size)
                return block
            }
            for block in blocks.dropLast() { block.deallocate() }
            /// The pages of the freed blocks that still have memory.
            func residentPages() -> Int {
                let pageSize = sysconf(Int32(_SC_PAGESIZE))
                let start = (Int(bitPattern: blocks[1]) + pageSize - 1) / pageSize * pageSize
                let count = (Int(bitPattern: blocks[998]) - start) / pageSize
                var pages = [UInt8](repeating: 0, count: count)
                #expect(mincore(UnsafeMutableRawPointer(bitPattern: start), count * pageSize, &pages) == 0)
                return pages.count { $0 & 1 != 0 }
            }
            #expect(residentPages() > 15_000)
            FreedMemory.trim()
            #expect(residentPages() < 10)
            blocks[999].deallocate()
        }
    }

    @Test("The heap is trimmed once when a small growth has ended")
    func steadyGrowth() {
        var trimming = HeapTrimming(residentBytes: 0)
        let due = (0..<20).filter { _ in trimming.isDue(residentBytes: HeapTrimming.steadyGrowthMin) }
        #expect(due == [HeapTrimming.steadyChecksMin])
    }

    @Test("The heap is trimmed whenever the process has grown, and memory in use counts once")
    func growth() {
        let growth = HeapTrimming.growthMin
        var trimming = HeapTrimming(residentBytes: 100)
        func isDue(_ residentBytes: Int) -> Bool { trimming.isDue(residentBytes: residentBytes) }
        #expect(!isDue(growth + 99))
        #expect(isDue(growth + 100))
        trimming.trimmed(residentBytes: growth)
        #expect(!isDue(growth + 100))
        #expect(!isDue(50))
        #expect(isDue(growth + 50))
    }
}
