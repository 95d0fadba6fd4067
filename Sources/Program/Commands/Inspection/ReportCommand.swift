import API
import Configuration
import Core
import FoundationEssentials
import Inspection

/// `apus report`: the daily report, and the availability of a month.
enum ReportCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "report", "Show or save the daily report, or the availability of a month.",
                discussion: """
                    The cluster makes a report for each day of apus.inspection.time.zone and keeps it for 100 days. \
                    Without options, this prints a summary of today so far.
                    """,
                options: [
                    OptionDeclaration("--date", value: "DAY", "Such as 2026-11-21, or yesterday; default: today."),
                    .flag("--html", "Print the report as one self-contained page with charts."),
                    OptionDeclaration(
                        "--output", short: "-o", value: "FILE", completion: .files, "Save that page in a file."),
                    OptionDeclaration(
                        "--month", value: "MONTH", "Show the availability by day and zone; such as 2026-11, or current."
                    ),
                ] + RouteCall.options,
                examples: ["apus report --date yesterday --output report.html", "apus report --month current"])
        ) { try self.run($0, $1) }
    }

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (file, isPage) = (parsed.value("--output"), parsed.has("--html") || parsed.value("--output") != nil)
        guard !isPage || !parsed.has("--json") else {
            throw parsed.misuse("--json cannot be combined with --html or --output")
        }
        if let month = parsed.value("--month") {
            guard !isPage, parsed.value("--date") == nil else {
                throw parsed.misuse("--month cannot be combined with --date, --html or --output")
            }
            let result = try RouteCall.run(parsed) {
                try await $0.json("GET", "/availability", query: ["month": month == "current" ? nil : month])
            }
            APIView(result).print(or: self.text(month: result), parsed, terminal)
            return 0
        }
        let date = parsed.value("--date") ?? "today"
        guard !date.isEmpty else { throw parsed.invalid("--date", "a day such as 2026-11-21") }
        let path = "/reports/\(date.percentEncoded)"
        guard isPage else {
            let report = try RouteCall.run(parsed) { try await $0.json("GET", path) }
            APIView(report).print(or: self.text(day: report), parsed, terminal)
            return 0
        }
        let page = try RouteCall.run(parsed) { try await $0.bytes("GET", path + "/html") }
        guard let file else {
            terminal.write(page)
            return 0
        }
        try Data(page).write(to: URL(filePath: file))
        terminal.line("Saved the report as HTML in \(file).")
        return 0
    }

    /// It is rounded down, so that a period with a failure never shows as 100 %.
    private static func percent(_ availability: JSONValue?) -> String {
        guard let percent = availability?["percent"]?.number else { return "no data" }
        return percent == 100 ? "100 %" : "\(((percent * 1000).rounded(.down) / 1000).text(places: 3)) %"
    }

    private static func downtime(_ availability: JSONValue?) -> String {
        availability?["downtime_seconds"]?.number ?? 0 > 0 ? availability?.duration("downtime_seconds") ?? "" : "none"
    }

    private static func availability(_ total: JSONValue?, in period: JSONValue) -> [String] {
        let target = period["target"].flatMap {
            $0 == .null ? nil : "; the target of \($0.shown("edition")) is \($0.shown("percent")) %"
        }
        let zones = (period["zones"]?.array ?? []).map { "\($0.shown("zone")) \(self.percent($0))" }
        return ["Availability: \(self.percent(total)), downtime \(self.downtime(total))\(target ?? "")"]
            + (zones.isEmpty ? [] : ["From zones:   \(zones.joined(separator: ", "))"])
    }

    private static func text(month: JSONValue) -> String {
        guard month["total"]?["percent"]?.number != nil else {
            return "There are no measurements for \(month.shown("month")).\n"
        }
        var table = TextTable([.init("Day"), .init("Availability", .right), .init("Downtime", .right)])
        for day in month["days"]?.array ?? [] { table.add([day.shown("date"), self.percent(day), self.downtime(day)]) }
        var lines =
            ["\(month.shown("month")) (\(month.shown("time_zone")))"] + self.availability(month["total"], in: month)
        if let left = month["allowed_downtime_seconds"]?.number {
            lines.append(
                left < 0
                    ? "The target is missed."
                    : "The target allows \(month.duration("allowed_downtime_seconds")) more downtime.")
        }
        return lines.joined(separator: "\n") + "\n\n" + table.text
    }

    private static func text(day report: JSONValue) -> String {
        func bytes(_ member: String) -> String { Wording.bytes(report.text(member).flatMap { Int64($0) } ?? 0) }
        let findings = report["findings"]?.array ?? []
        var lines = [
            "\(report.shown("date")) (\(report.shown("time_zone")))\(report.flag("complete") ? "" : ", so far")"
        ]
        lines += self.availability(report["availability"], in: report)
        lines.append("Traffic:      \(bytes("bytes_in")) produced, \(bytes("bytes_out")) consumed")
        lines.append(
            "Findings:     \(findings.isEmpty ? "none" : "\(findings.count + (report.count("omitted_findings") ?? 0))")"
        )
        lines += findings.map {
            "  \($0.shown("severity")), \($0.shown("state")), \($0.duration("duration_seconds")): \($0.shown("subject")): \($0.shown("value"))"
                + ($0.text("rule").map { " [rule \($0.printable)]" } ?? "")
        }
        lines += (report["advice"]?.array ?? []).map { "Advice:       \($0.shown("text"))" }
        lines.append("For the page with charts, add --output report.html.")
        return lines.joined(separator: "\n") + "\n"
    }
}
