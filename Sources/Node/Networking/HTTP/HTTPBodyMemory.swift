import Core
import Synchronization

/// Limits the memory of the bodies that one or more servers hold, with a share for each account. Thread-safe.
package final class HTTPBodyMemory: Sendable {
    final class Budget: Sendable {
        fileprivate let shares: Mutex<SharedBudget>

        fileprivate init(limit: Int) { self.shares = Mutex(SharedBudget(limit: limit)) }
    }

    /// The bytes of one body. They are released with the claim at the latest. Only for one thread at a time.
    final class Claim {
        private let budget: Budget
        private let account: Account
        private(set) var count = 0

        init(on budget: Budget, user: String) {
            self.budget = budget
            self.account = Account(of: user)
        }

        deinit { self.resize(to: 0) }

        /// Returns false if the account has no room.
        func grow(by count: Int) -> Bool {
            guard self.budget.shares.withLock({ $0.take(count, for: self.account) }) else { return false }
            self.count += count
            return true
        }

        func shrink(by count: Int) { self.resize(to: self.count - min(max(0, count), self.count)) }

        /// Sets the size, also beyond the share of the account.
        func resize(to count: Int) {
            self.budget.shares.withLock { $0.add(count - self.count, for: self.account) }
            self.count = count
        }
    }

    let requests: Budget
    let responses: Budget

    package init(rules: HTTPRules) {
        self.requests = Budget(limit: rules.allBodiesBytesMax)
        self.responses = Budget(limit: rules.allResponsesBytesMax)
    }
}
