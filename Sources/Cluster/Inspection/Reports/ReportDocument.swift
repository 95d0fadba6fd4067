import Core

/// The daily report as one HTML page. It has no script and loads nothing, so it can be mailed and printed.
package struct ReportDocument {
    private let report: DailyReport
    private let calendar: ReportCalendar

    package init(_ report: DailyReport, calendar: ReportCalendar) {
        self.report = report
        self.calendar = calendar
    }

    package var html: String {
        let chart = DayChart(report: self.report, calendar: self.calendar)
        let points = self.report.points
        let traffic = chart.lines(
            "Traffic",
            [
                DayChart.Series(name: "Consumed", color: "#8a5cd0", values: points.map(\.bytesOut)),
                DayChart.Series(name: "Produced", color: "#2470d8", values: points.map(\.bytesIn)),
            ]
        ) { "\(Wording.bytes(Int64(exactly: $0.rounded()) ?? .max))/s" }
        let latency = chart.lines(
            "Probe latency",
            [
                DayChart.Series(
                    name: "Slowest", color: "#c77c12", values: points.map { $0.probeMillisecondsMax.map { Double($0) } }
                ),
                DayChart.Series(name: "Mean", color: "#2470d8", values: points.map(\.probeMilliseconds)),
            ]
        ) { "\($0.text(places: 0)) ms" }
        let sections = [
            Self.section(
                "Availability", "The share of probes that wrote, read and committed a record within 5 s.",
                chart.availability + self.zones),
            Self.section("Findings", nil, self.findings), Self.section("Traffic", "Record bytes of clients.", traffic),
            Self.section("Probe latency", "The time to write with acks=all, read and commit.", latency),
            Self.section("Disks", nil, self.disks),
            Self.section("Largest consumer lags", "The highest samples of the day.", self.lags),
            Self.section("Advice", nil, self.advice),
        ]
        return """
            <!doctype html>
            <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
            <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
            <title>Apus daily report \(self.report.date)</title><style>\(Self.style)</style></head>
            <body><main>\(self.header)
            \(self.figures)
            \(sections.joined(separator: "\n"))
            <footer>Measured by the cluster itself. Times are in \(Self.text(self.report.timeZone)).</footer></main></body></html>

            """
    }

    private static func text(_ text: String) -> String { Wording.withoutMarkup(text.inOneLine) }

    private static func section(_ title: String, _ note: String?, _ content: String) -> String {
        content.isEmpty
            ? "" : "<section><h2>\(title)\(note.map { " <small>\($0)</small>" } ?? "")</h2>\(content)</section>"
    }

    /// - Parameter rows: cells as HTML. A table without rows is left out.
    private static func table(_ columns: [String], _ rows: [[String]]) -> String {
        guard !rows.isEmpty else { return "" }
        let body = rows.map { "<tr>" + $0.map { "<td>\($0)</td>" }.joined() + "</tr>" }
        return "<table><tr>" + columns.map { "<th>\($0)</th>" }.joined() + "</tr>" + body.joined() + "</table>"
    }

    private static func bar(_ share: Double, _ tone: String) -> String {
        #"<span class="bar"><b class="\#(tone)" style="width:\#((max(0.01, share) * 100).text(places: 1))%"></b></span>"#
    }

    private var header: String {
        let weekdays = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"]
        let months = "January February March April May June July August September October November December".split(
            separator: " ")
        let (year, month, day) = self.report.date.parts
        let until = self.report.isComplete ? "" : " · until \(self.calendar.clock(at: self.report.end))"
        let open = self.report.findings.filter { $0.resolvedAt == nil }
        let (tone, verdict) =
            if let worst = open.map(\.severity).max() {
                (worst.rawValue, "\(Wording.count(open.count, "finding")) still open")
            } else if self.report.target?.isMet(by: self.report.availability) == false {
                ("warning", "Below the target")
            } else if self.report.availability.due == 0 {
                ("warning", "No measurements")
            } else {
                ("good", self.report.findings.isEmpty ? "No findings" : "All findings resolved")
            }
        return """
            <header><div><p class="kicker">Apus daily report</p>
            <h1>\(weekdays[self.report.date.weekday]), \(day) \(months[month - 1]) \(year)</h1>
            <p>Cluster \(Self.text(self.report.clusterID))\(until)</p></div><span class="verdict \(tone)">\(verdict)</span></header>
            """
    }

    private var figures: String {
        let (availability, findings) = (self.report.availability, self.report.findings)
        let target = self.report.target.map {
            "target \($0.percent) % (\(Self.text($0.edition))): \($0.isMet(by: availability) ? "met" : "missed")"
        }
        let downtime = availability.downtimeMilliseconds
        let figures = [
            ("Availability", availability.text, target ?? Wording.count(availability.due, "probe")),
            (
                "Downtime", downtime == 0 ? "none" : Wording.duration(milliseconds: downtime),
                "\(Wording.count(availability.due - availability.good, "probe")) failed"
            ),
            (
                "Findings", Wording.digits(findings.count + self.report.omittedFindings),
                "\(findings.count { $0.peak == .critical }) critical"
            ),
            (
                "Produced", Wording.bytes(self.report.traffic.bytesIn),
                "\(Wording.bytes(self.report.traffic.bytesOut)) consumed"
            ),
        ]
        return #"<div class="figures">"#
            + figures.map { "<div><p>\($0)</p><strong>\($1)</strong><p>\($2)</p></div>" }.joined() + "</div>"
    }

    private var zones: String {
        Self.table(
            ["Seen from zone", "Availability", "Downtime"],
            self.report.zones.map { zone in
                let downtime = zone.availability.downtimeMilliseconds
                return [
                    Self.text(zone.name), zone.availability.text,
                    downtime == 0 ? "none" : Wording.duration(milliseconds: downtime),
                ]
            })
    }

    private var findings: String {
        guard !self.report.findings.isEmpty else { return #"<p class="note">No check found a problem.</p>"# }
        let rows = self.report.findings.map { finding in
            let seen = finding.observation
            let details = [seen.cause] + seen.consequences.map { "\($0.prefix(1).uppercased())\($0.dropFirst())." }
            let rule = seen.rule.map { " <small>rule \(Self.text($0))</small>" } ?? ""
            let remedy = #"<p class="note"><b>What to do:</b> \#(Self.text(seen.remedy))</p>"#
            let day = finding.since < self.report.start ? "\(self.calendar.date(at: finding.since)) " : ""
            return [
                #"<span class="tag \#(finding.peak.rawValue)">\#(finding.peak.rawValue)</span>"#,
                "<b>\(Self.text(seen.subject))</b>: \(Self.text(seen.value))\(rule)"
                    + #"<p class="note">\#(Self.text(details.joined(separator: " ")))</p>"#
                    + (finding.resolvedAt == nil ? remedy : ""),
                "<time>\(day)\(self.calendar.clock(at: finding.since))</time>",
                "<time>\(Wording.duration(milliseconds: finding.duration(at: self.report.end)))</time>"
                    + (finding.resolvedAt == nil ? #"<p><b>open</b></p>"# : #"<p class="note">resolved</p>"#),
            ]
        }
        let omitted = self.report.omittedFindings
        return #"<div class="findings">\#(Self.table(["Severity", "What happened", "Began", "Lasted"], rows))</div>"#
            + (omitted > 0 ? #"<p class="note">\#(Wording.count(omitted, "further finding")) not shown.</p>"# : "")
    }

    private var disks: String {
        Self.table(
            ["Broker", "Log directory", "Used", "Free", "Full in"],
            self.report.assessment.disks.map { disk in
                let tone = disk.usedShare >= 0.9 ? "critical" : disk.usedShare >= 0.8 ? "warning" : "plain"
                return [
                    "\(disk.broker)", Self.text(disk.path),
                    "<time>\(Self.bar(disk.usedShare, tone))\(Wording.percent(disk.usedShare))</time>",
                    "<time>\(Wording.bytes(disk.usableBytes))</time>",
                    "<time>\(disk.millisecondsLeft.map { Wording.duration(milliseconds: $0) } ?? "no trend")</time>",
                ]
            })
    }

    private var lags: String {
        let most = Double(max(1, self.report.assessment.lags.map(\.records).max() ?? 0))
        return Self.table(
            ["Group", "Unread records"],
            self.report.assessment.lags.map {
                [
                    Self.text($0.group),
                    "<time>\(Self.bar(Double($0.records) / most, "plain"))\(Wording.digits($0.records))</time>",
                ]
            })
    }

    private var advice: String {
        let items = self.report.assessment.advice.map { "<li>\(Self.text($0.text))</li>" }
        return items.isEmpty ? "" : "<ul>\(items.joined())</ul>"
    }

    private static let style = """
        *{box-sizing:border-box}
        body{margin:0;background:#f3f5f8;color:#1b2430;font:15px/1.5 system-ui,-apple-system,"Segoe UI",sans-serif;\
        print-color-adjust:exact}
        main{max-width:940px;margin:0 auto;padding:28px 16px}
        p,h1,h2,ul{margin:0}
        header{display:flex;flex-wrap:wrap;gap:16px;align-items:center;justify-content:space-between;padding:26px 28px;\
        border-radius:12px;background:#14233c;color:#fff}
        header p{color:#b4c2d8}
        h1{font-size:27px;line-height:1.3}
        .kicker{font-size:12px;font-weight:600;letter-spacing:.12em;text-transform:uppercase}
        .verdict,.tag{border-radius:99px;font-weight:600;white-space:nowrap}
        .verdict{padding:7px 16px}
        .tag{padding:2px 10px;font-size:12px}
        .good{background:#d8f3e6;color:#10603f}.warning{background:#fdeecb;color:#7a4e00}
        .critical{background:#fbdedc;color:#9c1f18}
        .figures{display:grid;grid-template-columns:repeat(auto-fit,minmax(170px,1fr));gap:14px}
        .figures div,section{margin-top:14px;padding:18px 22px;border:1px solid #e3e7ec;border-radius:12px;background:#fff;\
        break-inside:avoid}
        .figures strong{font-size:26px;line-height:1.4;white-space:nowrap}
        .figures p,.note,.legend,small,th,footer{color:#5b6675;font-size:13px}
        h2{margin-bottom:10px;font-size:17px}
        small{margin-left:6px;font-weight:400}
        svg{display:block;width:100%;fill:#5b6675;font-size:11.5px}
        .legend{text-align:right}.legend span{display:inline-block}.legend i{display:inline-block;width:14px;height:3px;margin:0 6px 4px 16px}
        table{width:100%;border-collapse:collapse}svg+table{margin-top:10px}
        th,td{padding:8px 14px 8px 0;text-align:left;vertical-align:top}
        th{font-weight:500;white-space:nowrap}td{border-top:1px solid #edf0f4;overflow-wrap:anywhere}
        time{white-space:nowrap;font-variant-numeric:tabular-nums}
        .bar{display:inline-block;width:min(180px,18vw);height:8px;margin-right:10px;border-radius:4px;background:#edf0f4}
        .bar b{display:block;height:8px;border-radius:4px}
        .bar .plain{background:#2470d8}.bar .warning{background:#e5a11b}.bar .critical{background:#d6453d}
        ul{padding-left:20px}li+li{margin-top:6px}
        footer{padding:18px;text-align:center}
        @media screen and (max-width:640px){section{padding:14px;overflow-x:auto}svg{min-width:600px}
        .findings tr{display:flex;flex-wrap:wrap;border-top:1px solid #edf0f4}.findings tr:first-child{display:none}
        .findings td{border:0}.findings td:nth-child(2){order:1;width:100%;padding-top:0}
        .findings td:last-child p{display:inline;margin-left:8px}}
        @media print{body{background:#fff}main{padding:0}}
        """
}
