import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core

/// `apus quotas`: like `kafka-configs` for users, clients and ips.
enum QuotasCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "quotas", "List, set and remove the quotas of clients.",
                examples: [
                    "apus quotas set --user bob producer_byte_rate=1048576 consumer_byte_rate=2097152",
                    "apus quotas set --default-client request_percentage=50",
                    "apus quotas set --ip 10.0.0.7 connection_creation_rate=10",
                    "apus quotas remove --user bob producer_byte_rate",
                ]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.setDeclaration) { try self.set($0, $1) },
                Command(self.removeDeclaration) { try self.remove($0, $1) },
            ])
    }

    private typealias Change = (entity: [String: String?], values: [String: Double?])

    /// The body that makes the same change through the API.
    private static let change = Output<Change>.object("QuotaChange") { o in
        o.include(QuotaRoutes.entity) { $0.entity }
        o.field("values", .double.orNull.dictionary) { $0.values }
    }

    private static let keys = """
        producer_byte_rate and consumer_byte_rate are bytes per second. request_percentage is the CPU time of a \
        broker's threads (100 is one thread). controller_mutation_rate is partitions created and deleted per second. \
        connection_creation_rate is connections per second, and the only quota of an address. Except for \
        controller_mutation_rate, quotas apply to each broker separately.
        """

    private static let entity = [
        OptionDeclaration("--user", value: "NAME", "The user, without the type of the principal."),
        .flag("--default-user", "The default of all users."),
        OptionDeclaration("--client", value: "ID", "The client id."),
        .flag("--default-client", "The default of all client ids."),
        OptionDeclaration("--ip", value: "ADDRESS", "The IP address of clients."),
        .flag("--default-ip", "The default of all IP addresses."),
    ]

    private static let listDeclaration = CommandDeclaration("list", "List all quotas.", options: AdminOutput.options)

    private static let setDeclaration = CommandDeclaration(
        "set", "Set the quotas of a user, a client id, both, or an IP address.", discussion: Self.keys,
        options: Self.entity + AdminOutput.options,
        operands: [OperandDeclaration("KEY=VALUE", repeated: true, "Such as producer_byte_rate=1MiB.")])

    private static let removeDeclaration = CommandDeclaration(
        "remove", "Remove quotas of a user, a client id, both, or an IP address.",
        options: Self.entity + AdminOutput.options,
        operands: [OperandDeclaration("KEY", repeated: true, "Such as producer_byte_rate.")])

    // MARK: - Commands

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let quotas = try ClientSession.administer(parsed) { try await $0.clientQuotas() }
        var table = TextTable([
            .init("User"), .init("Client"), .init("Address"), .init("Key"), .init("Value", .right),
        ])
        for quota in quotas {
            for (key, value) in quota.values.sorted(by: { $0.key < $1.key }) {
                table.add([
                    self.name("user", quota), self.name("client-id", quota), self.name("ip", quota), key,
                    self.number(value),
                ])
            }
        }
        APIView(quotas, as: QuotaRoutes.quota.list).print(or: table.text + "\n", parsed, terminal)
        return 0
    }

    private static func set(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let entity = try self.entity(parsed)
        var values: [String: Double?] = [:]
        for operand in parsed.operands {
            guard let (key, text) = try ConfigText.pair(operand), let value = Double(text) else {
                throw CommandFailure(
                    "'\(operand)' is not a quota; expected KEY=VALUE, such as producer_byte_rate=1048576")
            }
            values[key] = value
        }
        return try self.alter((entity, values), verb: "Set", parsed, terminal)
    }

    private static func remove(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let values = Dictionary(parsed.operands.map { ($0, Double?.none) }, uniquingKeysWith: { $1 })
        return try self.alter((try self.entity(parsed), values), verb: "Removed", parsed, terminal)
    }

    private static func alter(_ change: Change, verb: String, _ parsed: ParsedCommand, _ terminal: Terminal) throws
        -> Int32
    {
        try ClientSession.administer(parsed) { try await $0.alterClientQuotas(of: change.entity, to: change.values) }
        APIView(change, as: self.change).print(lines: parsed.operands.map { "\(verb): \($0)" }, parsed, terminal)
        return 0
    }

    private static func entity(_ parsed: ParsedCommand) throws -> [String: String?] {
        var entity: [String: String?] = [:]
        for (option, byDefault, type) in [
            ("--user", "--default-user", "user"), ("--client", "--default-client", "client-id"),
            ("--ip", "--default-ip", "ip"),
        ] {
            let name = parsed.value(option)
            guard name == nil || !parsed.has(byDefault) else {
                throw CommandFailure("\(option) and \(byDefault) cannot be combined")
            }
            if name != nil || parsed.has(byDefault) { entity.updateValue(name, forKey: type) }
        }
        guard !entity.isEmpty else {
            throw CommandFailure("--user, --client, --ip or one of their defaults is required")
        }
        return entity
    }

    // MARK: - Output

    private static func name(_ type: String, _ quota: ClientQuota) -> String {
        guard let name = quota.entity[type] else { return "-" }
        return name ?? "<default>"
    }

    private static func number(_ value: Double) -> String { Int64(exactly: value).map(String.init) ?? "\(value)" }
}
