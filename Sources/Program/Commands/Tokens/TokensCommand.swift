import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core
import Metadata

/// `apus tokens`: like Kafka's `kafka-delegation-tokens`. Tokens are named by their ids, so that their secrets do not
/// occur on command lines.
enum TokensCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "tokens", "Create, list, renew and expire delegation tokens.",
                discussion: """
                    A delegation token is a temporary credential for SCRAM: its id is the user name, and its HMAC the \
                    password. Clients that use it have the rights of its owner. The brokers need \
                    delegation.token.secret.key, and the caller must have authenticated without a token.
                    """,
                examples: [
                    "apus tokens create --owner-principal User:acme.reports --command-config acme.properties",
                    "apus tokens list --command-config acme.properties",
                ]),
            subcommands: [
                Command(self.createDeclaration) { try self.create($0, $1) },
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.renewDeclaration) { try self.renew($0, $1) },
                Command(self.expireDeclaration) { try self.expire($0, $1) },
            ])
    }

    private static let createDeclaration = CommandDeclaration(
        "create", "Create a token, and print it with its HMAC.",
        options: [
            OptionDeclaration(
                "--owner-principal", value: "TYPE:NAME",
                "The owner of the token; default: the caller. Another owner requires the ACL CreateTokens on it."),
            OptionDeclaration(
                "--renewer-principal", value: "TYPE:NAME", repeated: true,
                "A principal that can renew and expire the token, besides the owner."),
            OptionDeclaration(
                "--max-life-time-period", value: "MS",
                "How long the token can be renewed, in milliseconds; default: delegation.token.max.lifetime.ms."),
        ] + AdminOutput.options)

    private static let listDeclaration = CommandDeclaration(
        "list", "List the tokens that you may see, without their HMACs.",
        options: [
            OptionDeclaration(
                "--owner-principal", value: "TYPE:NAME", repeated: true,
                "Only tokens that this principal owns or can renew.")
        ] + AdminOutput.options)

    private static let renewDeclaration = CommandDeclaration(
        "renew", "Extend the validity of a token.",
        options: [
            OptionDeclaration(
                "--renew-time-period", value: "MS",
                "The validity from now, in milliseconds; default: delegation.token.expiry.time.ms.")
        ] + AdminOutput.options, operands: [Self.idOperand])

    private static let expireDeclaration = CommandDeclaration(
        "expire", "Remove a token, or let it expire earlier.",
        discussion: """
            Clients cannot authenticate with a removed token. Open connections remain until the time at which the \
            token was to expire when they authenticated.
            """,
        options: [
            OptionDeclaration(
                "--expiry-time-period", value: "MS",
                "The validity from now, in milliseconds; default: the token is removed.")
        ] + AdminOutput.options, operands: [Self.idOperand])

    private static let idOperand = OperandDeclaration("ID", "The id of the token; see 'apus tokens list'.")

    // MARK: - Commands

    private static func create(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let owner = try self.principals("--owner-principal", parsed).last
        let renewers = try self.principals("--renewer-principal", parsed)
        let lifetime = try AdminInput.integerOrDefault("--max-life-time-period", parsed, least: 1).map(Int64.init)
        let token = try ClientSession.administer(parsed) {
            try await $0.createToken(owner: owner, renewers: renewers, lifetime: lifetime)
        }
        var table = TextTable([.init("Token"), .init(token.id)])
        table.add(["HMAC", token.hmac])
        table.add(["Owner", token.owner])
        table.add(["Expires", self.text(token.expires)])
        table.add(["Renewable until", self.text(token.expiresAtMost)])
        APIView(token, as: UserRoutes.newToken).print(or: table.text + "\n", parsed, terminal)
        return 0
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let owners = try self.principals("--owner-principal", parsed)
        let tokens = try ClientSession.administer(parsed) { try await $0.tokens(of: owners.isEmpty ? nil : owners) }
        var table = TextTable([
            .init("Token"), .init("Owner"), .init("Requester"), .init("Renewers"), .init("Expires"),
            .init("Renewable until"),
        ])
        for token in tokens {
            table.add([
                token.id, token.owner, token.requester,
                token.renewers.isEmpty ? "-" : token.renewers.joined(separator: ","), self.text(token.expires),
                self.text(token.expiresAtMost),
            ])
        }
        APIView(tokens, as: UserRoutes.token.list).print(or: table.text + "\n", parsed, terminal)
        return 0
    }

    private static func renew(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let id = parsed.operands[0]
        let period = try AdminInput.integerOrDefault("--renew-time-period", parsed, least: 1).map(Int64.init)
        let end = try ClientSession.administer(parsed) { admin in
            try await admin.renewToken(try await self.hmac(of: id, admin), for: period)
        }
        APIView(end, as: UserRoutes.expiry).print(
            lines: ["Renewed: \(id) expires at \(self.text(end))"], parsed, terminal)
        return 0
    }

    private static func expire(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let id = parsed.operands[0]
        let period = try AdminInput.integerOrDefault("--expiry-time-period", parsed, least: 0).map(Int64.init)
        let end = try ClientSession.administer(parsed) { admin in
            try await admin.expireToken(try await self.hmac(of: id, admin), in: period)
        }
        let line = period == nil ? "Removed: \(id)" : "Changed: \(id) expires at \(self.text(end))"
        APIView(end, as: UserRoutes.expiry).print(lines: [line], parsed, terminal)
        return 0
    }

    /// Requests contain the HMAC of a token, which is found by its id.
    private static func hmac(of id: String, _ admin: Admin) async throws -> String {
        guard let token = try await admin.tokens().first(where: { $0.id == id }) else {
            throw CommandFailure("there is no token \(id), or you may not see it")
        }
        return token.hmac
    }

    private static func principals(_ option: String, _ parsed: ParsedCommand) throws -> [String] {
        let texts = parsed.values(option)
        guard texts.allSatisfy({ Principal($0) != nil }) else {
            throw parsed.invalid(option, "a principal such as User:bob")
        }
        return texts
    }

    // MARK: - Output

    private static func text(_ time: Timestamp) -> String { UTCTime(time).wholeSeconds }
}
