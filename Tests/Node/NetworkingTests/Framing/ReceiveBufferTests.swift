import System
import Testing
import Wire

@testable import Networking

@Suite("Receive buffer")
struct ReceiveBufferTests {
    @Test("a buffer that is too small for its frame is reused")
    func growth() {
        let machine = VirtualMachine()
        machine.loop.execute {
            let pool = BufferPool(loop: machine.loop)
            var buffer = ReceiveBuffer()
            let first = buffer.room(total: 4, size: 1 << 20, pool: pool)
            first.storeBytes(of: 7, as: UInt8.self)
            buffer.received(1000)
            let second = buffer.room(total: 3 << 20, size: 1 << 20, pool: pool)
            #expect(pool.retainedBytes == 1 << 20)
            #expect(second.count == 3 << 20 - 1000)
            #expect(second.baseAddress?.advanced(by: -1000).load(as: UInt8.self) == 7)
        }
        machine.run()
    }

    @Test("a buffer that waits keeps its bytes in a small one")
    func shrinking() {
        let machine = VirtualMachine()
        machine.loop.execute {
            let pool = BufferPool(loop: machine.loop)
            var buffer = ReceiveBuffer()
            buffer.room(total: 4, size: 1 << 20, pool: pool).copyBytes(from: [1, 2, 3])
            buffer.received(3)
            buffer.shrink(pool: pool)
            #expect(pool.retainedBytes == 1 << 20)
            #expect(buffer.take(0..<3).array == [1, 2, 3])
        }
        machine.run()
    }
}
