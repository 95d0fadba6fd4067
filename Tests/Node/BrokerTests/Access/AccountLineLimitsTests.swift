import Core
import Serving
import Testing

struct AccountLineLimitsTests {
    @Test("an account and its sub-accounts use up only their own lines")
    func ownLines() {
        let limits = AccountLineLimits()
        let now = Instant(nanoseconds: 0)
        let counts = ["a", "a.sub", "b"].map { user in
            (0..<30).count { _ in limits.admit(Account(of: user), now: now) != nil }
        }
        #expect(counts == [20, 0, 20])
        #expect(limits.admit(Account(of: "a"), now: now + .seconds(1)) == 40)
    }

    @Test("accounts that have gone leave their places to new ones")
    func formerAccounts() {
        let limits = AccountLineLimits()
        let start = Instant(nanoseconds: 0)
        for index in 0..<1000 { _ = limits.admit(Account(of: "former\(index)"), now: start) }
        let counts = ["a", "b"].map { user in
            (0..<30).count { _ in limits.admit(Account(of: user), now: start + .seconds(1)) != nil }
        }
        #expect(counts == [20, 20])
    }
}
