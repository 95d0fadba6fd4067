import Core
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
            memory.claim(bytes, for: Account(of: "a")) { admitted.withLock { $0.append(index) } }
        }
        #expect(claims.map(\.mustWait) == [false, false, true, true, true, true])
        var steps: [[Int]] = []
        for index in [3, 0, 1, 2] {
            memory.release(claims[index].claim)
            steps.append(admitted.withLock { $0 })
        }
        #expect(steps == [[], [2], [2, 4], [2, 4, 5]])
    }

    @Test("an account that holds nothing passes the others, up to twice the limit")
    func accounts() {
        let memory = RequestMemory(bytesMax: 100)
        let admitted = Mutex<[Int]>([])
        let claims = [("a", 100), ("a", 10), ("b", 100), ("b", 10), ("c", 10)].enumerated().map { index, request in
            memory.claim(request.1, for: Account(of: request.0)) { admitted.withLock { $0.append(index) } }
        }
        #expect(claims.map(\.mustWait) == [false, true, false, true, true])
        memory.release(claims[2].claim)
        #expect(admitted.withLock { $0 } == [3, 4])
    }

    @Test("a request that stalls loses its memory after 30 s, but only if another request waits for it")
    func stalled() throws {
        let machine = VirtualMachine()
        var configuration = ListenerConfiguration(name: "TEST", host: "10.0.0.1", port: 9092)
        configuration.requestMemory = RequestMemory(bytesMax: 1)
        let listener = try Listener(configuration, network: machine.network, handler: TestHandler.echo())
        listener.start()
        let (stalled, waiting) = (FarEnd(), FarEnd())
        // The length of a frame of 64 KiB.
        stalled.type("\0\u{1}\0\0")
        machine.listening?.offer(stalled)
        machine.run(for: .seconds(100))
        let payload = [UInt8](repeating: 7, count: 40_000)
        waiting.deliver(payload)
        machine.listening?.offer(waiting)
        machine.run(for: .seconds(10))
        #expect(!stalled.isClosed && waiting.sent.isEmpty)
        machine.run(for: .seconds(20))
        #expect(stalled.isClosed && waiting.sent == frame(payload))
    }

    @Test("a large request waits for memory, a small one does not, and a closed connection returns its memory")
    func connections() throws {
        let test = try TestNetwork()
        let memory = RequestMemory(bytesMax: 1)
        let handler = TestHandler.echo()
        let listener = try test.listen(handler) { $0.requestMemory = memory }
        let payload = [UInt8](repeating: 7, count: 40_000)
        let held = memory.claim(2, for: Account(of: "a")) {}.claim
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
