import Testing

@testable import Chaos

@Suite("Percentiles")
struct PercentilesTests {
    @Test("use the nearest rank")
    func nearestRank() {
        var expected = Percentiles()
        (expected.count, expected.p50, expected.p90, expected.p99, expected.max) = (10, 5, 9, 10, 10)
        #expect(Percentiles((1...10).map(Double.init).reversed()) == expected)
    }

    @Test("of no values are zero")
    func empty() {
        #expect(Percentiles([]) == Percentiles())
    }

    @Test("without the recovery of a partition there is no longest recovery time")
    func recovery() {
        #expect(Recovery(fault: 0, seconds: [0.2, nil]).longest == nil)
        #expect(Recovery(fault: 0, seconds: [0.2, 0.4, 0]).longest == 0.4)
    }
}
