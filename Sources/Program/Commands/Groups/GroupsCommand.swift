import ApusCore
import CommandLineArguments
import KafkaClient

/// `apus groups`: like Kafka's `kafka-consumer-groups`.
enum GroupsCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "groups", "List, describe, reset and delete consumer groups.",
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
            ])
    }

    static let groupOption = OptionDeclaration(
        "--group", short: "-g", value: "NAME", required: true, "The group id.")

    private static let listDeclaration = CommandDeclaration(
        "list", "List groups with their type and state.",
        options: [ClientSession.jsonOption, ClientSession.timeoutOption] + ClientSession.options)

    private static let describeDeclaration = CommandDeclaration(
        "describe", "Show the offsets, lag and members of a group.",
        discussion: """
            Lag is the number of records between the committed offset and the end of the partition. Bytes is their \
            estimated size, and Waiting is the age of the first of them. A partition without a member is currently not \
            read; its last commit is shown to users who may read __consumer_offsets. An idle partition has no lag; \
            its idle time is the age of its last record.
            """,
        options: [GroupsCommand.groupOption, ClientSession.jsonOption, ClientSession.timeoutOption]
            + ClientSession.options)

    private static let deleteOffsetsDeclaration = CommandDeclaration(
        "delete-offsets", "Delete committed offsets of topics that the group does not subscribe to.",
        options: [
            GroupsCommand.groupOption,
            OptionDeclaration(
                "--topic", short: "-t", value: "NAME[:PARTITION,...]", required: true, repeated: true,
                "The topic, optionally with partitions."),
            ClientSession.jsonOption, ClientSession.timeoutOption,
        ] + ClientSession.options)

    private static let deleteDeclaration = CommandDeclaration(
        "delete", "Delete groups without members, and their offsets.",
        discussion: "Exits with 3 if only some of the groups were deleted.",
        options: [
            OptionDeclaration(
                "--group", short: "-g", value: "NAME", required: true, repeated: true, "The group to delete."),
            ClientSession.jsonOption, ClientSession.timeoutOption,
        ] + ClientSession.options)

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let groups = try ClientSession.administer(parsed) { try await $0.groups() }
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
        let outcomes = try ClientSession.administer(parsed) { admin in
            try await AdminOutput.each(of: parsed.values("--group"), admin.deleteGroup)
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
