/// A limit that accounts share. Each may hold half of what the others leave, so it always leaves room for the next one.
package struct SharedBudget: Sendable {
    private var free: Int
    private var held: [Account: Int] = [:]

    package init(limit: Int) { self.free = limit }

    /// How much more the account may take.
    package func room(for account: Account) -> Int { max(0, self.free - self.amount(of: account)) / 2 }

    /// How much the account holds.
    package func amount(of account: Account) -> Int { self.held[account, default: 0] }

    /// Takes `amount` if that is within the share of the account.
    package mutating func take(_ amount: Int, for account: Account) -> Bool {
        guard amount <= self.room(for: account) else { return false }
        self.add(amount, for: account)
        return true
    }

    /// Counts what cannot be refused. A negative amount gives back.
    package mutating func add(_ amount: Int, for account: Account) {
        let sum = self.amount(of: account) + amount
        precondition(sum >= 0, "an account gives back more than it holds")
        self.held[account] = sum > 0 ? sum : nil
        self.free -= amount
    }
}
