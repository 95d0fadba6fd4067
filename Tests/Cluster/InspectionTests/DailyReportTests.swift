import Core
import Metadata
import Testing

@testable import Inspection

@Suite("The daily report")
struct DailyReportTests {
    private static let calendar = ReportCalendar(name: "UTC", rules: .utc)

    /// One letter for each probe of two partitions: `x` has failed. A missing round is `--`.
    private func report(_ zones: [String: String], findings: [Finding] = []) -> DailyReport {
        var figures = DayFigures(CivilDate(days: 0), in: Self.calendar, interval: .seconds(10))
        for (zone, rounds) in zones {
            for (index, round) in rounds.split(separator: " ").enumerated() where round != "--" {
                let results = round.map {
                    ProbeResult(step: .produce, broker: 0, failure: $0 == "x" ? "" : nil, milliseconds: 4)
                }
                let time = Timestamp(Int64(index) * 10_000)
                let summary = RoundSummary(ProbeRound(time: time, results: results), zone: zone, interval: .seconds(10))
                // An append may be repeated.
                for _ in 0..<2 { figures.add(HistoryRecord(kind: .round, time: time, key: zone, value: summary.json)) }
            }
        }
        var origins = ProbeOrigins()
        origins.take(zones.keys.map { ($0, 10_000) }, zones: Array(zones.keys))
        let target = AvailabilityTarget(edition: "standard", partsPerMillion: 999_500)
        return figures.report(clusterID: "c", origins: origins, target: target, findings: findings, at: 55_000)
    }

    @Test(
        "counts a probe that any zone has completed, and a missing round as downtime, but not the start or a running round"
    )
    func availability() {
        let report = self.report(["a": "xx .. x. xx --", "b": "xx -- .x x. --"])
        let all = [report.availability] + report.zones.map(\.availability)
        #expect(
            all.map { "\($0.good)/\($0.due) \($0.downtimeMilliseconds)" } == ["5/8 15000", "3/8 25000", "2/8 30000"])
        let month = MonthlyAvailability(days: [report, report], target: report.target, milliseconds: 30 * 86_400_000)
        #expect(month.allowedDowntimeMilliseconds == 1_266_000)
        #expect(DailyReport(stored: report.stored) == report)
    }

    @Test("shows names as text, and only to those who may describe them")
    func page() {
        var seen = Observation(
            check: "lag", subject: "group <b>&", severity: .critical, value: "v", cause: "c", remedy: "r")
        seen.group = "<b>&"
        let report = self.report(["a": ".."], findings: [Finding(seen, since: 20_000)])
        let html = ReportDocument(report, calendar: Self.calendar).html
        #expect(html.contains("<b>group &lt;b&gt;&amp;</b>") && html.contains("1 finding still open"))
        let counts: [Int] = [false, true].map { isOperator in
            report.redacted(Visibility(isOperator: isOperator) { type, _ in type == .topic }).findings.count
        }
        #expect(counts == [0, 1])
    }

    @Test("names the rule of a finding, and gives the remedy only while it is open")
    func findingOnPage() {
        var seen = Observation(
            check: "lag", subject: "group g", severity: .warning, value: "v", cause: "C.", remedy: "R.")
        (seen.rule, seen.consequences) = ("slow", ["the end is near"])
        var resolved = Finding(seen, since: 20_000)
        resolved.resolvedAt = 30_000
        let pages = [Finding(seen, since: 20_000), resolved].map {
            ReportDocument(self.report(["a": ".."], findings: [$0]), calendar: Self.calendar).html
        }
        #expect(pages.allSatisfy { $0.contains("rule slow") && $0.contains("C. The end is near.") })
        #expect(pages.map { $0.contains("What to do:</b> R.") } == [true, false])
    }

    @Test("skips records of other versions, and keeps the last value of a key")
    func records() {
        let records = [1, 2].map { HistoryRecord(kind: .traffic, time: 7, key: "k", value: .integer($0)) }
        func read(_ key: [UInt8], _ value: [UInt8]) -> HistoryRecord? {
            HistoryRecord(storedKey: key, value: { value }, isWanted: { _, _ in true })
        }
        let (key, value) = (records[0].storedKey, records[0].value.stored)
        #expect(
            [
                read(key, value), read([1] + key.dropFirst(), value), read(key, [1] + value.dropFirst()),
                read([0], value),
            ] == [records[0], nil, nil, nil])
        #expect(HistoryRecord.latest(of: records) == [records[1]])
    }

    @Test("has an open finding first, however many were resolved before it")
    func openFirst() {
        let findings = (0...100).map { (index: Int64) in
            let seen = Observation(
                check: "disk", subject: "\(index)", severity: .critical, value: "", cause: "", remedy: "")
            var finding = Finding(seen, since: Timestamp(20_000 + index))
            finding.resolvedAt = index < 100 ? 30_000 : nil
            return finding
        }
        #expect(self.report(["a": ".."], findings: findings).findings == [findings[100]] + findings[..<99])
    }
}
