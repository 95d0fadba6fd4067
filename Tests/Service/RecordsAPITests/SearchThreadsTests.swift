import API
import Core
import Dispatch
import RecordsAPI
import Testing

struct SearchThreadsTests {
    /// The threads last as long as the process.
    private static let threads = SearchThreads(fetchedBytes: 256 << 20, matchBytes: 512 << 20, virtual: nil)

    @Test("the searches of an account hold up neither other accounts nor its own plain reads")
    func greedyAccount() async {
        let gate = DispatchSemaphore(value: 0)
        let block: @Sendable () -> Void = { gate.wait() }
        let admittedCount = AccountTurns.waitingMax + 2
        await withTaskGroup(of: Int.self) { searches in
            for _ in 0...admittedCount {
                searches.addTask { @Sendable in await Self.status(of: "acme", isSearch: true, block) }
            }
            #expect(await searches.next() == 429)
            #expect(await Self.status(of: "bob", isSearch: true) == 200)
            #expect(await Self.status(of: "acme", isSearch: false) == 200)
            for _ in 0..<admittedCount { gate.signal() }
            for await status in searches { #expect(status == 200) }
        }
    }

    private static func status(of user: String, isSearch: Bool, _ work: @escaping @Sendable () -> Void = {}) async
        -> Int
    {
        do {
            let began = Instant(nanoseconds: 0)
            try await Self.threads.run(for: Account(of: user), isSearch: isSearch, began: began, work)
            return 200
        } catch {
            return APIError(error).status
        }
    }
}
