import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core
import Glibc
import Networking

/// `apus users`: like `kafka-configs` for SCRAM credentials.
enum UsersCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "users", "List, set and delete SCRAM users.",
                examples: ["apus users set alice", "apus users set bob --password-file bob.txt", "apus users list"]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.setDeclaration) { try self.set($0, $1) },
                Command(self.deleteDeclaration) { try self.delete($0, $1) },
            ])
    }

    /// Longer input is a wrong file.
    private static let passwordBytesMax = 65_536

    private static let mechanismOption = OptionDeclaration(
        "--mechanism", short: "-m", value: "NAME", repeated: true,
        completion: .choices(ScramFunction.allCases.map(\.mechanism.rawValue)), "The mechanism; default: both.")

    private static let listDeclaration = CommandDeclaration(
        "list", "List users with their mechanisms.", options: AdminOutput.options,
        operands: [OperandDeclaration("USER", required: false, repeated: true, "Only this user; default: all.")])

    private static let setDeclaration = CommandDeclaration(
        "set", "Create a user, or change its password.",
        discussion: """
            Without --password and --password-file, the password is asked for in a terminal, and otherwise read from \
            standard input. A line break at its end is ignored. The cluster receives the salted password only. \
            Another password or number of iterations ends the user's delegation tokens.
            """,
        options: [
            OptionDeclaration("--password", value: "TEXT", "The password. Other users of this machine can see it."),
            OptionDeclaration(
                "--password-file", value: "FILE", completion: .files, "A file with the password; - is standard input."),
            Self.mechanismOption,
            OptionDeclaration("--iterations", value: "COUNT", "From 4096 to 16384; default: 4096."),
            .flag("--inherit", "Let a new user have the ACLs and roles that its name already has."),
        ] + AdminOutput.options,
        exclusive: [["--password", "--password-file"]],
        operands: [OperandDeclaration("USER", "The name, without User:.")])

    private static let deleteDeclaration = CommandDeclaration(
        "delete", "Delete the credentials of users.",
        discussion: """
            Their connections and delegation tokens end. On a terminal, it offers to remove their ACLs and roles. \
            Exits with 3 if only some users were deleted.
            """,
        options: [
            Self.mechanismOption, .flag("--if-exists", "Succeed if a user does not exist."),
            .flag("--remove-rights", "Also remove their ACLs, and take them out of their roles."),
        ] + AdminOutput.options,
        exclusive: [["--mechanism", "--remove-rights"]],
        operands: [OperandDeclaration("USER", repeated: true, "The name, without User:.")])

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let wanted = Set(parsed.operands.map(ExactText.init))
        let users = try ClientSession.administer(parsed) { try await $0.scramUsers() }
            .filter { wanted.isEmpty || wanted.contains(ExactText($0.name)) }
        var table = TextTable([.init("User"), .init("Mechanism"), .init("Iterations", .right)])
        for user in users {
            for credential in user.credentials {
                table.add([user.name, credential.function.mechanism.rawValue, "\(credential.iterations)"])
            }
        }
        APIView(users, as: UserRoutes.user.list).print(or: table.text, parsed, terminal)
        let missing = wanted.subtracting(users.map { ExactText($0.name) }).sorted()
        for name in missing { terminal.complain(self.missing(name.text).message) }
        return missing.isEmpty ? 0 : users.isEmpty ? 1 : AdminOutput.partialStatus
    }

    private static func set(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (user, functions, range) = (parsed.operands[0], self.functions(parsed), ScramUser.iterations)
        let count = try parsed.integer("--iterations", least: Int(range.lowerBound), most: Int(range.upperBound))
        let iterations = count.map(Int32.init) ?? range.lowerBound
        let password = try self.password(of: user, parsed)
        if !parsed.has("--inherit"), let rights = try self.inheritance(of: user, parsed) {
            throw CommandFailure(
                "the new user '\(user)' would inherit \(rights); add --inherit, or first run "
                    + "'apus users delete --remove-rights' for this name")
        }
        let outcomes = try ClientSession.administer(parsed) { admin in
            try await AdminOutput.each(of: functions) { function async throws(ClientError) in
                try await admin.setScramCredential(of: user, function, password: password, iterations: iterations)
            }
        }
        let set = outcomes.filter { $0.error == nil }.map(\.subject)
        AdminOutput.show(
            self.json(user, set, outcomes.compactMap(\.error).first),
            or: set.isEmpty ? [] : ["Set the password of user '\(user)' for \(self.text(set))."], parsed, terminal)
        return AdminOutput.finish(outcomes, terminal)
    }

    private static func delete(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (functions, isLenient) = (self.functions(parsed), parsed.has("--if-exists"))
        let removesRights = parsed.has("--remove-rights")
        let outcomes = try ClientSession.administer(parsed) { admin in
            try await AdminOutput.each(of: parsed.operands) { user async throws(ClientError) in
                let deleted = try await admin.deleteScramCredentials(of: user, functions)
                let hadRights = removesRights ? try await admin.removeRights(of: user) : false
                guard isLenient || hadRights || !deleted.isEmpty else { throw self.missing(user) }
                return (deleted: deleted, hadRights: hadRights)
            }
        }
        var lines: [String] = []
        for outcome in outcomes {
            guard let (deleted, hadRights) = outcome.value else { continue }
            if !deleted.isEmpty {
                lines.append("Deleted the password of user '\(outcome.subject)' for \(self.text(deleted)).")
            }
            if hadRights { lines.append("Removed the ACLs and roles of '\(outcome.subject)'.") }
        }
        let values = outcomes.map { self.json($0.subject, $0.value?.deleted ?? [], $0.error) }
        AdminOutput.show(.array(values), or: lines, parsed, terminal)
        for outcome in outcomes where !removesRights && outcome.value?.deleted.isEmpty == false {
            try self.offerRemoval(ofRightsOf: outcome.subject, parsed, terminal)
        }
        return AdminOutput.finish(outcomes, terminal)
    }

    private static func offerRemoval(ofRightsOf user: String, _ parsed: ParsedCommand, _ terminal: Terminal) throws {
        guard !parsed.has("--json"), let rights = try self.inheritance(of: user, parsed) else { return }
        guard isatty(STDIN_FILENO) == 1, terminal.showsResults else {
            return terminal.line(
                "The name '\(user)' keeps \(rights). To remove them, repeat this with --remove-rights.")
        }
        terminal.write("Also remove \(rights) of '\(user.printable)'? [y/N] ")
        guard ["y", "yes"].contains(readLine()?.trimmed.lowercased()) else { return }
        _ = try ClientSession.administer(parsed) { try await $0.removeRights(of: user) }
    }

    private static func inheritance(of user: String, _ parsed: ParsedCommand) throws -> String? {
        try ClientSession.administer(parsed) { try await $0.inheritance(of: user) }
    }

    private static func functions(_ parsed: ParsedCommand) -> [ScramFunction] {
        let names = parsed.values("--mechanism")
        return ScramFunction.allCases.filter { names.isEmpty || names.contains($0.mechanism.rawValue) }
    }

    private static func password(of user: String, _ parsed: ParsedCommand) throws(CommandFailure) -> String {
        if let given = parsed.value("--password") { return given }
        let path = parsed.value("--password-file") ?? "-"
        var bytes: [UInt8]
        if path == "-", isatty(STDIN_FILENO) == 1 {
            func ask(_ prompt: String) -> [UInt8] {
                getpass(prompt).map { UnsafeBufferPointer(start: $0, count: strlen($0)).map(UInt8.init(bitPattern:)) }
                    ?? []
            }
            bytes = ask("Password of \(user.printable): ")
            // The terminal does not turn Ctrl-C into a signal while it hides the input.
            guard !bytes.contains(0x03) else { throw CommandFailure("interrupted; nothing was changed") }
            guard bytes.isEmpty || bytes == ask("Again: ") else {
                throw CommandFailure("the passwords differ; nothing was changed")
            }
        } else {
            bytes = Array(try AdminInput.text(of: path, limit: self.passwordBytesMax).utf8)
            if bytes.last == UInt8(ascii: "\n") { bytes.removeLast() }
            if bytes.last == UInt8(ascii: "\r") { bytes.removeLast() }
        }
        guard !bytes.isEmpty else {
            throw CommandFailure("the password is empty; type it, pipe it in, or specify --password-file")
        }
        guard !bytes.contains(UInt8(ascii: "\n")), let password = String(validating: bytes, as: UTF8.self) else {
            throw CommandFailure("the password must be one line of UTF-8 text")
        }
        return password
    }

    private static func missing(_ user: String) -> ClientError {
        ClientError(.refused(.resourceNotFound), "user '\(user)' has no such credential; see 'apus users list'")
    }

    private static func text(_ functions: [ScramFunction]) -> String {
        functions.map(\.mechanism.rawValue).joined(separator: " and ")
    }

    private static func json(_ user: String, _ functions: [ScramFunction], _ error: ClientError?) -> JSONValue {
        .object([
            "user": .string(user), "mechanisms": .array(functions.map { .string($0.mechanism.rawValue) }),
            "error": AdminOutput.json(error),
        ])
    }
}
