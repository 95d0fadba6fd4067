import Core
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

    @Test("a list that is too long is cut at the cost of its largest owners")
    func fairList() {
        let names = ["a1", "a2", "a3", "a4", "b1", "b2", "b3", "c1"]
        func kept(_ limit: Int) -> String { names.fairlyLimited(to: limit, owner: \.first).joined() }
        #expect([8, 7, 5, 3, 0].map(kept) == ["a1a2a3a4b1b2b3c1", "a1a2a3b1b2b3c1", "a1a2b1b2c1", "a1b1c1", ""])
        #expect(["aaaaa", "aa", "bb"].fairlyLimited(to: 5, size: \.count, owner: \.first) == ["aa", "bb"])
        #expect(["aaa", "bbbbbb"].fairlyLimited(to: 5, size: \.count, owner: \.first) == ["aaa"])
    }
}
