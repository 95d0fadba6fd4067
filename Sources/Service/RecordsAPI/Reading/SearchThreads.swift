import API
package import Core
import Networking
package import System

/// Decompresses, searches and decodes records away from the few threads that the tasks of all requests share.
///
/// An account has at most two jobs on the four threads of a pool, and its other jobs wait outside the pool's queue.
/// Searches have their own pool, so that a plain read never waits for a search.
package final class SearchThreads: Sendable {
    private struct Pool {
        let threads: RemoteCallThreads
        let turns = AccountTurns()
        let memory: FetchMemory
    }

    private let searches: Pool
    private let reads: Pool
    let matchMemory: MatchMemory

    /// Uncompressed records up to this size are not worth a change of threads.
    static let inlineBytesMax = 256 << 10
    /// Tests bind these in place of the arguments of `init`.
    package static let fetchedBytesMax = TaskLocal<Int?>(wrappedValue: nil)
    package static let matchBytesMax = TaskLocal<Int?>(wrappedValue: nil)

    /// - Parameters:
    ///   - fetchedBytes: the `FetchMemory` of each pool.
    ///   - matchBytes: the `MatchMemory` of both pools.
    ///   - virtual: runs the work in virtual time; nil in a real process.
    package init(fetchedBytes: Int, matchBytes: Int, virtual: BlockingPool?) {
        func pool(_ name: String) -> Pool {
            Pool(
                threads: RemoteCallThreads(name: name, virtual: virtual),
                memory: FetchMemory(capacity: SearchThreads.fetchedBytesMax.get() ?? fetchedBytes))
        }
        self.searches = pool("search")
        self.reads = pool("records")
        self.matchMemory = MatchMemory(capacity: Self.matchBytesMax.get() ?? matchBytes)
    }

    func memory(isSearch: Bool) -> FetchMemory { (isSearch ? self.searches : self.reads).memory }

    /// Runs `work` in a turn of the account.
    ///
    /// - Parameter began: when the read began. The oldest read goes first. Otherwise all reads of a burst would
    ///   decompress their records before the first read could release any.
    /// - Throws: the errors of `AccountTurns.run`, and 503 without threads.
    package func run<Value: Sendable>(
        for account: Account, isSearch: Bool, began: Instant, _ work: @escaping @Sendable () -> Value
    ) async throws -> Value {
        let pool = isSearch ? self.searches : self.reads
        return try await pool.turns.run(for: account, began: began) {
            try await pool.threads.result(of: work)
        }
    }
}
