import ApusCore
import CommandLineArguments
import KafkaClient

/// `apus topics`: like Kafka's `kafka-topics`.
enum TopicsCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "topics", "Create, list, describe, alter and delete topics.",
                examples: [
                    "apus topics create --topic orders --partitions 12 --replication-factor 3",
                    "apus topics describe --topic orders",
                ]),
            subcommands: [
                Command(self.createDeclaration) { try self.create($0, $1) },
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.describeDeclaration) { try TopicDescription.run($0, $1) },
                Command(self.alterDeclaration) { try self.alter($0, $1) },
                Command(self.deleteDeclaration) { try self.delete($0, $1) },
            ])
    }

    private static let createDeclaration = CommandDeclaration(
        "create", "Create a topic.",
        options: [
            OptionDeclaration("--topic", short: "-t", value: "NAME", required: true, "The name of the topic."),
            OptionDeclaration(
                "--partitions", short: "-p", value: "COUNT",
                "The number of partitions; default: num.partitions of the cluster."),
            OptionDeclaration(
                "--replication-factor", short: "-r", value: "COUNT",
                "The replication factor; default: default.replication.factor of the cluster."),
            OptionDeclaration(
                "--config", short: "-c", value: "NAME=VALUE", repeated: true,
                "A config of the topic, such as min.insync.replicas=2."),
            .flag("--if-not-exists", "Succeed if the topic already exists."),
            .flag("--validate-only", "Only validate the request."),
            ClientSession.jsonOption, ClientSession.timeoutOption,
        ] + ClientSession.options,
        examples: ["apus topics create --topic orders --partitions 12 --replication-factor 3 -c min.insync.replicas=2"])

    private static let listDeclaration = CommandDeclaration(
        "list", "List topics.",
        options: [
            .flag("--exclude-internal", "Exclude internal topics."), ClientSession.jsonOption,
            ClientSession.timeoutOption,
        ] + ClientSession.options)

    private static let describeDeclaration = CommandDeclaration(
        "describe", "Show partitions, leaders and replicas.",
        discussion: """
            If the cluster has several zones, 'At risk with' shows the zones whose loss would leave fewer in-sync \
            replicas than min.insync.replicas.
            """,
        options: [
            OptionDeclaration(
                "--topic", short: "-t", value: "NAME", repeated: true, "The topic; default: all."),
            .flag("--under-replicated-partitions", "Only partitions with replicas that are not in sync."),
            .flag("--unavailable-partitions", "Only partitions without a leader."),
            .flag("--at-zone-risk", "Only partitions that would reject acks=all after the loss of a zone."),
            .flag("--offsets", "Show the earliest and latest offset of each partition."),
            ClientSession.jsonOption, ClientSession.timeoutOption,
        ] + ClientSession.options)

    private static let alterDeclaration = CommandDeclaration(
        "alter", "Change configs of a topic.",
        options: [
            OptionDeclaration("--topic", short: "-t", value: "NAME", required: true, "The name of the topic."),
            OptionDeclaration(
                "--config", short: "-c", value: "NAME=VALUE", repeated: true,
                "A config of the topic, such as apus.leader.zones=zone-a,zone-b."),
            OptionDeclaration(
                "--delete-config", value: "NAME", repeated: true,
                "A config to reset to the default."),
            ClientSession.timeoutOption,
        ] + ClientSession.options,
        examples: ["apus topics alter --topic orders -c apus.leader.zones=zone-a"])

    private static let deleteDeclaration = CommandDeclaration(
        "delete", "Delete topics and their records.",
        options: [
            OptionDeclaration(
                "--topic", short: "-t", value: "NAME", required: true, repeated: true, "The topic to delete."),
            .flag("--if-exists", "Succeed if the topic does not exist."), ClientSession.timeoutOption,
        ] + ClientSession.options)

    private static func create(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        var draft = TopicDraft(parsed.required("--topic"))
        draft.partitionCount = try self.number(parsed, "--partitions")
        draft.replicationFactor = try self.number(parsed, "--replication-factor")
        draft.settings = try self.settings(parsed)
        let (final, validateOnly) = (draft, parsed.has("--validate-only"))
        do {
            try ClientSession.administer(parsed) { try await $0.createTopic(final, validateOnly: validateOnly) }
        } catch let error as ClientError
            where error.code == .refused(.topicAlreadyExists) && parsed.has("--if-not-exists")
        {
            return self.say("Topic \(draft.name) already exists.", created: false, draft.name, parsed, terminal)
        }
        let words = validateOnly ? "Topic \(draft.name) can be created." : "Created topic \(draft.name)."
        return self.say(words, created: !validateOnly, draft.name, parsed, terminal)
    }

    /// Parses the values of `--config`.
    private static func settings(_ parsed: ParsedCommand) throws -> [TopicDraft.Setting] {
        try parsed.values("--config").map { text in
            let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else { throw parsed.invalid("--config", "NAME=VALUE") }
            return .init(name: String(parts[0]), value: String(parts[1]))
        }
    }

    private static func alter(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.required("--topic")
        let set = try self.settings(parsed).map { SettingChange(.set, $0.name, $0.value) }
        let changes = set + parsed.values("--delete-config").map { SettingChange(.delete, $0, nil) }
        guard !changes.isEmpty else { throw CommandFailure("--config or --delete-config is required") }
        try ClientSession.administer(parsed) { try await $0.alter(.topic(name), changes) }
        terminal.line("Altered topic \(name).")
        return 0
    }

    private static func say(
        _ words: String, created: Bool, _ topic: String, _ parsed: ParsedCommand, _ terminal: Terminal
    ) -> Int32 {
        terminal.line(
            parsed.has("--json")
                ? JSONValue.object(["topic": .string(topic), "created": .boolean(created)]).text : words)
        return 0
    }

    private static func number<Value: FixedWidthInteger>(
        _ parsed: ParsedCommand, _ option: String
    ) throws -> Value? {
        guard let value = try parsed.integer(option, least: 1) else { return nil }
        guard let narrow = Value(exactly: value) else { throw parsed.invalid(option, "a number up to \(Value.max)") }
        return narrow
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        var topics = try ClientSession.administer(parsed) { try await $0.topics() }
        if parsed.has("--exclude-internal") { topics.removeAll { $0.isInternal } }
        if parsed.has("--json") {
            terminal.line(JSONValue.array(topics.map { .string($0.name) }).text)
        } else {
            for topic in topics { terminal.line(topic.name) }
        }
        return 0
    }

    private static func delete(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let isLenient = parsed.has("--if-exists")
        let names = parsed.values("--topic")
        try ClientSession.administer(parsed) { admin in
            for name in names {
                do {
                    try await admin.deleteTopic(name)
                    // Immediately, because the next one may fail.
                    terminal.line("Deleted topic \(name).")
                } catch let error as ClientError
                    where error.code == .refused(.unknownTopicOrPartition) && isLenient
                {
                    continue
                }
            }
        }
        return 0
    }
}
