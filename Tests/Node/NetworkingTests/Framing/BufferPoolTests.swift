import System
import Testing
import Wire

@testable import Networking

@Suite("Buffer pool")
struct BufferPoolTests {
    /// Borrows a buffer and returns it to the pool while a slice refers to it.
    private static func share(_ size: Int, of pool: BufferPool) -> ByteSlice {
        let slice = ByteSlice(storage: pool.lend(size), start: 0, count: 1)
        var slot: ByteStorage? = slice.storage
        pool.takeBack(&slot)
        return slice
    }

    @Test("a shared buffer is lent again only after its last slice is gone")
    func reuse() {
        let machine = VirtualMachine()
        machine.loop.execute {
            let pool = BufferPool(loop: machine.loop)
            let size = ReceiveSize.smallest
            let address = withExtendedLifetime(Self.share(size, of: pool)) { (slice: ByteSlice) in
                let address = slice.storage.base
                let other = pool.lend(size).base
                #expect(other != address && pool.retainedBytes == size)
                return address
            }
            let reused = pool.lend(size).base
            #expect(reused == address && pool.retainedBytes == 0)
        }
        machine.run()
    }

    @Test("the pool waits for at most 32 shared buffers and 64 MiB", arguments: [(16_384, 32), (4_194_304, 16)])
    func limits(size: Int, keptCount: Int) {
        let machine = VirtualMachine()
        machine.loop.execute {
            let pool = BufferPool(loop: machine.loop)
            let slices = (0...keptCount).map { _ in Self.share(size, of: pool) }
            #expect(pool.retainedBytes == keptCount * size)
            withExtendedLifetime(slices) {}
        }
        machine.run()
    }
}
