import ApusCore
import Testing

struct SharedBudgetTests {
    @Test("each account gets half of what the others leave, together with its sub-accounts")
    func shares() {
        var budget = SharedBudget(limit: 100)
        func fill(_ user: String) -> Int { (0..<100).count { _ in budget.take(1, for: Account(of: user)) } }
        #expect(["acme", "acme.reports", "acme2", "bob"].map(fill) == [50, 0, 25, 12])
        budget.add(-50, for: Account(of: "acme"))
        #expect(fill("bob") == 25)
    }

    @Test("a single large amount leaves room too")
    func largeAmounts() {
        var budget = SharedBudget(limit: 100)
        let answers = [("a", 51), ("a", 50), ("b", 25)].map { budget.take($1, for: Account(of: $0)) }
        #expect(answers == [false, true, true])
    }
}
