import Assembly
import Configuration
import Core
import Operations
import System
import Wire

/// `apus cloud`
enum CloudCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "cloud", "Inspect, export and restore the object store of tiered and cloud topics.",
                discussion: "These commands read the store directly. They need no running cluster."),
            subcommands: [
                Command(self.status, run: self.showStatus), Command(self.check, run: self.runCheck),
                Command(self.export, run: self.runExport), CloudRestoreCommand.command,
            ])
    }

    private static let storeOptions = [
        OptionDeclaration(
            "--config", short: "-c", value: "FILE", completion: .files, "A server.properties with apus.cloud.store."),
        OptionDeclaration(
            "--store", value: "STORE", completion: .files,
            "The directory or s3://bucket/prefix; the AWS variables give endpoint, region and credentials."),
        OptionDeclaration("--topic", value: "TOPIC", repeated: true, "Only this topic, by name or id."),
        ClientSession.jsonOption,
    ]

    private static let status = CommandDeclaration(
        "status", "Show what the store contains.",
        discussion: """
            End offsets and sizes are those of the manifests. The latest records of cloud topics are in the write-ahead \
            streams. A deleted topic is shown until it is collected.
            """,
        options: storeOptions + [.flag("--partitions", "Show each partition.")],
        examples: ["apus cloud status -c server.properties"])

    private static let check = CommandDeclaration(
        "check", "Read the store and name every damaged or missing object.",
        discussion: "Can be used while the cluster is running. Exits with 1 if there is damage.",
        options: storeOptions + [.flag("--quick", "Check only that segments exist and have their sizes.")],
        examples: ["apus cloud check --store s3://bucket/apus --quick"])

    private static let export = CommandDeclaration(
        "export", "Write partitions from the store as Kafka's partition directories.",
        discussion: """
            A cloud topic is exported whole, a tiered topic as far as it is uploaded. Of topics with one name, the newest \
            is exported, unless --topic has an id; the others are named with their ids. Damaged and missing objects are left \
            out and named, and the exit code is 1.
            """,
        options: storeOptions + [
            OptionDeclaration(
                "--output", short: "-o", value: "DIRECTORY", required: true, completion: .files,
                "The log directory to write to. It must not have these partitions.")
        ],
        examples: ["apus cloud export -c server.properties --topic orders -o /tmp/orders"])

    private static func showStatus(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let session = try self.session(parsed)
        let inventory = try StoreInventory(session)
        let report = StoreReport(
            name: session.store.name, inventory: inventory, topics: try self.topics(of: inventory, parsed),
            backupTime: try inventory.backup(of: .metadata, session).backup?.time)
        AdminOutput.show(report.json, or: report.lines(byPartition: parsed.has("--partitions")), parsed, terminal)
        for damage in inventory.damage { terminal.complain("\(damage)") }
        return inventory.damage.isEmpty ? 0 : 1
    }

    private static func runCheck(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let session = try self.session(parsed)
        let inventory = try StoreInventory(session)
        let topics = try self.topics(of: inventory, parsed)
        let check = try StoreIntegrity(topics, of: inventory, isQuick: parsed.has("--quick"), session)
        let partitionCount = topics.reduce(0) { $0 + $1.partitions.count }
        let whole =
            inventory.hasTables
            ? "The topics are whole. Tables were not checked; see 'apus tables list'." : "The store is whole."
        let verdict =
            check.damage.isEmpty
            ? whole : "Found \(AdminOutput.counted(check.damage.count, "damaged object"))."
        let summary =
            "Checked \(AdminOutput.counted(partitionCount, "partition")) with \(AdminOutput.counted(check.segmentCount, "segment")), "
            + "and read \(AdminOutput.size(check.byteCount)). \(verdict)"
        AdminOutput.show(
            .object([
                "whole": .boolean(check.damage.isEmpty), "partitions": AdminOutput.json(count: partitionCount),
                "segments": AdminOutput.json(count: check.segmentCount), "bytesRead": .integer(check.byteCount),
                "damage": StoreReport.json(check.damage),
            ]), or: check.damage.map(\.description) + [summary], parsed, terminal)
        return check.damage.isEmpty ? 0 : 1
    }

    private static func runExport(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let session = try self.session(parsed)
        let inventory = try StoreInventory(session)
        let matching = try self.topics(of: inventory, parsed)
        let newest = Dictionary(matching.map { ($0.newest.topic, $0) }) { $1 }
        let skipped = matching.filter { newest[$0.newest.topic]?.id != $0.id }
        let topics = newest.sorted { $0.key < $1.key }.map(\.value)
        let export = try PartitionExport(
            to: parsed.required("--output"), files: PosixFileSystem(), session: session, now: WallClock.now())
        let exported = try export.export(topics.flatMap(\.partitions))
        // A partition whose manifest is damaged is not in the inventory.
        let damage =
            export.losses
            + inventory.damage.filter { damage in
                !parsed.has("--topic") || topics.contains { damage.key.hasPrefix(ObjectKeys.topic($0.id)) }
            }
        let partitions = exported.map {
            AdminOutput.json(
                $0.partition,
                [
                    "path": .string($0.path), "startOffset": AdminOutput.json($0.offsets.lowerBound),
                    "endOffset": AdminOutput.json($0.offsets.upperBound), "bytes": .integer($0.byteCount),
                    "topicId": AdminOutput.json(text: newest[$0.partition.topic].map { "\($0.id)" }),
                ])
        }
        let lines = exported.map {
            "Exported \($0.path): start offset \($0.offsets.lowerBound), end offset \($0.offsets.upperBound), \(AdminOutput.size($0.byteCount))."
        }
        let others = skipped.map { JSONValue.object(["topic": .string($0.newest.topic), "id": .string("\($0.id)")]) }
        AdminOutput.show(
            .object(["partitions": .array(partitions), "damage": StoreReport.json(damage), "skipped": .array(others)]),
            or: lines.isEmpty ? ["The store has no partitions."] : lines, parsed, terminal)
        for topic in skipped {
            guard let taken = newest[topic.newest.topic] else { continue }
            terminal.complain(
                "warning: the store has several topics named \(taken.newest.topic). The newest was exported, with the id "
                    + "\(taken.id). For an earlier one, use --topic \(topic.id) and another directory")
        }
        for damage in damage { terminal.complain("not exported: \(damage)") }
        return damage.isEmpty ? 0 : 1
    }

    private static func session(_ parsed: ParsedCommand) throws -> StoreSession {
        var properties = try parsed.value("--config").map { try Properties(file: $0) } ?? Properties()
        if let store = parsed.value("--store") { try properties.override("apus.cloud.store=\(store)") }
        guard let configuration = try CloudConfiguration(ConfigLayers(properties: properties)) else {
            throw CommandFailure("name the store with --store, or with apus.cloud.store in the file of --config")
        }
        return try StoreSession(try ObjectStore.open(configuration))
    }

    private static func topics(of inventory: StoreInventory, _ parsed: ParsedCommand) throws(CommandFailure)
        -> [StoreInventory
        .Topic]
    {
        let wanted = parsed.values("--topic")
        let topics = inventory.topics.filter {
            wanted.isEmpty || wanted.contains($0.newest.topic) || wanted.contains("\($0.id)")
        }
        if let unknown = wanted.first(where: { name in
            !topics.contains { name == $0.newest.topic || name == "\($0.id)" }
        }) {
            let damage = inventory.damage.first.map { "; \($0)" } ?? "; it has only tiered and cloud topics"
            throw CommandFailure("the store has no manifest of the topic \(unknown)\(damage)")
        }
        return topics
    }
}
