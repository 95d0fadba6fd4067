import Core
import Metadata
import Testing

@Suite("Connection creation rates")
struct ConnectionRatesTests {
    private static let start = Instant(nanoseconds: 5_000_000_000)

    private static func rates(_ change: (inout ConnectionRates.Limits) -> Void) -> ConnectionRates {
        var rates = ConnectionRates(windows: .standard)
        change(&rates.limits)
        return rates
    }

    @Test("the connections of ten seconds are accepted at once, and a wait is at most one second")
    func burst() {
        var rates = Self.rates { $0.total = 2 }
        let waits = (0..<24).map { _ in rates.arrived(on: "A", countsForAll: true, now: Self.start) }
        #expect(Array(waits[..<20]) == Array(repeating: .zero, count: 20))
        #expect(waits[20...].map(\.milliseconds) == [500, 1000, 1000, 1000])
    }

    @Test("each listener has its own limit, and the inter-broker listener does not count for the others")
    func listeners() {
        var rates = Self.rates { limits in
            limits.total = 1
            limits.byListener = ["B": 2]
        }
        for _ in 0..<20 { #expect(rates.arrived(on: "B", countsForAll: false, now: Self.start) == .zero) }
        #expect(rates.arrived(on: "B", countsForAll: false, now: Self.start) == .milliseconds(500))
        #expect(rates.arrived(on: "A", countsForAll: true, now: Self.start) == .zero)
    }

    @Test("a connection above the rate of its address is rejected and not counted")
    func addresses() {
        var rates = Self.rates { limits in
            limits.total = 2
            limits.perAddress = 1
            limits.byAddress = ["10.0.0.2": 0.5]
        }
        var accepted: [String: Int] = [:]
        for address in ["10.0.0.1", "10.0.0.2"] {
            for _ in 0..<12 {
                _ = rates.arrived(on: "A", countsForAll: true, now: Self.start)
                let wait = rates.arrived(from: address, on: "A", countsForAll: true, now: Self.start)
                if wait == .zero { accepted[address, default: 0] += 1 }
            }
        }
        #expect(accepted == ["10.0.0.1": 10, "10.0.0.2": 5])
        // 15 of the 20 connections that are accepted at once were used.
        for _ in 0..<5 { #expect(rates.arrived(on: "A", countsForAll: true, now: Self.start) == .zero) }
        #expect(rates.arrived(on: "A", countsForAll: true, now: Self.start) > .zero)
    }

    @Test("an address without a limit uses no memory")
    func unlimited() {
        var rates = Self.rates { $0.byAddress = ["10.0.0.2": 1] }
        #expect(rates.arrived(from: "10.0.0.1", on: "A", countsForAll: true, now: Self.start) == .zero)
        #expect(rates.addressCount == 0)
    }

    @Test("addresses without recent connections are removed")
    func forgetting() {
        var rates = Self.rates { $0.perAddress = 1 }
        for second in 0..<60 {
            for index in 0..<1000 {
                let now = Self.start + .seconds(Int64(second))
                _ = rates.arrived(from: "\(second).\(index)", on: "A", countsForAll: true, now: now)
            }
        }
        #expect(rates.addressCount <= 24_000, "at most twice the number of the last eleven seconds")
    }
}
