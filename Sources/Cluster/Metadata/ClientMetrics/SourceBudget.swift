import Core

/// A limit that accounts share as in `SharedBudget`. The addresses of an account share its part by the same rule, because
/// all clients of a listener without logins have the same account.
struct SourceBudget: Sendable {
    struct Source: Hashable, Sendable {
        let account: Account
        let address: String
    }

    private var accounts: SharedBudget
    private var held: [Source: Int] = [:]
    /// How much all sources hold.
    private(set) var total = 0

    init(limit: Int) { self.accounts = SharedBudget(limit: limit) }

    /// How much more the source may take.
    func room(for source: Source) -> Int {
        max(0, self.accounts.room(for: source.account) - self.held[source, default: 0]) / 2
    }

    /// Takes at most the room of the source. A negative amount gives back.
    mutating func add(_ amount: Int, for source: Source) {
        precondition(amount <= self.room(for: source), "a source takes more than its share")
        let sum = self.held[source, default: 0] + amount
        precondition(sum >= 0, "a source gives back more than it holds")
        self.held[source] = sum > 0 ? sum : nil
        self.accounts.add(amount, for: source.account)
        self.total += amount
    }
}
