import Networking
import Synchronization
import Testing

@Suite("The memory of requests")
struct RequestMemoryTests {
    @Test("requests wait in their order while no memory is left")
    func order() {
        let memory = RequestMemory(bytesMax: 100)
        let admitted = Mutex<[Int]>([])
        let claims = [60, 60, 70, 10, 50, 10].enumerated().map { index, bytes in
            memory.claim(bytes) { admitted.withLock { $0.append(index) } }
        }
        #expect(claims.map(\.mustWait) == [false, false, true, true, true, true])
        var steps: [[Int]] = []
        for index in [3, 0, 1, 2] {
            memory.release(claims[index].claim)
            steps.append(admitted.withLock { $0 })
        }
        #expect(steps == [[], [2], [2, 4], [2, 4, 5]])
    }

    @Test("a large request waits for memory, a small one does not, and a closed connection returns its memory")
    func connections() throws {
        let test = try TestNetwork()
        let memory = RequestMemory(bytesMax: 1)
        let handler = TestHandler.echo()
        let listener = try test.listen(handler) { $0.requestMemory = memory }
        let payload = [UInt8](repeating: 7, count: 40_000)
        let held = memory.claim(1) {}.claim
        let (leaving, large, small) = (
            RawClient(port: listener.port), RawClient(port: listener.port), RawClient(port: listener.port)
        )
        leaving.send(Array(frame(payload).prefix(100)))
        large.send(frame(payload) + frame(payload))
        // Each loop has seen the earlier connections when it answers twice.
        for client in [small, RawClient(port: listener.port), small] {
            client.send(frame([1]))
            #expect(client.receiveFrame() == [1])
        }
        #expect(!large.hasReceived)
        leaving.disconnect()
        memory.release(held)
        #expect([large.receiveFrame(), large.receiveFrame()] == [payload, payload])
    }
}
