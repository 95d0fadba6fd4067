import Core
import Testing

/// Each test has a process of its own, because all tests of a process share the blocks.
struct RecycledBlocksTests {
    /// Blocks whose bytes are all 1.
    private static func blocks(_ count: Int) -> [ByteStorage] {
        (0..<count).map { _ in
            let block = ByteStorage.block()
            block.base.initializeMemory(as: UInt8.self, repeating: 1, count: block.capacity)
            return block
        }
    }

    /// A block that was returned to the system comes back with zeros.
    private static func hasItsBytes(_ block: ByteStorage) -> Bool { block.base.load(as: UInt8.self) == 1 }

    @Test("A block has one owner, also after it was released or trimmed")
    func oneOwner() async {
        await #expect(processExitsWith: .success) {
            var held: [ByteStorage] = []
            for trimCount in 0...2 {
                _ = RecycledBlocksTests.blocks(40)
                for _ in 0..<trimCount { RecycledBlocks.trim() }
                held += RecycledBlocksTests.blocks(100)
            }
            let addresses = Set(held.map { Int(bitPattern: $0.base) })
            #expect(addresses.count == 300)
            #expect(addresses.allSatisfy { $0 % RecycledBlocks.blockBytes == 0 })
        }
    }

    @Test("The latest block is used again, and only blocks that were free between two trims lose their memory")
    func trimming() async {
        await #expect(processExitsWith: .success) {
            let inUse = RecycledBlocksTests.blocks(1)
            _ = RecycledBlocksTests.blocks(3)
            RecycledBlocks.trim()
            #expect(RecycledBlocksTests.hasItsBytes(ByteStorage.block()))
            RecycledBlocks.trim()
            let again = (0..<3).map { _ in ByteStorage.block() }
            let kept = (inUse + again).map { RecycledBlocksTests.hasItsBytes($0) }
            #expect(kept == [true, true, false, false])
            #expect(!RecycledBlocks.hasFree)
            withExtendedLifetime(inUse + again) {}
        }
    }
}
