import Configuration
import Core
import Inspection

/// `apus alerts receivers` and `apus alerts test`: where notifications go.
enum ReceiversCommand {
    static var command: Command {
        Command(
            CommandDeclaration("receivers", "Add, list and remove the services that get notifications."),
            subcommands: [
                Command(self.addDeclaration) { try self.add($0, $1) },
                Command(CommandDeclaration("list", "List the receivers with their queues.", options: RouteCall.options))
                { try self.list($0, $1) },
                Command(
                    CommandDeclaration("remove", "Remove a receiver.", options: RouteCall.options, operands: self.name)
                ) {
                    try self.remove($0, $1)
                },
            ])
    }

    static var test: Command {
        Command(
            CommandDeclaration(
                "test", "Send a test message to a receiver. Exits with 1 if that fails.", options: RouteCall.options,
                operands: self.name)
        ) {
            try self.test($0, $1)
        }
    }

    private static let name = AlertsCommand.name("The name of the receiver.")

    private static let addDeclaration = CommandDeclaration(
        "add", "Add a receiver, or replace one.",
        discussion: """
            The origin of the URL must be in apus.alert.allowed.urls of all brokers. Other users of this host can see \
            arguments, so prefer --url-file and --secret-file.
            """,
        options: [
            OptionDeclaration(
                "--format", value: "FORMAT", required: true,
                completion: .choices(Receiver.Format.allCases.map(\.rawValue)), "The kind of service."),
            OptionDeclaration("--url", value: "URL", "Where to send."),
            OptionDeclaration(
                "--url-file", value: "FILE", completion: .files, "A file with the URL; - is standard input."),
            OptionDeclaration(
                "--secret", value: "TEXT", "The key that signs: base64 for a webhook, optional for DingTalk."),
            OptionDeclaration(
                "--secret-file", value: "FILE", completion: .files, "A file with the key; - is standard input."),
            .flag("--default", "Send it the findings of the cluster's own checks."),
        ] + RouteCall.options, operands: Self.name,
        examples: ["apus alerts receivers add ops --format alertmanager --url http://localhost:9093 --default"])

    /// The value of an option, or the text of the file that its variant names.
    private static func secret(_ option: String, _ parsed: ParsedCommand) throws -> String? {
        guard let path = parsed.value("\(option)-file") else { return parsed.value(option) }
        guard !parsed.isGiven(option) else { throw parsed.misuse("give either \(option) or \(option)-file") }
        let text = try AdminInput.text(of: path, limit: 4096).trimmed
        guard !text.isEmpty, text.utf8.allSatisfy({ $0 >= UInt8(ascii: " ") }) else {
            throw CommandFailure("\(option)-file: \(path) must have one line of UTF-8 text")
        }
        return text
    }

    private static func add(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        guard let url = try self.secret("--url", parsed) else { throw parsed.misuse("give --url or --url-file") }
        let secret = try self.secret("--secret", parsed)
        let receiver = try RouteCall.run(parsed) {
            try await $0.json(
                "POST", "/alerts/receivers",
                body: [
                    "name": .string(parsed.operands[0]), "format": .string(parsed.required("--format")),
                    "url": .string(url),
                    "secret": Stored.text(secret), "default": .boolean(parsed.has("--default")),
                ])
        }
        let name = receiver.shown("name")
        return AlertsCommand.finish(
            receiver, "Saved the receiver \(name). 'apus alerts test \(name)' sends it a message.", parsed, terminal)
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let receivers = try RouteCall.run(parsed) { try await $0.json("GET", "/alerts/receivers").rows }
        guard !parsed.has("--json"), !receivers.isEmpty else {
            return AlertsCommand.finish(
                .array(receivers), "There are no receivers. 'apus alerts receivers add' adds one.", parsed, terminal)
        }
        var table = TextTable([
            .init("Receiver"), .init("Format"), .init("Origin"), .init("Default"), .init("Queued", .right),
            .init("Last error"),
        ])
        for receiver in receivers {
            table.add([
                receiver.shown("name"), receiver.shown("format"), receiver.shown("origin"),
                receiver.flag("default") ? "yes" : "no",
                receiver.shown("queued"), receiver.shown("last_error"),
            ])
        }
        terminal.write(table.text)
        return 0
    }

    private static func remove(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.operands[0]
        _ = try RouteCall.run(parsed) { try await $0.json("DELETE", "/alerts/receivers", query: ["name": name]) }
        return AlertsCommand.finish(
            .object(["removed": .string(name)]), "Removed the receiver \(name).", parsed, terminal)
    }

    private static func test(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.operands[0]
        let result = try RouteCall.run(parsed) {
            try await $0.json("POST", "/alerts/test", body: ["receiver": .string(name)])
        }
        guard result.flag("delivered") || parsed.has("--json") else {
            throw CommandFailure("\(name) did not take the message: \(result.shown("error"))")
        }
        _ = AlertsCommand.finish(result, "\(name) has taken the test message.", parsed, terminal)
        return result.flag("delivered") ? 0 : 1
    }
}
