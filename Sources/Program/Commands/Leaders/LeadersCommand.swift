import ApusCore
import CommandLineArguments
import KafkaClient

/// `apus leaders`: like Kafka's `kafka-leader-election`.
enum LeadersCommand {
    static var command: Command {
        Command(
            CommandDeclaration("leaders", "Elect the leaders of partitions.", examples: ["apus leaders elect"]),
            subcommands: [Command(self.electDeclaration) { try self.elect($0, $1) }])
    }

    private static let electDeclaration = CommandDeclaration(
        "elect", "Give partitions to their preferred leaders, or force a leader.",
        discussion: """
            A preferred election makes the first replica the leader if it is in sync. An unclean election makes any \
            running replica the leader of a partition that has none, and may lose acknowledged records.

            Exits with 3 if the election failed for only some of the partitions.
            """,
        options: [
            OptionDeclaration("--election-type", value: "TYPE", "preferred or unclean; default: preferred."),
            AdminInput.topicOption("The topic, optionally with partitions."),
            OptionDeclaration("--partition", short: "-p", value: "NUMBER", "The partition of the topic."),
            .flag("--all-topic-partitions", "All partitions; the default of a preferred election."),
            OptionDeclaration(
                "--path-to-json-file", value: "FILE", completion: .files,
                #"The partitions: {"partitions": [{"topic": "orders", "partition": 0}]}."#),
        ] + AdminOutput.options,
        exclusive: [["--topic", "--all-topic-partitions", "--path-to-json-file"]],
        examples: ["apus leaders elect --election-type unclean --topic orders:3"])

    private static func elect(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let type = parsed.value("--election-type")?.lowercased() ?? "preferred"
        guard let election = ["preferred": LeaderElection.preferred, "unclean": .unclean][type] else {
            throw parsed.invalid("--election-type", "preferred or unclean")
        }
        let choices = try self.choices(parsed)
        let listed = try AdminInput.json("--path-to-json-file", parsed, PartitionFile.partitions)
        guard election == .preferred || listed != nil || !choices.isEmpty || parsed.has("--all-topic-partitions") else {
            throw parsed.misuse("an unclean election may lose records; specify --topic or --all-topic-partitions")
        }
        let (outcomes, leaders) = try ClientSession.administer(parsed) { admin in
            let partitions: [TopicPartition] =
                if let listed { listed } else if choices.isEmpty {
                    Array(try await admin.partitionStates(of: nil).keys)
                } else { try await PartitionChoice.partitions(of: choices, admin) }
            let outcomes = try await admin.elect(election, in: Set(partitions))
            return (outcomes, try await admin.leaders(of: outcomes.filter { $0.error == nil }.map(\.subject)))
        }
        let values = outcomes.map { outcome in
            AdminOutput.json(
                outcome.subject,
                [
                    "elected": .boolean(outcome.value == true),
                    "leader": AdminOutput.json(count: leaders[outcome.subject]?.rawValue),
                    "error": AdminOutput.json(outcome.error),
                ])
        }
        var lines = outcomes.filter { $0.value == true }.map {
            "Elected broker \(leaders[$0.subject] ?? .none) as the leader of \($0.subject)."
        }
        let unchanged = outcomes.count { $0.value == false }
        if unchanged > 0 || outcomes.isEmpty {
            lines.append("\(AdminOutput.counted(unchanged, "partition")) needed no election.")
        }
        AdminOutput.show(.array(values), or: lines, parsed, terminal)
        return AdminOutput.finish(outcomes, terminal)
    }

    private static func choices(_ parsed: ParsedCommand) throws -> [PartitionChoice] {
        var choices = try AdminInput.choices(parsed)
        guard let index = try parsed.integer("--partition", most: Int(Int32.max)) else { return choices }
        guard choices.count == 1, choices[0].partitions == nil else {
            throw parsed.misuse("--partition needs one --topic without partitions")
        }
        choices[0].partitions = [PartitionIndex(Int32(index))]
        return choices
    }
}
