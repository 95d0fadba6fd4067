import API
import Core
import RecordsAPI
import Testing

struct FetchMemoryTests {
    @Test("an account with a full share leaves room for other accounts and for its long polls")
    func shares() {
        let memory = FetchMemory(capacity: 100)
        let acme = Account(of: "acme")
        #expect(memory.reserve(50, for: acme))
        #expect(!memory.reserve(1, for: acme))
        #expect(memory.reserve(0, for: acme))
        #expect(memory.reserve(25, for: Account(of: "bob")))
        memory.release(50, of: acme)
        #expect(memory.reserve(37, for: acme))
    }

    @Test("an account with a full line leaves a turn for other accounts")
    func turnForOthers() async throws {
        let memory = FetchMemory(capacity: 0)
        try await memory.inTurn(of: Account(of: "acme"), began: Instant(nanoseconds: 0)) {
            await withTaskGroup(of: Int.self) { reads in
                for _ in 0...AccountTurns.waitingMax {
                    reads.addTask { @Sendable in await Self.status(of: "acme", in: memory) }
                }
                #expect(await reads.next() == 429)
                #expect(await Self.status(of: "bob", in: memory) == 200)
                reads.cancelAll()
            }
        }
    }

    @Test("all accounts together have two fetches without a reservation")
    func turns() async throws {
        let memory = FetchMemory(capacity: 0)
        try await memory.inTurn(of: Account(of: "acme"), began: Instant(nanoseconds: 0)) {
            try await memory.inTurn(of: Account(of: "bob"), began: Instant(nanoseconds: 0)) {
                await withTaskGroup(of: Int.self) { reads in
                    for index in 0...AccountTurns.waitingMax {
                        reads.addTask { @Sendable in await Self.status(of: "user\(index)", in: memory) }
                    }
                    #expect(await reads.next() == 429)
                    reads.cancelAll()
                }
            }
        }
        #expect(await Self.status(of: "carol", in: memory) == 200)
    }

    private static func status(of user: String, in memory: FetchMemory) async -> Int {
        do {
            try await memory.inTurn(of: Account(of: user), began: Instant(nanoseconds: 0)) {}
            return 200
        } catch {
            return APIError(error).status
        }
    }
}
