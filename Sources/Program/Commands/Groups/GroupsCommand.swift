import Administration
import Client
import Configuration
import Core

/// `apus groups`: like Kafka's `kafka-consumer-groups`, `kafka-share-groups` and `kafka-streams-groups`.
enum GroupsCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "groups", "List, describe, reset and delete consumer, share and streams groups.",
                examples: [
                    "apus groups describe --group billing",
                    "apus groups reset-offsets --group billing --topic orders --to-earliest",
                ]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.describeDeclaration) { try GroupReport.run($0, $1) },
                Command(OffsetReset.declaration) { try OffsetReset.run($0, $1) },
                Command(self.deleteOffsetsDeclaration) { try self.deleteOffsets($0, $1) },
                Command(self.deleteDeclaration) { try self.delete($0, $1) },
                Command(DeadLetterCommands.listDeclaration) { try DeadLetterCommands.list($0, $1) },
                Command(DeadLetterCommands.redriveDeclaration) { try DeadLetterCommands.redrive($0, $1) },
            ])
    }

    static let groupOption = OptionDeclaration(
        "--group", short: "-g", value: "NAME", required: true, "The group id.")

    /// The options that `selectedGroups` reads.
    static let selectionOptions = [
        OptionDeclaration("--group", short: "-g", value: "NAME", repeated: true, "The group id."),
        .flag("--all-groups", "All consumer groups. `describe` also shows share and streams groups."),
    ]
    static let selectionNames = GroupsCommand.selectionOptions.map(\.name)

    private static let states = [
        "Unknown", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty", "Assigning", "Reconciling",
        "NotReady",
    ]

    private static let listDeclaration = CommandDeclaration(
        "list", "List groups with their type and state.",
        options: [
            OptionDeclaration("--state", value: "STATE,...", "Only groups in these states, such as stable,empty.")
                .withOptionalValue,
            OptionDeclaration(
                "--type", value: "TYPE,...", "Only groups of these types: classic, consumer, share, streams."
            )
            .withOptionalValue,
        ] + AdminOutput.options)

    private static let describeDeclaration = CommandDeclaration(
        "describe", "Show the offsets, lag and members of a group.",
        discussion: """
            Lag is the number of records between the committed offset and the end of the partition. Bytes is their \
            estimated size, and Waiting is the age of the first of them. A partition without a member is currently not \
            read; its last commit is shown to users who may read __consumer_offsets. An idle partition has no lag; \
            its idle time is the age of its last record.

            A share group has a start offset, before which all records are finished, and its lag omits later finished \
            records. In flight are the records that members hold. A streams group also shows its topology, and why it is \
            not ready.
            """,
        options: GroupsCommand.selectionOptions + [
            .flag("--offsets", "Show the partitions; the default."),
            .flag("--members", "Show the members with their partitions or tasks instead."),
            .flag("--state", "Show only the state and the coordinator."),
        ] + AdminOutput.options,
        exclusive: [GroupsCommand.selectionNames, ["--offsets", "--members", "--state"]])

    private static let deleteOffsetsDeclaration = CommandDeclaration(
        "delete-offsets", "Delete committed offsets of topics that the group does not subscribe to.",
        discussion: "A share group must have no members, and deletes its offsets only for whole topics.",
        options: [
            GroupsCommand.groupOption,
            OptionDeclaration(
                "--topic", short: "-t", value: "NAME[:PARTITION,...]", required: true, repeated: true,
                "The topic, optionally with partitions."),
        ] + AdminOutput.options)

    private static let deleteDeclaration = CommandDeclaration(
        "delete", "Delete groups without members, and their offsets.",
        discussion: "Exits with 3 if only some of the groups were deleted.",
        options: GroupsCommand.selectionOptions + AdminOutput.options, exclusive: [GroupsCommand.selectionNames])

    /// - Throws: if the options select no group.
    static func checkSelection(_ parsed: ParsedCommand) throws(CommandLineError) {
        guard !self.selectionNames.contains(where: parsed.isGiven) else { return }
        throw parsed.misuse("--group NAME is required, or --all-groups")
    }

    /// Whether the output is for one group, whatever the cluster has.
    static func selectsOne(_ parsed: ParsedCommand) -> Bool { parsed.values("--group").count == 1 }

    /// The groups of `--group`, or with `--all-groups` those of consumers, without those of Connect and the like.
    static func selectedGroups(_ parsed: ParsedCommand, _ admin: Admin, ofAllKinds: Bool = false)
        async throws(ClientError) -> [String]
    {
        guard parsed.has("--all-groups") else { return parsed.values("--group") }
        let protocols = ["", "consumer"] + (ofAllKinds ? ["share", "streams"] : [])
        return try await admin.groups().filter { protocols.contains($0.protocolType) }.map(\.id)
    }

    /// The entries of a list option in lower case; empty if it selects all.
    private static func filter(_ option: String, of known: [String], _ parsed: ParsedCommand) throws -> Set<String> {
        let wanted = Set(AdminInput.list(option, parsed).map { $0.lowercased() })
        guard wanted.isSubset(of: known.map { $0.lowercased() }) else {
            throw parsed.invalid(option, "some of \(known.joined(separator: ", "))")
        }
        return wanted
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let states = try self.filter("--state", of: self.states, parsed)
        let types = try self.filter("--type", of: DescribedGroup.Kind.allCases.map(\.rawValue), parsed)
        let groups = try ClientSession.administer(parsed) { try await $0.groups() }.filter {
            (states.isEmpty || states.contains($0.state.lowercased()))
                && (types.isEmpty || types.contains($0.type.lowercased()))
        }
        if parsed.has("--json") {
            let values = groups.map { group in
                JSONValue.object([
                    "group": .string(group.id), "type": .string(group.type), "state": .string(group.state),
                    "protocolType": .string(group.protocolType),
                ])
            }
            terminal.line(JSONValue.array(values).text)
            return 0
        }
        var table = TextTable([.init("Group"), .init("Type"), .init("State"), .init("Protocol")])
        for group in groups { table.add([group.id, group.type, group.state, group.protocolType]) }
        terminal.write(table.text)
        return 0
    }

    private static func deleteOffsets(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let group = parsed.required("--group")
        let choices = try parsed.values("--topic").map { try PartitionChoice($0, parsed) }
        let deleted = try ClientSession.administer(parsed) { admin in
            let partitions = try await PartitionChoice.partitions(of: choices, admin)
            try await admin.deleteOffsets(partitions, of: group)
            return partitions
        }
        AdminOutput.show(
            .object(["group": .string(group), "deleted": .array(deleted.map { AdminOutput.json($0) })]),
            or: deleted.map { "Deleted the offset of \($0) in group \(group)." }, parsed, terminal)
        return 0
    }

    private static func delete(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        try self.checkSelection(parsed)
        let outcomes = try ClientSession.administer(parsed) { admin in
            try await AdminOutput.each(of: try await self.selectedGroups(parsed, admin), admin.deleteGroup)
        }
        let values = outcomes.map {
            JSONValue.object([
                "group": .string($0.subject), "deleted": .boolean($0.error == nil), "error": AdminOutput.json($0.error),
            ])
        }
        let lines = outcomes.filter { $0.error == nil }.map { "Deleted group \($0.subject)." }
        AdminOutput.show(.array(values), or: lines, parsed, terminal)
        return AdminOutput.finish(outcomes, terminal)
    }
}
