import Configuration
import Core
import Inspection

/// The responses of the routes of mirrors as text.
enum MirrorText {
    /// The most lines of a list. JSON has all.
    private static let linesMax = 20

    private static func text(_ lines: [String]) -> String { lines.map { $0 + "\n" }.joined() }

    private static func listed(_ title: String, _ lines: [String], total: Int? = nil) -> [String] {
        let more = (total ?? lines.count) - min(lines.count, Self.linesMax)
        guard !lines.isEmpty else { return [] }
        return [title] + lines.prefix(Self.linesMax).map { "  " + $0 }
            + (more > 0 ? ["  and \(more) more; --json shows them"] : [])
    }

    private static func count(_ member: String, of json: JSONValue) -> Int64? {
        json.text(member).flatMap { Int64($0) } ?? json[member]?.integer
    }

    /// The cells of progress, lag and time behind.
    private static func lag(_ json: JSONValue) -> [String] {
        guard !["promoted", "turning"].contains(json.shown("state")) else { return ["", "", ""] }
        let lag = self.count("lag_records", of: json)
        // 100 % would claim that nothing is missing.
        let percent = json["progress"]?.number.map { "\(min(Int($0 * 100), lag == 0 ? 100 : 99)) %" }
        return [percent ?? "", lag.map(Wording.digits) ?? "unknown", json.duration("lag_seconds")]
    }

    private static let lagColumns: [TextTable.Column] = [
        .init("Copied", .right), .init("Lag", .right), .init("Behind", .right),
    ]

    /// The name `all` stands for everything of a kind.
    private static func subject(of omission: JSONValue) -> String {
        let (kind, name) = (omission.shown("kind"), omission.shown("name"))
        return name == "all" ? "\(kind)s" : "\(kind) \(name)"
    }

    private static func omissions(_ json: JSONValue, title: String = "Not copied:") -> [String] {
        let all = json["omissions"]?.array ?? []
        func lines(areFaults: Bool) -> [String] {
            all.filter { $0.flag("fault") == areFaults }.map {
                "\(Self.subject(of: $0)): \($0.shown("reason"))"
            }
        }
        return self.listed("Not copied, although it should be:", lines(areFaults: true))
            + self.listed(title, lines(areFaults: false))
    }

    private static func upstreamSkips(_ topic: JSONValue) -> String? {
        guard let skipped = self.count("upstream_skipped_records", of: topic), skipped > 0 else { return nil }
        return "up to \(Wording.count(skipped, "offset")) that earlier mirrors of the chain skipped"
    }

    static func preview(_ json: JSONValue) -> String {
        let topics = (json["topics"]?.array ?? []).map {
            "\($0.shown("topic")) (\(Wording.count(self.count("partitions", of: $0) ?? 0, "partition")))"
        }
        let (name, groups) = (json.shown("name"), json.texts("groups").map(\.printable))
        let verb = json.flag("created") ? "copies" : "would copy"
        let last = json.flag("created") ? "'apus mirror status \(name)' shows its progress." : "Nothing was changed."
        let first =
            topics.isEmpty
            ? ["Mirror \(name) \(verb) no topic yet. Check --topics, and that the source's user has Describe on them."]
            : self.listed("Mirror \(name) \(verb) \(Wording.count(topics.count, "topic")):", topics)
        return self.text(
            first + self.listed("With the offsets of \(Wording.count(groups.count, "group")):", groups)
                + self.omissions(json) + [last])
    }

    static func list(_ mirrors: [JSONValue]) -> String {
        guard !mirrors.isEmpty else { return "There are no mirrors. 'apus mirror create' adds one.\n" }
        var table = TextTable(
            [.init("Mirror"), .init("Source"), .init("State"), .init("Topics", .right)] + self.lagColumns + [
                .init("Problem")
            ])
        for row in mirrors {
            table.add(
                ["name", "source", "state", "topic_count"].map(row.shown) + self.lag(row) + [
                    row.texts("problems").first?.printable ?? ""
                ])
        }
        return table.text
    }

    static func status(_ json: JSONValue) -> String {
        var head = "Mirror \(json.shown("name")) from \(json.shown("source")): \(json.shown("state"))"
        if let rate = self.count("bytes_per_second", of: json), rate > 0 { head += ", \(AdminOutput.size(rate))/s" }
        if let limit = self.count("throttle", of: json) {
            head += ", throttled to \(AdminOutput.size(limit))/s for each broker"
        }
        if json["seconds_left"]?.number ?? 0 > 0 { head += ", about \(json.duration("seconds_left")) left" }
        let topics = json["topics"]?.array ?? []
        var table = TextTable([.init("Topic"), .init("State"), .init("Partitions", .right)] + self.lagColumns)
        for row in topics { table.add(["topic", "state", "partitions"].map(row.shown) + self.lag(row)) }
        var problems = json.texts("problems").map(\.printable)
        for row in topics {
            if row.text("problem") != nil { problems.append("\(row.shown("topic")): \(row.shown("problem"))") }
            if let skips = self.upstreamSkips(row) { problems.append("\(row.shown("topic")): it lacks \(skips)") }
            guard let skipped = self.count("skipped_records", of: row), skipped > 0 else { continue }
            problems.append(
                "\(row.shown("topic")): the source deleted \(Wording.count(skipped, "offset")) before they were copied")
        }
        problems += json.texts("late_topics").map { "\($0.printable): the source has records that were not copied" }
        if json.text("reversal") == "switching" {
            problems.append("a switch is not complete; 'apus mirror reverse' continues it")
        }
        if json.text("reversal") == "undoing", json.text("state") != "promoted" {
            problems.append("a switch is not undone yet; repeat 'apus mirror reverse --undo'")
        }
        if json.text("state") == "turning" {
            problems.append("its topics are read-only until the failback or reversal is done; repeat that command")
        }
        let rest = json.flag("paused") || ["promoted", "turning"].contains(json.shown("state")) ? "" : self.round(json)
        let excluded = json.texts("exclude_patterns").map(\.printable).joined(separator: ", ")
        let emptied: [String] = topics.filter { $0.text("uncompared_at") != nil }.map { row -> String in
            "\(row.shown("topic")): \(row.shown("uncompared_at"))"
        }
        let notes: [String] =
            self.listed("Problems:", problems) + self.listed("Emptied like the source, without a comparison:", emptied)
        return head + ".\n" + (excluded.isEmpty ? "" : "It begins no copy of \(excluded).\n")
            + (topics.isEmpty ? "It has no topics.\n" : table.text)
            + self.text(notes) + rest
    }

    static func round(_ json: JSONValue) -> String {
        let groups = Wording.count(self.count("equal_groups", of: json) ?? 0, "group")
        return self.text(["The offsets of \(groups) are the source's."] + self.omissions(json))
    }

    private static func differences(_ json: JSONValue) -> [String] {
        (json["differences"]?.array ?? []).map { row in
            let name = [row.shown("topic"), row.shown("partition")].filter { !$0.isEmpty }.joined(separator: "-")
            return (name.isEmpty ? "" : "\(name): ") + row.shown("reason")
        }
    }

    /// What a promotion does now; nil if it is over.
    static func step(_ json: JSONValue) -> String? {
        switch json.text("step") {
        case "waiting": "Waiting" + (self.differences(json).first.map { " for \($0)" } ?? "")
        case "verifying":
            "Verified \(json.shown("verified_partitions")) of \(json.shown("partitions_to_verify")) partitions"
        default: nil
        }
    }

    static func promotion(_ json: JSONValue) -> String {
        guard json.text("step") == "promoted" else {
            let total = self.count("difference_count", of: json).map { Int($0) }
            return self.text(
                self.listed("Not promoted:", self.differences(json), total: total))
        }
        let count = json.texts("topics").count
        guard count > 0 else { return "No topic is left to promote.\n" }
        return "Promoted \(Wording.count(count, "topic")). Clients can write here now.\n" + self.round(json)
    }

    /// What a failback or reversal does now; nil if it is over.
    static func turnStep(_ json: JSONValue) -> String? {
        let step = json.shown("step")
        guard !["planned", "done", "undone", "refused"].contains(step) else { return nil }
        return self.differences(json).first.map { "\(step): \($0)" } ?? step
    }

    static func turn(_ json: JSONValue, isFailback: Bool) -> String {
        let topics = json["topics"]?.array ?? []
        let titles: KeyValuePairs<String, String> = [
            "resume": "Continued at their ends:", "cut": "Cut where they diverged:", "recopy": "Copied again in full:",
            "create": "New copies:", "keep": "Not mirrored, and still writable:",
            "conflict": "Not mirrored, because the sites have different topics of this name:",
        ]
        var lines: [String] = []
        for (action, title) in titles {
            let names = topics.filter { $0.text("action") == action }.map { row -> String in
                row.text("reason") == nil ? row.shown("topic") : "\(row.shown("topic")): \(row.shown("reason"))"
            }
            lines += self.listed(title, names)
        }
        lines += self.listed("Diverged:", topics.flatMap { self.divergences(of: $0) })
        let step = json.shown("step")
        if step != "planned" {
            let aside = topics.map { $0.shown("aside_topic") }.filter { !$0.isEmpty }
            lines += self.listed("To print the records that were set aside:", aside.map { "apus mirror export \($0)" })
        }
        lines += self.omissions(json, title: "Notes:")
        if isFailback {
            lines.append(
                "The logs are compared only near their divergence. Earlier and deleted records count as equal.")
        }
        switch step {
        case "planned": lines.append("This is only the plan. Nothing was changed.")
        case "undone": lines = ["The switch is undone. Clients can write at the source again."]
        case "done" where isFailback: lines.append("Failed back. This cluster mirrors the other site now.")
        case "done": lines.append("Reversed. Clients can write here now, and the other site is the mirror.")
        default: lines = self.omissions(json, title: "Notes:") + self.listed("Refused:", self.differences(json))
        }
        return self.text(lines)
    }

    /// The partitions with offsets that the other site lacks.
    private static func divergences(of topic: JSONValue) -> [String] {
        let diverged = (topic["partitions"]?.array ?? []).filter { $0.shown("diverged_at") != $0.shown("own_end") }
        return diverged.map { row -> String in
            "\(topic.shown("topic"))-\(row.shown("partition")) at offset \(row.shown("diverged_at")); "
                + "it ends at \(row.shown("own_end")) here, and at \(row.shown("source_end")) at the other site"
        }
    }

    static func failover(_ json: JSONValue) -> String {
        let topics = json["topics"]?.array ?? []
        let verb = json.flag("failed_over") ? "Failed over" : "Would fail over"
        let lines = topics.map { row in
            let lag = Wording.count(self.count("last_known_lag_records", of: row) ?? 0, "offset")
            var parts = ["\(lag) at the source's last answer, \(row.duration("silent_seconds")) ago, and all since"]
            if let unknown = self.count("unknown_partitions", of: row), unknown > 0 {
                let all = unknown == self.count("partitions", of: row)
                parts =
                    (all ? [] : parts) + [
                        "an unknown number in \(Wording.count(unknown, "partition")) without an answer"
                    ]
            }
            if row.text("state") == "failed" {
                parts = ["an unknown number, because it has failed: \(row.shown("problem"))"]
            }
            if let skipped = self.count("skipped_records", of: row), skipped > 0 {
                parts.append("\(Wording.count(skipped, "offset")) that the source deleted before they were copied")
            }
            if let skips = self.upstreamSkips(row) { parts.append(skips) }
            if let open = self.count("open_transactions", of: row), open > 0 {
                parts.append("the open transactions of \(Wording.count(open, "partition")), which are aborted")
            }
            return "\(row.shown("topic")): " + parts.joined(separator: "; ")
        }
        var notes: [String] = self.omissions(json)
        if !topics.isEmpty {
            notes.append("A recent transaction may be visible in only some of its partitions. Check the last ones.")
        }
        return self.text(
            ["\(verb) \(Wording.count(topics.count, "topic"))."] + self.listed("What may be missing:", lines) + notes)
    }
}
