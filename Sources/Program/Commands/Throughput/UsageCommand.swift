import Configuration
import Core
import Inspection
import Replication
import System

/// `apus usage`: the ledger of the cluster.
enum UsageCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "usage", "Show the bytes that accounts and topics have sent, received and stored.",
                discussion: """
                    Brokers count while the cluster inspects itself, and write their totals each minute. A user sees \
                    its own account and its sub-accounts, and with Describe on the cluster all. Days are those of UTC.
                    """,
                options: [
                    OptionDeclaration(
                        "--from", value: "TIME",
                        "A date, a time such as 2026-05-01T12:00:00Z, today, yesterday, or an age such as 7d; "
                            + "default: 24 hours before --to."),
                    OptionDeclaration("--to", value: "TIME", "The end, exclusive; default: now."),
                    OptionDeclaration(
                        "--by", value: "COLUMN,...",
                        "What the rows are split by: hour or day, account, topic; default: account,topic, and in CSV also hour."
                    ),
                    OptionDeclaration("--account", value: "USER", "Only this user and its sub-accounts."),
                    OptionDeclaration("--topic", short: "-t", value: "TOPIC", "Only this topic."),
                    .flag("--csv", "Print CSV."),
                ] + RouteCall.options,
                exclusive: [["--csv", "--json"]],
                examples: ["apus usage", "apus usage --from 2026-05-01 --to 2026-06-01 --by day,account --csv"])
        ) { try self.run($0, $1) }
    }

    private static let amounts = ["bytes_in", "bytes_out", "bytes_across_zones", "stored_byte_hours"]

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let isCSV = parsed.has("--csv")
        let words = (parsed.value("--by") ?? (isCSV ? "hour,account,topic" : "account,topic")).split(separator: ",")
        let columns = UsageSheet.Column.allCases.filter { words.contains($0.rawValue[...]) }.map(\.rawValue)
        guard columns.count == words.count, !columns.isEmpty else {
            throw parsed.invalid("--by", "some of hour, day, account and topic, separated by commas")
        }
        let now = WallClock.now()
        let (from, to) = (self.time(parsed.value("--from"), now: now), self.time(parsed.value("--to"), now: now))
        let body = try RouteCall.run(parsed) {
            try await $0.bytes(
                "GET", isCSV ? "/usage.csv" : "/usage",
                query: [
                    "from": from, "to": to, "account": parsed.value("--account"), "topic": parsed.value("--topic"),
                    "by": columns[0], "by": columns.dropFirst().first, "by": columns.dropFirst(2).first,
                    "by": columns.dropFirst(3).first,
                ])
        }
        if isCSV {
            terminal.write(body)
        } else if let usage = JSONValue(body) {
            APIView(usage).print(or: self.text(of: usage, by: columns, now: now), parsed, terminal)
        } else {
            throw CommandFailure("the broker's answer is not JSON")
        }
        return 0
    }

    /// A day or an age as a time of the API. Other text is left for the broker to judge.
    private static func time(_ text: String?, now: Timestamp) -> String? {
        guard let text, Int64(text) == nil else { return text }
        let today = CivilDate(seconds: now.rawValue / 1000)
        if let day = ["today": today, "yesterday": today.adding(days: -1)][text] ?? CivilDate(text) {
            return "\(day)T00:00:00Z"
        }
        do {
            return "\(max(0, now.rawValue - (try QuantityUnit.milliseconds.count(in: text))))"
        } catch {
            return text
        }
    }

    private static func text(of usage: JSONValue, by columns: [String], now: Timestamp) -> String {
        func size(_ row: JSONValue?, _ name: String) -> Int64 { row?.text(name).flatMap { Int64($0) } ?? 0 }
        let isTimed = columns.contains("hour") || columns.contains("day")
        let names = (isTimed ? ["start"] : []) + ["account", "topic"].filter(columns.contains)
        var table = TextTable(
            names.map { .init($0.prefix(1).uppercased() + $0.dropFirst()) }
                + ["In", "Out", "Across zones", "Stored x hours"].map { .init($0, .right) })
        for row in usage.rows {
            let start = row.shown("start")
            let time = columns.contains("hour") ? InspectCommand.time(start) : String(start.prefix(10))
            let subject = names.map { $0 == "start" ? time : row.shown($0) }
            table.add(subject + self.amounts.map { AdminOutput.size(size(row, $0)) })
        }
        table.add(
            ["Total"] + names.dropFirst().map { _ in "" }
                + self.amounts.map { AdminOutput.size(size(usage["total"], $0)) })
        var lines = ["From \(InspectCommand.time(usage.shown("from"))) to \(InspectCommand.time(usage.shown("to")))."]
        let hours = usage["hours"]?.array ?? []
        let elastic = ["elastic_bytes_in", "elastic_bytes_out"].map { name in
            hours.reduce(0) { size($1, name).addingClamped($0) }
        }
        if elastic != [0, 0] {
            lines.append(
                "Above the cluster's reservation: \(AdminOutput.size(elastic[0])) in, \(AdminOutput.size(elastic[1])) out."
            )
        }
        let incomplete = hours.filter { !$0.flag("complete") }.map { $0.shown("start") }
        let running = UTCTime(now).description.prefix("2026-11-21T10".count)
        let past = incomplete.filter { $0 < running }.map(InspectCommand.time)
        if past.count < incomplete.count { lines.append("The current hour is still being counted.") }
        if !past.isEmpty {
            lines.append("A broker has lost counts of these hours, or not written them yet: \(Wording.list(past)).")
        }
        return table.text + lines.map { $0 + "\n" }.joined()
    }
}
