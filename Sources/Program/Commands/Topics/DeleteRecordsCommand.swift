import Administration
import Client
import Configuration
import Core
import System

/// `apus topics delete-records`: like Kafka's `kafka-delete-records`.
enum DeleteRecordsCommand {
    private static let cutoffOptions = ["--before-offset", "--before-datetime", "--older-than", "--all"]

    static let declaration = CommandDeclaration(
        "delete-records", "Delete the oldest records of partitions.",
        discussion: """
            The records cannot be restored. Their segments leave the disks later. Exits with 3 if the deletion failed \
            for only some of the partitions.
            """,
        options: [
            AdminInput.topicOption("The topic, optionally with partitions."),
            OptionDeclaration("--before-offset", value: "OFFSET", "The records with a lower offset."),
            OptionDeclaration(
                "--before-datetime", value: "TIME",
                "The records before the first one of this time, such as 2026-05-01T12:00:00Z; UTC without a zone."),
            OptionDeclaration("--older-than", value: "SECONDS", "The records before the first one that is younger."),
            .flag("--all", "All records."),
            OptionDeclaration(
                "--offset-json-file", value: "FILE", completion: .files,
                #"Instead of --topic: {"partitions": [{"topic": "orders", "partition": 0, "offset": 10}]}."#),
            .flag("--dry-run", "Only show the new earliest offsets."),
        ] + AdminOutput.options,
        exclusive: [Self.cutoffOptions + ["--offset-json-file"], ["--topic", "--offset-json-file"]],
        examples: ["apus topics delete-records --topic orders --older-than 7d"])

    static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let listed = try AdminInput.json("--offset-json-file", parsed, PartitionFile.cutoffs)
        let (choices, cutoff, isDryRun) = (
            try AdminInput.choices(parsed), try self.cutoff(parsed), parsed.has("--dry-run")
        )
        guard listed != nil || (!choices.isEmpty && cutoff != nil) else {
            throw parsed.misuse(
                "specify --topic with one of \(self.cutoffOptions.joined(separator: ", ")), or --offset-json-file")
        }
        let outcomes = try ClientSession.administer(parsed) { admin in
            var cutoffs = listed ?? [:]
            for partition in try await PartitionChoice.partitions(of: choices, admin) { cutoffs[partition] = cutoff }
            return try await admin.deleteRecords(cutoffs, isDryRun: isDryRun)
        }
        var table = TextTable([
            .init("Topic"), .init("Partition", .right), .init("Earliest before", .right),
            .init("Earliest after", .right),
        ])
        let values = outcomes.map { outcome in
            if let deletion = outcome.value {
                table.add([
                    outcome.subject.topic, "\(outcome.subject.partition)", "\(deletion.before)", "\(deletion.after)",
                ])
            }
            return AdminOutput.json(
                outcome.subject,
                [
                    "earliestBefore": AdminOutput.json(count: outcome.value?.before.rawValue),
                    "earliestAfter": AdminOutput.json(count: outcome.value?.after.rawValue),
                    "error": AdminOutput.json(outcome.error),
                ])
        }
        if parsed.has("--json") {
            terminal.line(JSONValue.object(["executed": .boolean(!isDryRun), "partitions": .array(values)]).text)
        } else if outcomes.contains(where: { $0.error == nil }) {
            terminal.write(table.text)
            if isDryRun { terminal.line("Nothing was deleted.") }
        }
        return AdminOutput.finish(outcomes, terminal)
    }

    private static func cutoff(_ parsed: ParsedCommand) throws -> RecordCutoff? {
        if let offset = try parsed.integer("--before-offset") { return .offset(Offset(Int64(offset))) }
        if let age = try parsed.interval("--older-than") { return .time(WallClock.now() - age.milliseconds) }
        if let time = try TimeInput.time("--before-datetime", parsed) { return .time(time) }
        return parsed.has("--all") ? .all : nil
    }
}
