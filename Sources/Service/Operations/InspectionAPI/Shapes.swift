import API
import Core
import Inspection

/// A finding as it is at one time.
struct ShownFinding: Sendable {
    var finding: Finding
    var isSilenced = false
    var isRecovering = false
    var isForeign = false
    var now: Timestamp
}

/// The JSON of findings, availability and reports.
enum Shapes {
    static let finding = Output<ShownFinding>.object("Finding") { o in
        o.field("id", .string) { $0.finding.id }
        o.field("check", .string) { $0.finding.observation.check }
        o.field("subject", .string) { $0.finding.observation.subject }
        o.field("severity", Output<Severity>.cases(), "Of a resolved finding, the highest that it had.") {
            $0.finding.severity
        }
        o.field("state", .oneOf(["firing", "resolved"])) { $0.finding.state }
        o.field("value", .string, "What is wrong.") { $0.finding.observation.value }
        o.field("cause", .string) { $0.finding.observation.cause }
        o.field("remedy", .string) { $0.finding.observation.remedy }
        o.field("consequences", .string.list) { $0.finding.observation.consequences }
        o.field("since", .time) { $0.finding.since }
        o.field("resolved_at", .time.orNull) { $0.finding.resolvedAt }
        o.field("duration_seconds", .duration) { .milliseconds($0.finding.duration(at: $0.now)) }
        o.field("silenced", .bool) { $0.isSilenced }
        o.field("rule", .string.orNull) { $0.finding.observation.rule }
        o.field("group", .string.orNull) { $0.finding.observation.group }
        o.field("recovering", .bool, "Its problem has ended, and it is resolved if that lasts.") { $0.isRecovering }
        o.field("foreign", .bool, "It is from a rule of another account, which is not an operator.") {
            $0.isForeign
        }
    }

    static let pending = Output<Finding>.object("PendingProblem") { o in
        o.field("check", .string) { $0.observation.check }
        o.field("subject", .string) { $0.observation.subject }
        o.field("value", .string, "What is wrong.") { $0.observation.value }
        o.field("since", .time) { $0.since }
    }

    static let availability = Output<Availability>.object("Availability") { o in
        o.field("percent", .double.orNull, "Null if no round was due.") { $0.percent }
        o.field("good_rounds", .int, "A round counts once for each probe partition.") { $0.good }
        o.field("due_rounds", .int) { $0.due }
        o.field("downtime_seconds", .duration) { .milliseconds($0.downtimeMilliseconds) }
    }

    static let zone = Output<DailyReport.Zone>.object("ZoneAvailability") { o in
        o.field("zone", .string) { $0.name }
        o.include(Self.availability) { $0.availability }
    }

    static let target = Output<AvailabilityTarget>.object("AvailabilityTarget") { o in
        o.field("edition", .string) { $0.edition }
        o.field("percent", .double) { $0.percent }
    }

    private static let point = Output<DailyReport.Point>.object("ReportPoint") { o in
        o.field("time", .time, "The start of a quarter of an hour.") { $0.time }
        o.field("availability_percent", .double.orNull) { $0.availability.percent }
        o.field("probe_ms", .double.orNull) { $0.probeMilliseconds }
        o.field("probe_max_ms", .int.orNull) { $0.probeMillisecondsMax }
        o.field("bytes_in_per_second", .double) { $0.bytesIn ?? 0 }
        o.field("bytes_out_per_second", .double) { $0.bytesOut ?? 0 }
    }

    private static let disk = Output<DiskForecast>.object("DiskForecast") { o in
        o.field("broker", .node) { $0.broker }
        o.field("path", .string) { $0.path }
        o.field("used_percent", .double) { ($0.usedShare * 1000).rounded() / 10 }
        o.field("total_bytes", .int64) { $0.totalBytes }
        o.field("full_in_hours", .double.orNull) { $0.millisecondsLeft.map { Double($0 / 360_000) / 10 } }
    }

    private static let lag = Output<GroupBacklog>.object("GroupBacklog") { o in
        o.field("group", .string) { $0.group }
        o.field("records", .int64) { $0.records }
    }

    private static let advice = Output<Advice>.object("Advice") { o in
        o.field("kind", .string) { $0.kind }
        o.field("text", .string) { $0.text }
    }

    static let report = Output<DailyReport>.object("DailyReport") { o in
        o.field("date", .string) { $0.date.description }
        o.field("time_zone", .string) { $0.timeZone }
        o.field("cluster_id", .string) { $0.clusterID }
        o.field("complete", .bool, "False until the day is over.") { $0.isComplete }
        o.field("start", .time) { $0.start }
        o.field("end", .time) { $0.end }
        o.field("availability", Self.availability) { $0.availability }
        o.field("target", Self.target.orNull) { $0.target }
        o.field("zones", Self.zone.list) { $0.zones }
        o.field("points", Self.point.list) { report in report.points.filter { $0.bytesIn != nil } }
        o.field("bytes_in", .int64) { $0.traffic.bytesIn }
        o.field("bytes_out", .int64) { $0.traffic.bytesOut }
        o.field("findings", Self.finding.list, "At most 100, as they were at the end of the day.") { report in
            report.findings.map { ShownFinding(finding: $0, now: report.end) }
        }
        o.field("omitted_findings", .int) { $0.omittedFindings }
        o.field("disks", Self.disk.list) { $0.assessment.disks }
        o.field("lags", Self.lag.list, "The groups with the largest lag of the day.") { $0.assessment.lags }
        o.field("advice", Self.advice.list) { $0.assessment.advice }
    }
}
