import ApusCore
import ManagementAPI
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

    @Test("all accounts together have two fetches without a reservation")
    func turns() async throws {
        let memory = FetchMemory(capacity: 0)
        @Sendable func status(of user: String) async -> Int {
            do {
                try await memory.inTurn(of: Account(of: user), began: Instant(nanoseconds: 0)) {}
                return 200
            } catch {
                return APIError(error).status
            }
        }
        try await memory.inTurn(of: Account(of: "acme"), began: Instant(nanoseconds: 0)) {
            try await memory.inTurn(of: Account(of: "bob"), began: Instant(nanoseconds: 0)) {
                await withTaskGroup(of: Int.self) { reads in
                    for index in 0...AccountTurns.waitingMax {
                        reads.addTask { @Sendable in await status(of: "user\(index)") }
                    }
                    #expect(await reads.next() == 429)
                    reads.cancelAll()
                }
            }
        }
        #expect(await status(of: "carol") == 200)
    }
}
