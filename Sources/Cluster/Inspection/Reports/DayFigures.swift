package import Core

/// The days of a time zone.
package struct ReportCalendar: Sendable {
    package let name: String
    package let rules: TimeZoneRules

    package init(name: String, rules: TimeZoneRules) {
        self.name = name
        self.rules = rules
    }

    package func date(at time: Timestamp) -> CivilDate { self.rules.date(at: time.rawValue / 1000) }

    package func start(of date: CivilDate) -> Timestamp { Timestamp(self.rules.instant(of: date) * 1000) }

    /// The local hour and minute.
    package func clock(at time: Timestamp) -> String {
        UTCTime.hourAndMinute(time.rawValue / 1000 + self.rules.offset(at: time.rawValue / 1000))
    }
}

/// Since when rounds of probes are due: since the first one that completed. A cluster that starts is not down.
package struct ProbeOrigins: Hashable, Sendable {
    package internal(set) var cluster: Timestamp?
    package internal(set) var zones: [String: Timestamp] = [:]

    /// Takes the first good rounds that brokers report, and forgets zones without brokers.
    package mutating func take(_ rounds: [(zone: String?, time: Timestamp)], zones existing: [String]) {
        self.cluster = self.cluster ?? rounds.map(\.time).min()
        for (zone, time) in rounds.sorted(by: { $0.time < $1.time }) {
            if let zone, self.zones[zone] == nil { self.zones[zone] = time }
        }
        self.zones = self.zones.filter { existing.contains($0.key) }
    }
}

/// The frequent history records of one day, from which its report is made. A repeated record counts once.
package struct DayFigures: Sendable {
    private struct Source: Hashable {
        var time: Timestamp
        var key: String
    }

    package let date: CivilDate
    package let span: Range<Timestamp>
    private let timeZone: String
    private let interval: Interval
    /// By the number of the round since 1970, and by prober.
    private var rounds: [Int64: [(prober: String, summary: RoundSummary)]] = [:]
    private var traffic: [Source: TrafficSample] = [:]
    private var assessment: (time: Timestamp, value: Assessment)?
    private var lags: [GroupBacklog] = []

    /// A round has this long to end and to be stored before its absence counts.
    private static let settling = ProbeResult.timeout.milliseconds + 3000

    /// - Parameter interval: of the probes.
    package init(_ date: CivilDate, in calendar: ReportCalendar, interval: Interval) {
        let start = calendar.start(of: date)
        self.date = date
        self.span = start..<max(start, calendar.start(of: date.adding(days: 1)))
        self.timeZone = calendar.name
        self.interval = interval
    }

    package mutating func add(_ record: HistoryRecord) {
        guard self.span.contains(record.time) else { return }
        if record.kind == .round, let summary = RoundSummary(json: record.value) {
            // A round from before a change of the interval covers all rounds of its time.
            let length = min(max(1, summary.interval.milliseconds), 60_000)
            for round in self.round(at: record.time)...self.round(at: record.time + (length - 1))
            where self.rounds[round]?.contains(where: { $0.prober == record.key }) != true {
                self.rounds[round, default: []].append((record.key, summary))
            }
        } else if record.kind == .traffic {
            self.traffic[Source(time: record.time, key: record.key)] = TrafficSample(json: record.value)
        } else if record.kind == .assessment, let assessment = Assessment(json: record.value) {
            self.lags = GroupBacklog.largest(self.lags + assessment.lags)
            if self.assessment.map({ $0.time <= record.time }) ?? true { self.assessment = (record.time, assessment) }
        }
    }

    /// - Parameter findings: the open ones, and those that were resolved since the day began.
    package func report(
        clusterID: String, origins: ProbeOrigins, target: AvailabilityTarget?, findings: [Finding], at now: Timestamp
    ) -> DailyReport {
        let end = max(self.span.lowerBound, min(self.span.upperBound, now))
        var report = DailyReport(
            date: self.date, timeZone: self.timeZone, clusterID: clusterID, start: self.span.lowerBound, end: end,
            isComplete: now - Self.settling >= self.span.upperBound, target: target)
        report.points = stride(
            from: self.span.lowerBound.rawValue, to: self.span.upperBound.rawValue,
            by: Int(DailyReport.Point.milliseconds)
        )
        .map { DailyReport.Point(time: Timestamp($0)) }
        self.addProbes(to: &report, origins: origins, now: now)
        self.addTraffic(to: &report, since: origins.cluster ?? end)
        var seen: Set<String> = []
        let relevant = findings.filter {
            !$0.isOfTenant && $0.since < end && $0.resolvedAt ?? end >= report.start && seen.insert($0.id).inserted
        }
        .map { finding in
            var atEnd = finding
            if finding.resolvedAt.map({ $0 > end }) == true { atEnd.resolvedAt = nil }
            return atEnd
        }
        .sorted { ($1.peak, $0.since, $0.key) < ($0.peak, $1.since, $1.key) }
        let openFirst = relevant.filter { $0.resolvedAt == nil } + relevant.filter { $0.resolvedAt != nil }
        report.findings = Array(openFirst.prefix(DailyReport.findingsMax))
        report.omittedFindings = relevant.count - report.findings.count
        report.assessment = self.assessment?.value ?? Assessment()
        report.assessment.lags = self.lags
        return report
    }

    private func round(at time: Timestamp) -> Int64 { time.rawValue / self.interval.milliseconds }

    private func point(at time: Timestamp, in report: DailyReport) -> Int {
        Int(min(max(0, (time - report.start) / DailyReport.Point.milliseconds), Int64(report.points.count - 1)))
    }

    /// A probe is good if any of the probers completed it.
    private func availability(_ summaries: [RoundSummary], partitions: Int) -> Availability {
        guard let widest = summaries.max(by: { $0.partitions < $1.partitions }) else {
            return Availability(good: 0, due: partitions, interval: self.interval)
        }
        let failed = widest.failed.count { index in
            summaries.allSatisfy { index >= $0.partitions || $0.failed.contains(index) }
        }
        return Availability(good: widest.partitions - failed, due: widest.partitions, interval: self.interval)
    }

    private func addProbes(to report: inout DailyReport, origins: ProbeOrigins, now: Timestamp) {
        guard let origin = origins.cluster, !report.points.isEmpty else { return }
        let step = self.interval.milliseconds
        let first = self.round(at: max(origin, report.start) + (step - 1))
        var partitions = self.rounds.min { $0.key < $1.key }?.value.first?.summary.partitions ?? 1
        var zones: [String: Availability] = [:]
        var times = report.points.map { _ in (sum: 0, count: 0) }
        for round in first..<max(first, self.round(at: report.end + (step - 1))) {
            let (time, summaries) = (Timestamp(round * step), (self.rounds[round] ?? []).map(\.summary))
            let (isSettled, index) = (now - time >= Self.settling, self.point(at: time, in: report))
            guard isSettled || summaries.contains(where: \.failed.isEmpty) else { continue }
            let all = self.availability(summaries, partitions: partitions)
            partitions = all.due
            report.availability += all
            report.points[index].availability += all
            for (zone, since) in origins.zones where since <= time {
                let own = summaries.filter { $0.zone == zone }
                if isSettled || !own.isEmpty {
                    zones[zone, default: Availability()] += self.availability(own, partitions: partitions)
                }
            }
            for summary in summaries where summary.failed.count < summary.partitions {
                times[index].sum += summary.milliseconds
                times[index].count += summary.partitions - summary.failed.count
                report.points[index].probeMillisecondsMax = max(
                    report.points[index].probeMillisecondsMax ?? 0, summary.millisecondsMax)
            }
        }
        for (index, time) in times.enumerated() where time.count > 0 {
            report.points[index].probeMilliseconds = Double(time.sum) / Double(time.count)
        }
        report.zones = zones.sorted { $0.key < $1.key }.map { DailyReport.Zone(name: $0.key, availability: $0.value) }
    }

    private func addTraffic(to report: inout DailyReport, since origin: Timestamp) {
        var sums = report.points.map { _ in TrafficSample(bytesIn: 0, bytesOut: 0) }
        for (source, sample) in self.traffic {
            sums[self.point(at: source.time, in: report)] += sample
            report.traffic += sample
        }
        for (index, point) in report.points.enumerated() {
            let measured = min(point.time + DailyReport.Point.milliseconds, report.end) - max(point.time, origin)
            guard measured > 0 else { continue }
            let seconds = Double(max(measured, 1000)) / 1000
            report.points[index].bytesIn = Double(sums[index].bytesIn) / seconds
            report.points[index].bytesOut = Double(sums[index].bytesOut) / seconds
        }
    }
}
