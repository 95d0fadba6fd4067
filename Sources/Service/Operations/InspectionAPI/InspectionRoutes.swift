package import API
import Core
import Inspection
import Metadata

/// Findings, availability and reports. All need Describe on the cluster.
package struct InspectionRoutes: Sendable {
    private let service: InspectorService?

    private struct Findings: Sendable {
        var state: InspectorState?
        var shown: [ShownFinding]
        var pending: [Finding]
    }

    private struct Month: Sendable {
        var name: String
        var timeZone: String
        var today: CivilDate
        var availability: MonthlyAvailability
    }

    private enum Selection: String, CaseIterable {
        case open, resolved, all
    }

    private static let tag = "Inspection"
    /// Of one response, in equal shares for the accounts. An account's oldest findings are left out.
    private static let resolvedMax = 10_000

    /// - Parameter service: nil if inspection is off. The routes then say so.
    package init(_ service: InspectorService?) { self.service = service }

    /// These routes, and those of alerts.
    package var all: [Route] {
        [self.findings, self.availability, self.reports, self.report, self.page]
            + AlertRoutes(service: self.service).all
            + ReceiverRoutes(service: self.service).all
    }

    private func service(for call: Call) throws(APIError) -> InspectorService {
        try call.require(.describe, on: .cluster)
        return try self.service.running
    }

    private var findings: Route {
        Route(
            .get, "/apus/v1/findings", id: "listFindings", tag: Self.tag, "List what is or was wrong with the cluster."
        ) { r in
            let selection = r.query("state", Input<Selection>.cases(), default: .open)
            let days = r.query("days", .int(1...100), default: 7, "How far back resolved findings are listed.")
            let output = Output<Findings>.object("Findings") { o in
                o.field("inspector", .node.orNull, "Null if it does not answer.") { $0.state?.inspector }
                o.field("inspected_at", .time.orNull) { $0.state?.progress.inspectedAt }
                o.field("not_inspected", .node.list, "Brokers without inspection.") {
                    $0.state?.progress.notInspected ?? []
                }
                o.field("data", Shapes.finding.list, "The most urgent first.") { $0.shown }
                o.field("pending", Shapes.pending.list, "Problems that have not lasted long enough to fire.") {
                    $0.pending
                }
            }
            return r.returns(output) { call in try await self.findings(call[selection], days: call[days], call) }
        }
    }

    private func findings(_ selection: Selection, days: Int, _ call: Call) async throws -> Findings {
        let service = try self.service(for: call)
        let help = selection == .resolved ? [] : [try await service.callForHelp()].compactMap(\.self)
        var (state, findings): (InspectorState?, [Finding]) = (nil, help)
        do throws(InspectorError) {
            let known = try await service.state(patience: help.isEmpty ? .seconds(4) : .zero)
            state = known
            if selection != .resolved { findings += known.findings }
            if selection != .open {
                let since = service.now - Int64(days) * 86_400_000
                let past = try await service.scan(.finding, from: since, to: Timestamp(.max))
                    .reversed().compactMap { Finding(json: $0.value) }
                    .fairlyLimited(to: Self.resolvedMax, owner: { $0.observation.tenant.map(Account.init) })
                var seen: Set<String> = []
                findings += (past + known.resolved).filter { seen.insert($0.id).inserted }
            }
        } catch {
            // A cluster that is too broken to answer has this one finding.
            if help.isEmpty { throw error }
        }
        return Findings(
            state: state,
            shown: call.shown(findings.sorted(by: Finding.isMoreUrgent), in: state, at: service.now),
            pending: (state?.pending ?? []).compactMap { $0.redacted(call.visibility) })
    }

    private var availability: Route {
        Route(
            .get, "/apus/v1/availability", id: "getAvailability", tag: Self.tag,
            "Get the measured availability of a month."
        ) { r in
            let first = Input<String>.text(0...100).map { text throws(APIError) -> CivilDate in
                guard let date = CivilDate("\(text)-01") else { throw .invalid("must be a month such as 2026-11") }
                return date
            }
            let month = r.query("month", optional: first, "Such as 2026-11. The default is the current one.")
            let day = Output<DailyReport>.object("DayAvailability") { o in
                o.field("date", .string) { $0.date.description }
                o.include(Shapes.availability) { $0.availability }
            }
            let output = Output<Month>.object("MonthAvailability") { o in
                o.field("time_zone", .string) { $0.timeZone }
                o.field("month", .string) { $0.name }
                o.field("target", Shapes.target.orNull) { $0.availability.target }
                o.field("total", Shapes.availability) { $0.availability.total }
                o.field(
                    "allowed_downtime_seconds", .double.orNull,
                    "What the target still allows; negative if it is missed."
                ) {
                    $0.availability.allowedDowntimeMilliseconds.map { Double($0) / 1000 }
                }
                o.field("today", Shapes.availability.orNull) { month in
                    month.availability.days.first { $0.date == month.today }?.availability
                }
                o.field("days", day.list) { $0.availability.days }
                o.field("zones", Shapes.zone.list, "As seen from each zone.") { $0.availability.zones }
            }
            return r.returns(output) { call in try await self.month(beginning: call[month], call) }
        }
    }

    private func month(beginning: CivilDate?, _ call: Call) async throws -> Month {
        let service = try self.service(for: call)
        let (calendar, today) = (service.calendar, service.calendar.date(at: service.now))
        let first = beginning ?? today.adding(days: 1 - today.parts.day)
        let next = first.adding(days: 32 - first.adding(days: 31).parts.day)
        let days = try await service.reports(from: first, through: next.adding(days: -1), try await service.state())
        return Month(
            name: String(first.description.prefix(7)), timeZone: calendar.name, today: today,
            availability: MonthlyAvailability(
                days: days, target: service.availabilityTarget,
                milliseconds: calendar.start(of: next) - calendar.start(of: first)))
    }

    private var reports: Route {
        Route(.get, "/apus/v1/reports", id: "listReports", tag: Self.tag, "List the daily reports, the newest first.") {
            r in
            let output = Output<DailyReport>.object("ReportSummary") { o in
                o.field("date", .string) { $0.date.description }
                o.field("complete", .bool) { $0.isComplete }
                o.field("availability_percent", .double.orNull) { $0.availability.percent }
                o.field("findings", .int) { $0.findings.count + $0.omittedFindings }
            }
            return r.returns(output.data("ReportList")) { call in
                let service = try self.service(for: call)
                let today = service.calendar.date(at: service.now)
                return try await service.reports(
                    from: today.adding(days: -100), through: today, try await service.state()
                ).reversed().map { $0.redacted(call.visibility) }
            }
        }
    }

    private static func date(in r: inout RouteDeclaration) -> Parameter<String> {
        r.path("date", .text(1...10), "Such as 2026-11-21, or today or yesterday.")
    }

    private var report: Route {
        Route(.get, "/apus/v1/reports/{date}", id: "getReport", tag: Self.tag, "Get the report of a day.") { r in
            let date = Self.date(in: &r)
            return r.returns(Shapes.report) { call in try await self.report(of: call[date], call) }
        }
    }

    private var page: Route {
        Route(
            .get, "/apus/v1/reports/{date}/html", id: "getReportPage", tag: Self.tag,
            "Download the report of a day as one page."
        ) { r in
            let (date, page) = (Self.date(in: &r), r.response(type: "text/html; charset=utf-8"))
            return r.handles { call in
                let report = try await self.report(of: call[date], call)
                let html = ReportDocument(report, calendar: try self.service.running.calendar).html
                // The page has its own styles, which the policy of this server forbids.
                let disposition = ("Content-Disposition", "attachment; filename=\"apus-report-\(report.date).html\"")
                try await call.send(Array(html.utf8), as: page, headers: [disposition])
            }
        }
    }

    private func report(of name: String, _ call: Call) async throws -> DailyReport {
        let service = try self.service(for: call)
        let today = service.calendar.date(at: service.now)
        guard let date = ["today": today, "yesterday": today.adding(days: -1)][name] ?? CivilDate(name) else {
            throw APIError.invalid("must be a day such as 2026-11-21, or today or yesterday", field: "date")
        }
        guard let report = try await service.reports(from: date, through: date, try await service.state()).first else {
            throw APIError.notFound(
                "there is no report for \(date); reports begin with inspection, and are kept for 100 days")
        }
        return report.redacted(call.visibility)
    }
}
