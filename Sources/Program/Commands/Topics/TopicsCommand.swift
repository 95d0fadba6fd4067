import Administration
import Client
import Configuration
import Core

/// `apus topics`: like Kafka's `kafka-topics`.
enum TopicsCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "topics", "Create, list, describe, alter, delete and undelete topics.",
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
                Command(DeleteRecordsCommand.declaration) { try DeleteRecordsCommand.run($0, $1) },
            ] + BinCommands.all)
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
                "--replica-assignment", value: "LIST",
                "The replicas of each partition, such as 0:1,1:2,2:0, in place of the two counts."),
            OptionDeclaration(
                "--config", short: "-c", value: "NAME=VALUE", repeated: true,
                "A config of the topic, such as min.insync.replicas=2 or retention.ms=7d."),
            .flag("--if-not-exists", "Succeed if the topic already exists."),
            .flag("--validate-only", "Only validate the request."),
        ] + AdminOutput.options,
        exclusive: [["--replica-assignment", "--partitions"], ["--replica-assignment", "--replication-factor"]],
        examples: ["apus topics create --topic orders --partitions 12 --replication-factor 3 -c min.insync.replicas=2"])

    private static let selectionOption = OptionDeclaration(
        "--topic", short: "-t", value: "NAME", repeated: true, "A topic or a regular expression; default: all.")

    private static let listDeclaration = CommandDeclaration(
        "list", "List topics.",
        options: [
            TopicsCommand.selectionOption, .flag("--exclude-internal", "Exclude internal topics."),
        ] + AdminOutput.options)

    private static let describeDeclaration = CommandDeclaration(
        "describe", "Show partitions, leaders and replicas.",
        discussion: """
            If the cluster has several zones, 'At risk with' shows the zones whose loss would leave fewer in-sync \
            replicas than min.insync.replicas.

            'Adding' and 'Removing' show the replicas of a running reassignment, which needs DESCRIBE on the cluster. \
            Those that it adds do not count for the replication factor.
            """,
        options: [
            TopicsCommand.selectionOption,
            OptionDeclaration("--topic-id", value: "ID", "The topic with this id."),
            .flag("--if-exists", "Succeed if the topic does not exist."),
            .flag("--exclude-internal", "Exclude internal topics."),
            .flag("--topics-with-overrides", "Only topics with configs of their own."),
            .flag(
                "--under-min-isr-partitions", "Only partitions with fewer in-sync replicas than min.insync.replicas."),
            .flag("--at-min-isr-partitions", "Only partitions with exactly min.insync.replicas in sync."),
            .flag(
                "--under-replicated-partitions",
                "Only partitions with fewer in-sync replicas than their replication factor."),
            .flag("--unavailable-partitions", "Only partitions without a leader."),
            .flag("--at-zone-risk", "Only partitions that would reject acks=all after the loss of a zone."),
            .flag("--offsets", "Show the earliest and latest offset of each partition."),
        ] + AdminOutput.options,
        exclusive: [["--topic", "--topic-id"]])

    private static let alterDeclaration = CommandDeclaration(
        "alter", "Add partitions to a topic, or change its configs.",
        discussion: """
            With more partitions, keys go to other partitions than before. 'apus reassign' changes the replication \
            factor. Exits with 3 if the configs were changed but the partitions were not added.
            """,
        options: [
            OptionDeclaration("--topic", short: "-t", value: "NAME", required: true, "The name of the topic."),
            OptionDeclaration("--partitions", short: "-p", value: "COUNT", "The new number of partitions."),
            OptionDeclaration(
                "--replica-assignment", value: "LIST",
                "The replicas of all partitions, such as 0:1,1:2,2:0. Those of existing partitions are ignored."),
            OptionDeclaration(
                "--config", short: "-c", value: "NAME=VALUE", repeated: true,
                "A config of the topic, such as apus.leader.zones=zone-a,zone-b."),
            OptionDeclaration(
                "--delete-config", value: "NAME", repeated: true,
                "A config to reset to the default."),
            RetentionPrompt.option,
            .flag("--if-exists", "Succeed if the topic does not exist."),
        ] + AdminOutput.options,
        examples: [
            "apus topics alter --topic orders --partitions 24",
            "apus topics alter --topic orders -c apus.leader.zones=zone-a",
        ])

    private static let deleteDeclaration = CommandDeclaration(
        "delete", "Move topics to the bin.",
        discussion: """
            For a day, 'apus topics undelete' brings a topic back, and 'apus topics purge' erases it. Exits with 3 if \
            only some of the topics were deleted.
            """,
        options: [
            OptionDeclaration(
                "--topic", short: "-t", value: "NAME", required: true, repeated: true,
                "The topic to delete, or a regular expression, which never selects an internal topic."),
            .flag("--if-exists", "Succeed if the topic does not exist."),
        ] + AdminOutput.options)

    private static func create(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        var draft = TopicDraft(parsed.required("--topic"))
        draft.partitionCount = try self.number(parsed, "--partitions")
        draft.replicationFactor = try self.number(parsed, "--replication-factor")
        draft.settings = try self.settings(parsed)
        for (index, replicas) in (try self.assignment(parsed) ?? []).enumerated() {
            draft.assignment[PartitionIndex(Int32(index))] = replicas
        }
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
    static func settings(_ parsed: ParsedCommand) throws -> [TopicDraft.Setting] {
        try parsed.values("--config").map { text in
            guard let (name, value) = try ConfigText.pair(text) else { throw parsed.invalid("--config", "NAME=VALUE") }
            return .init(name: name, value: value)
        }
    }

    private static func alter(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.required("--topic")
        let set = try self.settings(parsed).map { SettingChange(.set, $0.name, $0.value) }
        let changes = set + parsed.values("--delete-config").map { SettingChange(.delete, $0, nil) }
        let count: Int32? = try self.number(parsed, "--partitions")
        let assignment = try self.assignment(parsed)
        if let assignment, assignment.count != count.map(Int.init) {
            throw parsed.invalid(
                "--replica-assignment", "distinct brokers for each of the --partitions, such as 0:1,1:2")
        }
        guard !TopicSelection.isPattern(name) else {
            throw parsed.invalid(
                "--topic", "one name; 'apus topics list --topic' shows the topics of a regular expression")
        }
        guard !changes.isEmpty || count != nil else {
            throw CommandFailure("--partitions, --config or --delete-config is required")
        }
        try RetentionPrompt.confirm(changes, of: [.topic(name)], parsed, terminal)
        let (isAltered, failure) = try ClientSession.administer(parsed) { admin -> (Bool, ClientError?) in
            do throws(ClientError) {
                return (true, try await admin.alterTopic(name, changes, partitionCount: count, assignment: assignment))
            } catch {
                guard error.code == .refused(.unknownTopicOrPartition), parsed.has("--if-exists") else { throw error }
                return (false, nil)
            }
        }
        let words = failure == nil ? "Altered topic \(name)." : "Altered the configs of topic \(name)."
        AdminOutput.show(
            .object(["topic": .string(name), "altered": .boolean(isAltered), "error": AdminOutput.json(failure)]),
            or: isAltered ? [words] : [], parsed, terminal)
        guard let failure else { return 0 }
        terminal.complain(failure.message)
        return AdminOutput.partialStatus
    }

    /// Parses `--replica-assignment`.
    private static func assignment(_ parsed: ParsedCommand) throws -> [[NodeID]]? {
        guard let text = parsed.value("--replica-assignment") else { return nil }
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        let assignment = parts.compactMap { AdminInput.brokers(in: $0, separator: ":") }
        guard assignment.count == parts.count else {
            throw parsed.invalid("--replica-assignment", "distinct brokers for each partition, such as 0:1,1:2")
        }
        return assignment
    }

    private static func say(
        _ words: String, created: Bool, _ topic: String, _ parsed: ParsedCommand, _ terminal: Terminal
    ) -> Int32 {
        AdminOutput.show(
            .object(["topic": .string(topic), "created": .boolean(created)]), or: [words], parsed, terminal)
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
        let selection = try TopicSelection("--topic", parsed)
        var topics = try ClientSession.administer(parsed) { try await selection.topics($0) }
        if parsed.has("--exclude-internal") { topics.removeAll { $0.isInternal } }
        AdminOutput.show(.array(topics.map { .string($0.name) }), or: topics.map(\.name), parsed, terminal)
        return 0
    }

    private static func delete(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let isLenient = parsed.has("--if-exists")
        let selection = try TopicSelection("--topic", parsed)
        let batches = try ClientSession.administer(parsed) { admin in
            let matched = selection.hasPatterns ? try await selection.topics(admin).filter { !$0.isInternal } : []
            let names = (selection.names + matched.map(\.name)).withoutRepetitions
            guard !names.isEmpty || isLenient else {
                throw CommandFailure("no topic matches --topic; 'apus topics list' shows the topics")
            }
            return try await AdminOutput.each(of: Admin.batches(of: names), admin.deleteTopics)
        }
        let outcomes = batches.flatMap { batch in
            batch.subject.map { name -> AdminOutcome<String, Bool> in
                guard var error = batch.error ?? batch.value?[name] else { return AdminOutcome(name, .success(true)) }
                if error.code == .refused(.unknownTopicOrPartition) {
                    if isLenient { return AdminOutcome(name, .success(false)) }
                    error.message += "; 'apus topics list' shows the topics, and --if-exists skips a missing one"
                }
                return AdminOutcome(name, .failure(error))
            }
        }
        let values = outcomes.map {
            JSONValue.object([
                "topic": .string($0.subject), "deleted": .boolean($0.value == true),
                "error": AdminOutput.json($0.error),
            ])
        }
        let lines = outcomes.filter { $0.value == true }.map { "Deleted topic \($0.subject)." }
        AdminOutput.show(.array(values), or: lines, parsed, terminal)
        return AdminOutput.finish(outcomes, terminal)
    }
}
