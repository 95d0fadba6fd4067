import API
import Core
import Synchronization
import Testing

struct AccountTurnsTests {
    @Test("an account waits only for itself, and is refused when its line is full")
    func fullLine() async throws {
        let turns = AccountTurns()
        let begun = Atomic(0)
        let (signals, release) = AsyncStream.makeStream(of: Void.self)
        let inspector = Task { for await _ in signals {} }
        @Sendable func status(of user: String) async -> Int {
            do {
                return try await turns.run(for: Account(of: user)) {
                    begun.add(1, ordering: .relaxed)
                    if user != "bob" { await inspector.value }
                    return 200
                }
            } catch {
                return APIError(error).status
            }
        }
        await withTaskGroup(of: Int.self) { requests in
            for index in 0..<AccountTurns.waitingMax + 3 {
                requests.addTask { @Sendable in await status(of: "acme.\(index)") }
            }
            #expect(await requests.next() == 429)
            let begunCount = begun.load(ordering: .relaxed)
            #expect(begunCount <= 2)
            #expect(await status(of: "bob") == 200)
            release.finish()
            for await status in requests { #expect(status == 200) }
        }
        #expect(await status(of: "acme") == 200)
    }

    @Test("a request passes only the waiting requests that began later")
    func order() async throws {
        let turns = AccountTurns()
        let account = Account(of: "acme")
        let order = Mutex<[Int]>([])
        @Sendable func request(_ index: Int) async throws {
            let began = Instant(nanoseconds: index == 0 ? 2 : 1)
            try await turns.run(for: account, began: began) { order.withLock { $0.append(index) } }
        }
        try await turns.run(for: account) {
            var requests: [Task<Void, any Error>] = []
            try await turns.run(for: account) {
                for index in 0..<3 {
                    requests.append(Task { @Sendable in try await request(index) })
                    while turns.waitingCount(of: account) <= index { await Task.yield() }
                }
            }
            for task in requests { try await task.value }
        }
        let served = order.withLock { $0 }
        #expect(served == [1, 2, 0])
    }

    @Test("a request that is cancelled waits no longer")
    func cancellation() async throws {
        let turns = AccountTurns()
        let account = Account(of: "acme")
        try await turns.run(for: account) {
            try await turns.run(for: account) {
                let third = Task { try await turns.run(for: account) {} }
                await Task.yield()
                third.cancel()
                _ = await #expect(throws: CancellationError.self) { try await third.value }
            }
        }
    }
}
