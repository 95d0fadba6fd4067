import Core
import Networking
import System
import Testing

@Suite("A task that awaits a completion")
struct AwaitedCompletionTests {
    @Test("gets the first result")
    func called() async {
        let result = await awaitCompletion(ifDropped: 0) { completion in
            completion(1)
            completion(2)
        }
        #expect(result == 1)
    }

    @Test("goes on when a loop drops the timer that holds the completion, or refuses its work")
    func dropped() async throws {
        let loop = try EventLoop(name: "test")
        try loop.start()
        let ofTimer = await awaitCompletion(ifDropped: "dropped") { completion in
            loop.execute {
                _ = loop.schedule(after: .seconds(3600)) { completion("called") }
                loop.stop()
            }
        }
        let ofWork = await awaitCompletion(ifDropped: "dropped") { completion in loop.execute { completion("called") } }
        #expect([ofTimer, ofWork] == ["dropped", "dropped"])
    }

    @Test("stays on the loop that it prefers, except for work away from it, and goes on when the loop has ended")
    func onLoop() async throws {
        let loop = try EventLoop(name: "test")
        try loop.start()
        let task = Task.detached(executorPreference: loop) { () -> [Bool] in
            var isOnLoop = [loop.isInEventLoop]
            isOnLoop += await [0, 1].concurrentMap { _ in loop.isInEventLoop }
            isOnLoop.append(await awayFromLoop { loop.isInEventLoop })
            isOnLoop.append(loop.isInEventLoop)
            let wasCalled = await awaitCompletion(ifDropped: false) { completion in
                _ = loop.schedule(after: .seconds(3600)) { completion(true) }
                loop.stop()
            }
            return isOnLoop + [wasCalled]
        }
        #expect(await task.value == [true, true, true, false, true, false])
    }
}
