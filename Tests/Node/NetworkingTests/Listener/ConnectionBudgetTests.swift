import Core
import Metadata
import Networking
import Testing

@testable import Serving

@Suite("Connection limits")
struct ConnectionBudgetTests {
    private static let now = Instant(nanoseconds: 5_000_000_000)

    @Test("an address can have its own limit instead of the common one")
    func addresses() {
        var limits = ConnectionBudget.Limits()
        limits.perAddress = 1
        limits.byAddress = ["10.0.0.1": 2]
        let budget = ConnectionBudget(limits)
        let answers = ["10.0.0.1", "10.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.2"].map {
            budget.acquire($0, on: "A", now: Self.now)
        }
        #expect(answers == [.accepted, .accepted, .refused, .accepted, .refused])
        budget.release("10.0.0.2", on: "A")
        #expect(budget.acquire("10.0.0.2", on: "A", now: Self.now) == .accepted)
        #expect(budget.count == 3)
    }

    @Test("at the limit of a broker or listener clients wait; the inter-broker listener replaces another connection")
    func places() {
        var limits = ConnectionBudget.Limits()
        limits.total = 3
        limits.byListener = ["CLIENTS": 1]
        limits.protectedListener = "BROKERS"
        let budget = ConnectionBudget(limits)
        #expect(budget.acquire("a", on: "CLIENTS", now: Self.now) == .accepted)
        #expect(!budget.hasRoom(on: "CLIENTS"))
        #expect(budget.hasRoom(on: "OTHERS"))
        #expect(budget.acquire("a", on: "OTHERS", now: Self.now) == .accepted)
        #expect(budget.acquire("a", on: "OTHERS", now: Self.now) == .accepted)
        #expect(!budget.hasRoom(on: "OTHERS"))
        #expect(budget.hasRoom(on: "BROKERS"))
        #expect(budget.acquire("b", on: "BROKERS", now: Self.now) == .acceptedInPlaceOfAnother)
        budget.release("a", on: "OTHERS")
        #expect(!budget.hasRoom(on: "OTHERS"))
        limits.total = 4
        budget.limits = limits
        #expect(budget.hasRoom(on: "OTHERS"))
    }

    @Test("changed limits apply immediately, including creation rates")
    func change() {
        let budget = ConnectionBudget(ConnectionBudget.Limits())
        for _ in 0..<50 { #expect(budget.arrived(on: "A", now: Self.now) == .zero) }
        #expect(budget.acquire("a", on: "A", now: Self.now) == .accepted)
        var limits = ConnectionBudget.Limits()
        limits.rates.byListener = ["A": 1]
        limits.rates.perAddress = 0.05
        limits.perAddress = 1
        budget.limits = limits
        #expect(budget.arrived(on: "A", now: Self.now) == .seconds(1))
        #expect(budget.arrived(on: "B", now: Self.now) == .zero)
        #expect(budget.acquire("a", on: "A", now: Self.now) == .throttled(.seconds(1)))
        #expect(budget.count == 1)
        limits.rates.perAddress = nil
        budget.limits = limits
        #expect(budget.acquire("a", on: "A", now: Self.now) == .refused)
    }
}
