import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core

/// `apus transactions`: like Kafka's `kafka-transactions`.
enum TransactionsCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "transactions", "List, describe and abort transactions.",
                examples: [
                    "apus transactions list --state Ongoing --longer-than 60",
                    "apus transactions describe --transactional-id payments-1",
                ]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.describeDeclaration) { try self.describe($0, $1) },
                Command(self.abortDeclaration) { try self.abort($0, $1) },
            ])
    }

    private static let listDeclaration = CommandDeclaration(
        "list", "List transactional ids with their producer and state.",
        options: [
            OptionDeclaration(
                "--state", value: "STATE", repeated: true, completion: .choices(Self.states),
                "Only ids in this state; default: all."),
            OptionDeclaration(
                "--longer-than", value: "SECONDS", "Only transactions that have been open for longer than this."),
        ] + AdminOutput.options)

    private static let states = [
        "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort",
    ]

    private static let describeDeclaration = CommandDeclaration(
        "describe", "Show a transactional id, or the producers of a partition.",
        discussion: """
            With --topic and --partition, shows the active producers of a partition. The oldest open transaction \
            blocks all read_committed consumers.
            """,
        options: [
            OptionDeclaration("--transactional-id", value: "ID", "The transactional id of a producer."),
            OptionDeclaration("--topic", short: "-t", value: "NAME", "The topic of the partition."),
            OptionDeclaration("--partition", short: "-p", value: "NUMBER", "The partition; default: 0."),
        ] + AdminOutput.options)

    private static let abortDeclaration = CommandDeclaration(
        "abort", "Abort a hanging transaction in one partition.",
        discussion: """
            Use it only for a transaction that no coordinator knows, which the broker logs. Aborting a transaction \
            that its producer still commits loses some of its records.
            """,
        options: [
            OptionDeclaration("--topic", short: "-t", value: "NAME", required: true, "The topic."),
            OptionDeclaration("--partition", short: "-p", value: "NUMBER", required: true, "The partition."),
            OptionDeclaration(
                "--start-offset", value: "OFFSET", required: true, "The start offset of the transaction."),
        ] + AdminOutput.options,
        examples: ["apus transactions abort --topic orders --partition 3 --start-offset 1200"])

    // MARK: - Ids

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let states = parsed.values("--state")
        let duration = try parsed.integer("--longer-than", least: 0).map { Interval.seconds(Int64($0)) }
        let found = try ClientSession.administer(parsed) {
            try await $0.transactions(states: states, longerThan: duration)
        }
        var table = TextTable([
            .init("Transactional id"), .init("Coordinator", .right), .init("Producer", .right), .init("State"),
        ])
        for transaction in found {
            table.add([
                transaction.transactionalID, "\(transaction.coordinator)", "\(transaction.producerID)",
                transaction.state,
            ])
        }
        APIView(found, as: TransactionRoutes.listed.list).print(or: table.text, parsed, terminal)
        return 0
    }

    private static func describe(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        if let topic = parsed.value("--topic") {
            let partition = TopicPartition(topic: topic, partition: try self.partition(parsed))
            let producers = try ClientSession.administer(parsed) { try await $0.producers(of: partition) }
            self.show(producers, parsed, terminal)
            return 0
        }
        guard let id = parsed.value("--transactional-id") else {
            throw CommandFailure("--transactional-id or --topic is required")
        }
        guard let found = try ClientSession.administer(parsed, { try await $0.describeTransaction(id) }) else {
            throw CommandFailure("transactional id '\(id)' does not exist")
        }
        let partitions = found.partitions.map(\.description)
        var lines = [
            "Transactional id \(id)  state \(found.state)  coordinator \(found.coordinator)",
            "Producer \(found.producerID)  epoch \(found.producerEpoch)", "Timeout \(found.timeout.milliseconds) ms",
        ]
        if !partitions.isEmpty { lines.append("Partitions \(partitions.joined(separator: " "))") }
        APIView(found, as: TransactionRoutes.transaction).print(lines: lines, parsed, terminal)
        return 0
    }

    // MARK: - Partitions

    private static func partition(_ parsed: ParsedCommand) throws -> PartitionIndex {
        PartitionIndex(Int32(clamping: try parsed.integer("--partition", least: 0) ?? 0))
    }

    private static func show(_ producers: [PartitionProducer], _ parsed: ParsedCommand, _ terminal: Terminal) {
        var table = TextTable([
            .init("Producer", .right), .init("Epoch", .right), .init("Last write (ms)", .right),
            .init("Open since offset", .right),
        ])
        for producer in producers {
            table.add([
                "\(producer.id)", "\(producer.epoch)", "\(producer.lastTimestamp)",
                producer.transactionStart?.description ?? "",
            ])
        }
        APIView(producers, as: TransactionRoutes.producer.list).print(or: table.text, parsed, terminal)
    }

    private static func abort(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let partition = TopicPartition(topic: parsed.required("--topic"), partition: try self.partition(parsed))
        guard let start = Int64(parsed.required("--start-offset")), start >= 0 else {
            throw parsed.invalid("--start-offset", "an offset")
        }
        let producer = try ClientSession.administer(parsed) { admin in
            let producers = try await admin.producers(of: partition)
            guard let producer = producers.first(where: { $0.transactionStart == Offset(start) }) else {
                throw CommandFailure("no open transaction begins at offset \(start) of \(partition)")
            }
            try await admin.abortTransaction(of: producer, in: partition)
            return producer
        }
        AdminOutput.show(
            AdminOutput.json(partition, ["producer_id": .string("\(producer.id)"), "aborted": .boolean(true)]),
            or: ["Aborted the transaction of producer \(producer.id) in \(partition)."], parsed, terminal)
        return 0
    }
}
