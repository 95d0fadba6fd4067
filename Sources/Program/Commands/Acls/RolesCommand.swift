import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core
import Metadata

/// `apus roles`: gives the ACLs of `Role:NAME` to users and groups.
enum RolesCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "roles", "List and change roles, which give ACLs to users and groups.",
                examples: ["apus roles add support User:ann --preset viewer", "apus roles list"]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.addDeclaration) { try self.add($0, $1) },
                Command(self.removeDeclaration) { try self.remove($0, $1) },
                Command(self.deleteDeclaration) { try self.delete($0, $1) },
            ])
    }

    private static let roleOperand = OperandDeclaration("ROLE", "The name, without Role:.")

    private static let listDeclaration = CommandDeclaration(
        "list", "List roles with their members and ACLs.", options: AdminOutput.options,
        operands: [OperandDeclaration("ROLE", required: false, repeated: true, "Only this role; default: all.")])

    private static let addDeclaration = CommandDeclaration(
        "add", "Create a role, or add members to it.",
        discussion: """
            A viewer sees everything except records. A developer does everything with the topics, groups and \
            transactional ids of a prefix. An operator administers the cluster. With \
            allow.everyone.if.no.acl.found=true, presets are refused, because they would lock out clients without ACLs.
            """,
        options: [
            OptionDeclaration(
                "--preset", value: "NAME", completion: .choices(RolePreset.allCases.map(\.rawValue)),
                "Add the ACLs of a ready-made role."),
            OptionDeclaration("--prefix", value: "TEXT", "The start of a developer's names."),
        ] + AdminOutput.options,
        operands: [
            Self.roleOperand, OperandDeclaration("MEMBER", required: false, repeated: true, "User:NAME or Group:NAME."),
        ],
        examples: ["apus roles add shop Group:shop-team --preset developer --prefix shop."])

    private static let removeDeclaration = CommandDeclaration(
        "remove", "Remove members from a role.", options: AdminOutput.options,
        operands: [Self.roleOperand, OperandDeclaration("MEMBER", repeated: true, "User:NAME or Group:NAME.")])

    private static let deleteDeclaration = CommandDeclaration(
        "delete", "Remove all members and ACLs of a role.", options: AdminOutput.options, operands: [Self.roleOperand])

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let all = try ClientSession.administer(parsed) { try await $0.roles() }
        let names = Set(all.map(\.name))
        if let name = parsed.operands.first(where: { !names.contains($0) }) { throw self.missing(name) }
        let roles = all.filter { parsed.operands.isEmpty || parsed.operands.contains($0.name) }
        var text = roles.isEmpty ? "There are no roles.\n" : ""
        for role in roles {
            text += role.name + "\n"
            for member in role.members { text += "  Member: \(member.description.printable)\n" }
            for entry in role.entries { text += "  ACL: \(entry.description.printable)\n" }
        }
        APIView(roles, as: RoleRoutes.role.list).print(or: text, parsed, terminal)
        return 0
    }

    private static func add(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let role = parsed.operands[0]
        let members = try self.members(parsed)
        let preset = parsed.value("--preset").flatMap { RolePreset(rawValue: $0) }
        let prefix = parsed.value("--prefix")
        if preset == nil, prefix != nil { throw CommandFailure("--prefix requires --preset developer") }
        if preset == nil, members.isEmpty {
            throw CommandFailure("a member such as User:bob, or --preset, is required")
        }
        let entries = try preset?.entries(ofRole: role, prefix: prefix) ?? []
        try ClientSession.administer(parsed) { admin in
            if !entries.isEmpty, let refusal = try await admin.presetRefusal() { throw CommandFailure(refusal) }
            try await admin.changeRole(role, adding: members, granting: entries)
        }
        AclsCommand.warnOfUnmatchedNames(members.map { $0.description }, terminal)
        var lines = members.map { "Added \($0.description.printable) to role '\(role)'." }
        lines += entries.map { "Added: \($0)" }
        AdminOutput.show(self.json(role, members), or: lines, parsed, terminal)
        return 0
    }

    private static func remove(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let role = parsed.operands[0]
        let members = try self.members(parsed)
        let before = try ClientSession.administer(parsed) { admin -> Set<RoleMember> in
            let all = Set(try await admin.roleMembers())
            try await admin.changeRole(role, removing: members)
            return all
        }
        let removed = members.filter { before.contains(RoleMember(role: role, member: $0)) }
        let lines = removed.map { "Removed \($0.description.printable) from role '\(role)'." }
        AdminOutput.show(self.json(role, removed), or: lines, parsed, terminal)
        // A misspelled name must not look like a revocation.
        for member in members where !before.contains(RoleMember(role: role, member: member)) {
            terminal.complain("\(member.description.printable) is not in role '\(role)'; see 'apus roles list'")
        }
        if removed.count == members.count { return 0 }
        return removed.isEmpty ? 1 : AdminOutput.partialStatus
    }

    private static func delete(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let role = parsed.operands[0]
        let existed = try ClientSession.administer(parsed) { try await $0.deleteRole(role) }
        guard existed else { throw self.missing(role) }
        AdminOutput.show(.object(["name": .string(role)]), or: ["Deleted role '\(role.printable)'."], parsed, terminal)
        return 0
    }

    private static func members(_ parsed: ParsedCommand) throws -> [Principal] {
        try parsed.operands.dropFirst().map { text -> Principal in
            guard let member = Principal(text) else {
                throw CommandFailure("'\(text)' is not a member; expected User:NAME or Group:NAME")
            }
            if let problem = RoleMember(role: parsed.operands[0], member: member).problem {
                throw CommandFailure(problem)
            }
            return member
        }
    }

    private static func missing(_ role: String) -> CommandFailure {
        CommandFailure("role '\(role)' does not exist; see 'apus roles list'")
    }

    private static func json(_ role: String, _ members: [Principal]) -> JSONValue {
        .object(["name": .string(role), "members": .array(members.map { .string($0.description) })])
    }
}
