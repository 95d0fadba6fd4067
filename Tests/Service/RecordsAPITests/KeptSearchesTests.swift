import Core
import Testing

@testable import RecordsAPI

struct KeptSearchesTests {
    private let searches = KeptSearches()

    private func cursor(_ start: Int64) -> LetterCursor { LetterCursor(partition: 0, rest: Offset(start)..<Offset(99)) }

    @discardableResult
    private func keep(_ start: Int64, group: String = "g") -> Instant {
        var next = self.cursor(start)
        // Tells this search from the empty one of a request's cursor.
        next.settled.isCurrent = true
        return self.searches.keep(next, of: group, for: Account(of: "a"), now: Instant(nanoseconds: 0))
    }

    private func reuses(_ start: Int64, group: String = "g", user: String = "a", seconds: Int64 = 0) -> Bool {
        var order = RedriveOrder()
        order.cursor = self.cursor(start)
        let now = Instant(nanoseconds: seconds * 1_000_000_000)
        let step = self.searches.resume(order, of: group, for: Account(of: user), now: now)
        return step.cursor?.settled.isCurrent == true
    }

    @Test("Only the next request of the same pass reuses a search")
    func reuse() {
        self.keep(1)
        #expect(!self.reuses(2))
        #expect(!self.reuses(1, group: "other"))
        #expect(!self.reuses(1, user: "b"))
        #expect(self.reuses(1))
        #expect(!self.reuses(1))
        self.keep(1, group: "\u{E9}")
        #expect(!self.reuses(1, group: "e\u{301}"))
    }

    @Test("Four searches are kept, for ten seconds")
    func limits() {
        for start in Int64(1)...5 { self.keep(start) }
        #expect(!self.reuses(1))
        #expect(self.reuses(2, seconds: 9))
        #expect(!self.reuses(3, seconds: 10))
    }

    @Test("A search is freed at its expiry, without a request")
    func expiry() {
        self.searches.expire(at: self.keep(1))
        #expect(!self.reuses(1))
    }
}
