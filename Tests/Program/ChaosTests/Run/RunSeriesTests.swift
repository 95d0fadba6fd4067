import Testing

@testable import Chaos

@Suite("A series of chaos runs")
struct RunSeriesTests {
    private static func run(_ anomalies: [AnomalyTotal], isPartlyRead: Bool? = nil) -> RunResult {
        var result = RunResult(
            scenario: "kills", summary: "", cluster: .ours, program: "apus 1", startedAt: "", anomalies: anomalies)
        result.isPartlyRead = isPartlyRead
        return result
    }

    @Test("counts a record as lost once, and not at all if not everything could be read")
    func lost() {
        var series = RunSeries(scenario: "kills", cluster: .ours)
        series.add(Self.run([]))
        series.add(Self.run([AnomalyTotal(name: "unseen", count: 3), AnomalyTotal(name: "lost-write", count: 2)]))
        series.add(Self.run([], isPartlyRead: true))
        #expect(series.result.runs.map(\.lost) == [0, 3, nil])
    }

    @Test("Each run expects that all faults were injected")
    func faults() {
        #expect(ExpectationOutcome(injected: 2, of: 2).holds)
        #expect(
            ExpectationOutcome(injected: 1, of: 2)
                == ExpectationOutcome(name: "faults", expected: "all injected", actual: "1 of 2", holds: false))
    }
}
