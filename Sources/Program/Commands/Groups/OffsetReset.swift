import ApusCore
import CommandLineArguments
import FoundationEssentials
import KafkaClient

/// `apus groups reset-offsets`: shows the new offsets of a group, and sets them with `--execute`.
enum OffsetReset {
    static let declaration = CommandDeclaration(
        "reset-offsets", "Set the offsets of a group without members. Shows the new offsets; --execute sets them.",
        options: [
            GroupsCommand.groupOption,
            OptionDeclaration(
                "--topic", short: "-t", value: "NAME[:PARTITION,...]", repeated: true,
                "The topic, optionally with partitions; default: all partitions with a committed offset."),
            .flag("--to-earliest", "To the earliest record."),
            .flag("--to-latest", "To the end: only new records are read."),
            OptionDeclaration("--to-offset", value: "OFFSET", "To this offset, or the nearest existing one."),
            OptionDeclaration(
                "--shift-by", value: "COUNT",
                "By this many records forward, or back if negative (--shift-by=-10)."),
            OptionDeclaration(
                "--to-datetime", value: "TIME", "To the first record since this time, such as 2026-05-01T12:00:00Z."),
            .flag("--execute", "Set the offsets. Otherwise nothing is changed."),
            ClientSession.jsonOption, ClientSession.timeoutOption,
        ] + ClientSession.options,
        examples: ["apus groups reset-offsets --group billing --topic orders --to-datetime 2026-05-01T12:00:00Z"])

    static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let group = parsed.required("--group")
        let target = try self.target(parsed)
        let choices = try parsed.values("--topic").map { try PartitionChoice($0, parsed) }
        let mustExecute = parsed.has("--execute")
        let rows = try ClientSession.administer(parsed) { admin in
            let committed = try await admin.committedOffsets(of: group)
            // Offsets of deleted topics cannot be reset.
            let partitions =
                choices.isEmpty
                ? try await admin.leaders(of: committed.keys).keys.sorted()
                : try await PartitionChoice.partitions(of: choices, admin)
            guard !partitions.isEmpty else {
                throw CommandFailure("group '\(group)' has no committed offsets; specify the topics with --topic")
            }
            let rows = try await admin.planReset(of: partitions, to: target, committed: committed)
            guard mustExecute, !rows.isEmpty else { return rows }
            if let members = try await admin.describeGroup(group)?.members, !members.isEmpty {
                throw CommandFailure("group '\(group)' has \(members.count) members; stop them first")
            }
            try await admin.commitOffsets(
                Dictionary(uniqueKeysWithValues: rows.map { ($0.partition, $0.new) }), of: group)
            return rows
        }
        self.show(rows, isExecuted: mustExecute, parsed, terminal)
        return 0
    }

    private static func target(_ parsed: ParsedCommand) throws -> PlannedOffset.Target {
        var targets: [PlannedOffset.Target] = []
        if parsed.has("--to-earliest") { targets.append(.earliest) }
        if parsed.has("--to-latest") { targets.append(.latest) }
        if let offset = try parsed.integer("--to-offset") { targets.append(.offset(Offset(Int64(offset)))) }
        if let text = parsed.value("--shift-by") {
            guard let count = Int64(text) else { throw parsed.invalid("--shift-by", "a number") }
            targets.append(.shift(count))
        }
        if let text = parsed.value("--to-datetime") {
            targets.append(.timestamp(try self.timestamp(text, parsed)))
        }
        guard targets.count == 1 else {
            throw CommandFailure(
                "specify one of --to-earliest, --to-latest, --to-offset, --shift-by and --to-datetime")
        }
        return targets[0]
    }

    private static func timestamp(_ text: String, _ parsed: ParsedCommand) throws -> Timestamp {
        let date: Date
        do {
            date = try Date(text, strategy: .iso8601)
        } catch {
            throw parsed.invalid("--to-datetime", "a time such as 2026-05-01T12:00:00Z")
        }
        return Timestamp(Int64((date.timeIntervalSince1970 * 1000).rounded()))
    }

    private static func show(_ rows: [PlannedOffset], isExecuted: Bool, _ parsed: ParsedCommand, _ terminal: Terminal) {
        if parsed.has("--json") {
            let values = rows.map { row in
                JSONValue.object([
                    "topic": .string(row.partition.topic),
                    "partition": .integer(Int64(row.partition.partition.rawValue)),
                    "committed": row.committed.map { .integer($0.rawValue) } ?? .null,
                    "new": .integer(row.new.rawValue),
                ])
            }
            terminal.line(JSONValue.object(["executed": .boolean(isExecuted), "offsets": .array(values)]).text)
            return
        }
        var table = TextTable([
            .init("Topic"), .init("Partition", .right), .init("Committed", .right), .init("New", .right),
        ])
        for row in rows {
            table.add([
                row.partition.topic, "\(row.partition.partition)", row.committed?.description ?? "-", "\(row.new)",
            ])
        }
        terminal.write(table.text)
        terminal.line(isExecuted ? "The offsets were set." : "Nothing was changed. Use --execute to set the offsets.")
    }
}
