import Administration
import Client
import Configuration
import Core
import Inspection

/// `apus alerts`: rules on groups and topics, silences and receivers.
enum AlertsCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "alerts", "Get notified of lagging consumers and of the cluster's findings.",
                examples: [
                    "apus alerts add billing-lag --group billing --records 10000 --for 5m --receiver ops",
                    "apus alerts list",
                ]),
            subcommands: [
                Command(self.addDeclaration) { try self.add($0, $1) },
                Command(
                    CommandDeclaration(
                        "list", "List the rules, what fires, and the silences.", options: RouteCall.options)
                ) {
                    try self.list($0, $1)
                },
                Command(
                    CommandDeclaration(
                        "remove", "Remove a rule.", options: RouteCall.options, operands: self.name("The rule."))
                ) {
                    try self.remove($0, $1)
                },
                Command(self.silenceDeclaration) { try self.silence($0, $1) },
                ReceiversCommand.test, ReceiversCommand.command,
            ])
    }

    static func name(_ help: String, isRequired: Bool = true) -> [OperandDeclaration] {
        [OperandDeclaration("NAME", required: isRequired, help)]
    }

    private static let addDeclaration = CommandDeclaration(
        "add", "Add a rule. Choose one of --records, --bytes, --seconds, --stalled, --expiring and --silent.",
        options: [
            OptionDeclaration("--group", short: "-g", value: "ID", "The group."),
            OptionDeclaration("--group-prefix", value: "TEXT", "All groups whose ids begin with this."),
            OptionDeclaration("--topic", short: "-t", value: "NAME", "Only the offsets in this topic count."),
            OptionDeclaration("--records", value: "NUMBER", "Fire when more records are unread."),
            OptionDeclaration("--bytes", value: "BYTES", "Fire when more bytes are unread."),
            OptionDeclaration("--seconds", value: "SECONDS", "Fire when the oldest unread record is older."),
            .flag("--stalled", "Fire when a partition has unread records and the group does not move."),
            .flag("--expiring", "Fire when retention is about to delete unread records, or has."),
            .flag("--silent", "Fire when --topic gets no record. It needs no group."),
            OptionDeclaration(
                "--window", value: "SECONDS", "For --stalled and --silent (default: 5m), and --expiring (1h)."),
            OptionDeclaration("--for", value: "SECONDS", "How long the condition must hold; default: 0."),
            OptionDeclaration(
                "--severity", value: "LEVEL", completion: .choices(Severity.allCases.map(\.rawValue)),
                "Default: warning."),
            OptionDeclaration(
                "--receiver", value: "NAME", repeated: true,
                "Who is notified. Operators' rules default to the default receivers."),
        ] + RouteCall.options, operands: Self.name("The name of the rule."),
        examples: [
            "apus alerts add slow --group billing --seconds 2m",
            "apus alerts add stuck --group-prefix acme. --stalled --severity critical",
            "apus alerts add no-orders --topic orders --silent --window 10m",
        ])

    private static let silenceDeclaration = CommandDeclaration(
        "silence", "Hold back the notifications of a rule or a check for some time.",
        discussion: "The findings remain. One that still fires when the silence ends is sent then.",
        options: [
            OptionDeclaration("--check", value: "NAME", "A check of the cluster instead of a rule, such as broker."),
            OptionDeclaration("--subject", value: "TEXT", "Only the finding with this subject, such as 'broker 2'."),
            OptionDeclaration("--for", value: "SECONDS", "How long; default: 1h."),
            OptionDeclaration("--comment", value: "TEXT", "The reason, for others."),
            OptionDeclaration("--end", value: "ID", "End this silence now."),
        ] + RouteCall.options, operands: Self.name("The rule.", isRequired: false),
        examples: [
            "apus alerts silence billing-lag --for 2h",
            "apus alerts silence --check broker --subject 'broker 2' --for 30m",
        ])

    /// Prints the result as JSON or the sentence.
    static func finish(_ result: JSONValue, _ sentence: String, _ parsed: ParsedCommand, _ terminal: Terminal) -> Int32
    {
        APIView(result).print(or: sentence.printable + "\n", parsed, terminal)
        return 0
    }

    private static func add(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let measures = AlertRule.Measure.allCases.filter { parsed.isGiven("--\($0.rawValue)") }
        guard let measure = measures.first, measures.count == 1 else {
            throw parsed.misuse("give one of --records, --bytes, --seconds, --stalled, --expiring and --silent")
        }
        guard measure == .silent || parsed.isGiven("--group") != parsed.isGiven("--group-prefix") else {
            throw parsed.misuse("give either --group or --group-prefix")
        }
        let hasWindow = measure == .stalled || measure == .expiring || measure == .silent
        guard hasWindow || !parsed.isGiven("--window") else {
            throw parsed.misuse("--window needs --stalled, --expiring or --silent")
        }
        let (threshold, duration) = (
            try parsed.integer(hasWindow ? "--window" : "--\(measure.rawValue)"), try parsed.integer("--for")
        )
        let (rule, warnings) = try RouteCall.run(parsed) { call in
            let rule = try await call.json(
                "POST", "/alerts/rules",
                body: [
                    "name": .string(parsed.operands[0]), "group": Stored.text(parsed.value("--group")),
                    "group_prefix": Stored.text(parsed.value("--group-prefix")),
                    "topic": Stored.text(parsed.value("--topic")),
                    "measure": .string(measure.rawValue), "threshold": Stored.count(threshold),
                    "for_seconds": Stored.count(duration),
                    "severity": Stored.text(parsed.value("--severity")),
                    "receivers": Stored.texts(parsed.values("--receiver")),
                ])
            return (rule, await self.warnings(about: rule, call))
        }
        for warning in warnings { terminal.complain("warning: \(warning)") }
        return self.finish(
            rule, "Added the rule \(rule.shown("name")): \(self.groups(of: rule)), \(self.condition(of: rule)).",
            parsed, terminal)
    }

    /// Why a valid rule will not alert anyone as things stand.
    private static func warnings(about rule: JSONValue, _ call: RouteCall) async -> [String] {
        var (warnings, admin): ([String], Admin) = ([], call.admin)
        admin.timeout = min(admin.timeout, .seconds(2))
        do {
            if rule.texts("receivers").isEmpty {
                let receivers = try await call.json("GET", "/alerts/receivers").rows
                if rule["default_receivers"] == .boolean(false) || !receivers.contains(where: { $0.flag("default") }) {
                    warnings.append(
                        "no receiver gets its findings; 'apus alerts list' shows them, and --receiver sends them")
                }
            }
            let ids = try await admin.groups().map(\.id)
            if let group = rule.text("group"), !ids.contains(group) {
                let hint = group.contains("*") ? "; for several groups, use --group-prefix" : ""
                warnings.append("there is no group '\(group)' yet\(hint)")
            } else if let prefix = rule.text("group_prefix"),
                !ids.contains(where: { $0.utf8.starts(with: prefix.utf8) })
            {
                warnings.append("no group begins with '\(prefix)' yet")
            } else if let group = rule.text("group") {
                let topic = rule.text("topic")
                let offsets = try await admin.offsets(of: group, isShareGroup: admin.isShareGroup(group))
                if !offsets.keys.contains(where: { $0.topic == topic ?? $0.topic }) {
                    warnings.append("the group has no committed offsets\(topic.map { " in '\($0)'" } ?? "") yet")
                }
            }
        } catch {
            // The rule is saved, so a broker that does not answer must not fail the command.
        }
        return warnings
    }

    private static func groups(of rule: JSONValue) -> String {
        if rule.text("measure") == AlertRule.Measure.silent.rawValue { return "topic \(rule.shown("topic"))" }
        return (rule.text("group") == nil ? "\(rule.shown("group_prefix"))*" : rule.shown("group"))
            + (rule.text("topic").map { " in \($0)" } ?? "")
    }

    private static func condition(of rule: JSONValue) -> String {
        let threshold = rule.text("threshold").flatMap { Int64($0) }
        let time = threshold.map { Wording.duration(milliseconds: Interval.seconds($0).milliseconds) }
        let condition =
            switch rule.text("measure").flatMap(AlertRule.Measure.init) {
            case .records: "lag above \(Wording.count(threshold ?? 0, "record"))"
            case .bytes: "lag above \(Wording.bytes(threshold ?? 0))"
            case .seconds: "lag above \(time ?? "")"
            case .stalled, .silent: rule.shown("measure") + (time.map { " for \($0)" } ?? "")
            case .expiring: "expiring" + (time.map { " within \($0)" } ?? "")
            case nil: rule.shown("measure")
            }
        return condition + (rule.count("for_seconds") ?? 0 > 0 ? ", after \(rule.duration("for_seconds"))" : "")
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (rules, firing, silences) = try RouteCall.run(parsed) { call in
            (
                try await call.json("GET", "/alerts/rules").rows, try await call.json("GET", "/alerts").rows,
                try await call.json("GET", "/alerts/silences").rows
            )
        }
        guard !parsed.has("--json") else {
            return self.finish(
                .object(["rules": .array(rules), "firing": .array(firing), "silences": .array(silences)]), "", parsed,
                terminal)
        }
        var table = TextTable([
            .init("Rule"), .init("Groups"), .init("Condition"), .init("Severity"), .init("Receivers"),
            .init("Firing", .right),
        ])
        for rule in rules {
            let receivers = rule.flag("default_receivers") ? ["(default)"] : rule.texts("receivers")
            table.add([
                rule.shown("name"), self.groups(of: rule), self.condition(of: rule), rule.shown("severity"),
                receivers.isEmpty ? "-" : receivers.joined(separator: ","), rule.shown("firing"),
            ])
        }
        terminal.write(rules.isEmpty ? "There are no rules. 'apus alerts add' adds one.\n" : table.text)
        for finding in firing { terminal.write("\n" + InspectCommand.text(of: finding)) }
        if !silences.isEmpty { terminal.write("\n") }
        for silence in silences { terminal.line(self.text(of: silence)) }
        return 0
    }

    private static func remove(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.operands[0]
        _ = try RouteCall.run(parsed) { try await $0.json("DELETE", "/alerts/rules", query: ["name": name]) }
        return self.finish(.object(["removed": .string(name)]), "Removed the rule \(name).", parsed, terminal)
    }

    private static func silence(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let rule = parsed.operands.first
        if let id = parsed.value("--end") {
            guard rule == nil, !["--check", "--subject", "--for", "--comment"].contains(where: parsed.isGiven) else {
                throw parsed.misuse("--end takes only the id of a silence")
            }
            _ = try RouteCall.run(parsed) { try await $0.json("DELETE", "/alerts/silences", query: ["id": id]) }
            return self.finish(.object(["ended": .string(id)]), "Ended the silence \(id).", parsed, terminal)
        }
        guard (rule == nil) == parsed.isGiven("--check") else {
            throw parsed.misuse("give either the name of a rule or --check")
        }
        let seconds = try parsed.integer("--for", least: 1) ?? 3600
        guard seconds <= Silence.durationMax.milliseconds / 1000 else {
            throw parsed.invalid("--for", "at most \(Wording.duration(milliseconds: Silence.durationMax.milliseconds))")
        }
        let silence = try RouteCall.run(parsed) {
            try await $0.json(
                "POST", "/alerts/silences",
                body: [
                    "rule": Stored.text(rule), "check": Stored.text(parsed.value("--check")),
                    "subject": Stored.text(parsed.value("--subject")),
                    "duration_seconds": Stored.count(seconds), "comment": Stored.text(parsed.value("--comment")),
                ])
        }
        return self.finish(silence, self.text(of: silence), parsed, terminal)
    }

    private static func text(of silence: JSONValue) -> String {
        let what = silence.text("rule").map { "the rule \($0)" } ?? "the check \(silence.shown("check"))"
        let comment = silence.shown("comment")
        return "Silence \(silence.shown("id")): \(what)\(silence.text("subject").map { " for \($0)" } ?? "") until "
            + "\(InspectCommand.time(silence.shown("ends_at"))), by \(silence.shown("owner"))\(comment.isEmpty ? "" : ": \(comment)")"
    }
}
