import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core
import Inspection
import Metadata

/// `apus acls`: like Kafka's `kafka-acls`, and explains which ACL applies.
enum AclsCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "acls", "List, add, remove and explain ACLs.",
                examples: [
                    "apus acls add --allow-principal User:bob --operation read --topic orders",
                    "apus acls explain User:bob read topic:orders",
                ]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.addDeclaration) { try self.add($0, $1) },
                Command(self.removeDeclaration) { try self.remove($0, $1) },
                Command(self.explainDeclaration) { try self.explain($0, $1) },
            ])
    }

    private static let listDeclaration = CommandDeclaration(
        "list", "List all ACLs, or those that match the options.",
        options: AclOptions.resources + [
            OptionDeclaration(
                "--principal", value: "TYPE:NAME", repeated: true, "Only ACLs of this principal, such as User:bob.")
        ] + AdminOutput.options)

    private static let addDeclaration = CommandDeclaration(
        "add", "Add ACLs.",
        options: AclOptions.resources + AclOptions.rules + AdminOutput.options,
        examples: [
            "apus acls add --allow-principal User:bob --producer --topic orders",
            "apus acls add --allow-principal User:eve --consumer --topic orders --group reports",
        ])

    private static let removeDeclaration = CommandDeclaration(
        "remove", "Remove the ACLs that match the options.",
        options: AclOptions.resources + AclOptions.rules + AdminOutput.options)

    private static let explainDeclaration = CommandDeclaration(
        "explain", "Show whether an operation is allowed, and which ACL applies.",
        discussion: """
            The cluster does not publish its super users and allow.everyone.if.no.acl.found. To take them into \
            account, specify the server.properties of a node with --server-config.
            """,
        options: [
            OptionDeclaration(
                "--host", value: "ADDRESS", "The address of the client; default: 127.0.0.1."),
            OptionDeclaration(
                "--member-of", value: "GROUP", repeated: true, "A group of the user's login, without Group:."),
            OptionDeclaration(
                "--server-config", value: "FILE", completion: .files,
                "The configuration of a node, for super.users and allow.everyone.if.no.acl.found."),
        ] + AdminOutput.options,
        operands: [
            OperandDeclaration("PRINCIPAL", "Such as User:bob, Group:ops or Role:support."),
            OperandDeclaration("OPERATION", "Such as read, write, describe, alter-configs."),
            OperandDeclaration(
                "RESOURCE",
                "topic:NAME, group:NAME, transactional-id:NAME, delegation-token:NAME, user:NAME or cluster."),
        ],
        examples: ["apus acls explain User:bob read topic:orders --host 10.0.0.7"])

    // MARK: - Commands

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let principals = Set(parsed.values("--principal"))
        let filters = try AclOptions(parsed).listFilters()
        let entries = try ClientSession.administer(parsed) { admin in
            var found: Set<AccessControlEntry> = []
            for filter in filters { found.formUnion(try await admin.accessControlEntries(filter)) }
            return found.filter { principals.isEmpty || principals.contains($0.principal) }.sorted()
        }
        APIView(entries, as: ACLWords.output.list).print(or: self.table(entries) + "\n", parsed, terminal)
        return 0
    }

    private static func add(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let entries = try AclOptions(parsed).entries()
        try ClientSession.administer(parsed) { try await $0.createAccessControlEntries(entries) }
        self.warnOfUnmatchedNames(entries.map { $0.principal }, terminal)
        APIView(entries, as: ACLWords.output.list).print(lines: entries.map { "Added: \($0)" }, parsed, terminal)
        return 0
    }

    private static func remove(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let filters = try AclOptions(parsed).removalFilters()
        let removed = try ClientSession.administer(parsed) { try await $0.deleteAccessControlEntries(filters) }
        let lines = removed.isEmpty ? ["No ACLs match."] : removed.map { "Removed: \($0)" }
        APIView(removed, as: ACLWords.output.list).print(lines: lines, parsed, terminal)
        return 0
    }

    private static func explain(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        guard let principal = Principal(parsed.operands[0]) else {
            throw CommandFailure("'\(parsed.operands[0])' is not a principal; expected Type:name, such as User:bob")
        }
        guard let operation = AccessOperation(name: parsed.operands[1]), operation > .all else {
            throw CommandFailure("'\(parsed.operands[1])' is not an operation, such as read, write or describe")
        }
        let (type, name) = try AclOptions.resource(parsed.operands[2])
        guard let host = HostAddress(parsed.value("--host") ?? "127.0.0.1") else {
            throw parsed.invalid("--host", "a numeric address")
        }
        let settings =
            try parsed.value("--server-config").map {
                try NodeConfigurationFile.load($0, terminal: terminal).authorizer
            } ?? nil
        let authorizer = Authorizer(
            superUsers: (settings?.superUsers ?? []).compactMap { Principal($0) },
            allowsWithoutEntries: settings?.allowsEveryoneWithoutACL ?? false)
        let list = try ClientSession.administer(parsed) { admin -> AccessControlList in
            let entries = try await admin.accessControlEntries()
            var known = AccessControlList(entries)
            guard entries.contains(where: { $0.role != nil }) else { return known }
            for member in try await admin.roleMembers() { known.set(member, origin: "") }
            return known
        }
        let groups: [String] = parsed.values("--member-of")
        self.warnOfUnmatchedNames([parsed.operands[0]] + groups.map { "Group:\($0)" }, terminal)
        let subject = Authorizer.Subject(principal: principal, host: host, groups: groups)
        let decision = authorizer.explain(operation, by: subject, on: type, name, in: list)
        let outcome = decision.isAllowed ? "allowed" : "denied"
        APIView(decision, as: ACLRoutes.decision).print(lines: ["\(outcome): \(decision.reason)"], parsed, terminal)
        return 0
    }

    // MARK: - Output

    /// A denial for such a name has no effect. It is accepted, because the cluster may be one of Kafka with other names.
    static func warnOfUnmatchedNames(_ principals: [String], _ terminal: Terminal) {
        for principal in Set(principals).sorted() {
            guard let advice = PrincipalCheck.advice(for: principal) else { continue }
            terminal.complain("warning: \(principal.printable) matches no client; \(advice)")
        }
    }

    private static func table(_ entries: [AccessControlEntry]) -> String {
        var table = TextTable([
            .init("Resource"), .init("Name"), .init("Pattern"), .init("Principal"), .init("Host"), .init("Operation"),
            .init("Permission"),
        ])
        for entry in entries {
            table.add([
                entry.resourceType.description, entry.resourceName, entry.patternType.description, entry.principal,
                entry.host, entry.operation.description, entry.permission.description,
            ])
        }
        return table.text
    }
}
