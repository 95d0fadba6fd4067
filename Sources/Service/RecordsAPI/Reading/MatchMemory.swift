package import Core
import Synchronization

/// Limits the memory that the matches of all reads take. Thread-safe.
///
/// A read that finds no room ends its page. It never waits for this memory, which rules out a deadlock.
package final class MatchMemory: Sendable {
    private let shares: Mutex<SharedBudget>

    /// The memory of one read. The account gets it back when the claim is released.
    package final class Claim: Sendable {
        private let memory: MatchMemory
        private let account: Account
        private let size = Atomic<Int>(0)

        package init(on memory: MatchMemory, for account: Account) {
            self.memory = memory
            self.account = account
        }

        deinit {
            let size = self.size.load(ordering: .relaxed)
            let account = self.account
            self.memory.shares.withLock { $0.add(-size, for: account) }
        }

        /// Takes `size` more bytes if the share of the account has room for them.
        package func grow(by size: Int) -> Bool {
            guard self.memory.shares.withLock({ $0.take(size, for: self.account) }) else { return false }
            _ = self.size.add(size, ordering: .relaxed)
            return true
        }
    }

    package init(capacity: Int) { self.shares = Mutex(SharedBudget(limit: capacity)) }
}
