import API
package import Core
import Synchronization

/// Limits the bytes that reads have fetched and not yet scanned. Thread-safe.
///
/// A read reserves its bytes from the share of its account. A read that finds no room fetches in a turn instead, so
/// a batch of any size can be read. A scan never waits for this memory, which rules out a deadlock.
package final class FetchMemory: Sendable {
    private let shares: Mutex<SharedBudget>
    /// An account gets one of the two `commonTurns`, so that its slow fetches hold up no other account.
    private let accountTurns = AccountTurns(runningMax: 1)
    /// Has a single line for all accounts.
    private let commonTurns = AccountTurns()

    package init(capacity: Int) { self.shares = Mutex(SharedBudget(limit: capacity)) }

    /// Takes `size` bytes if the share of the account has room for them.
    package func reserve(_ size: Int, for account: Account) -> Bool {
        self.shares.withLock { $0.take(size, for: account) }
    }

    /// Gives reserved bytes back.
    package func release(_ size: Int, of account: Account) { self.shares.withLock { $0.add(-size, for: account) } }

    /// Runs a fetch and its scan without a reservation. The fetch must not wait for new records.
    ///
    /// - Throws: the errors of `work` and of `AccountTurns.run`.
    package func inTurn(of account: Account, began: Instant, _ work: () async throws -> Void) async throws {
        try await self.accountTurns.run(for: account, began: began) {
            try await self.commonTurns.run(for: Account(of: ""), work)
        }
    }
}
