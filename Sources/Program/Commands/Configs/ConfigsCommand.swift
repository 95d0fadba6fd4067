import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core

/// `apus configs`: like Kafka's `kafka-configs` for topics, brokers, groups, loggers and client metrics.
enum ConfigsCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "configs", "Describe and change the configs of topics, brokers and groups.",
                examples: [
                    "apus configs set --topic orders retention.ms=7d segment.bytes=256MiB",
                    "apus configs describe --broker 1 --all",
                    "apus configs delete --broker-defaults log.retention.ms",
                ]),
            subcommands: [
                Command(self.describeDeclaration) { try self.describe($0, $1) },
                Command(self.setDeclaration) { try self.set($0, $1) },
                Command(self.deleteDeclaration) { try self.delete($0, $1) },
            ])
    }

    private static let validateOption = OptionDeclaration.flag("--validate-only", "Only validate the change.")

    private static let describeDeclaration = CommandDeclaration(
        "describe", "Show the configs that are set for entities.",
        discussion: "--entity-type without --entity-name selects all entities of the type. Secrets are not shown.",
        options: ConfigEntities.options + [.flag("--all", "Also show the configs that are inherited.")]
            + AdminOutput.options,
        operands: [OperandDeclaration("NAME", required: false, repeated: true, "Only this config, also if inherited.")])

    private static let setDeclaration = CommandDeclaration(
        "set", "Set configs.",
        discussion: """
            Durations and sizes may have a unit, such as 7d or 10MB. The changes of one entity are atomic. Log levels \
            last until the broker restarts. Exits with 3 if only some of the entities were changed.
            """,
        options: ConfigEntities.options + [
            OptionDeclaration("--add-config", value: "LIST", "Kafka's form: k1=v1,k2=[v2,v3]."),
            OptionDeclaration(
                "--add-config-file", value: "FILE", completion: .files,
                "A properties file with configs, which keeps secrets off the command line."),
            .flag("--append", "Add the values to lists."), .flag("--subtract", "Remove the values from lists."),
            Self.validateOption, RetentionPrompt.option,
        ] + AdminOutput.options,
        exclusive: [["--append", "--subtract"]],
        operands: [OperandDeclaration("NAME=VALUE", required: false, repeated: true, "Such as retention.ms=7d.")],
        examples: ["apus configs set --broker-logger 1 quorum=DEBUG"])

    private static let deleteDeclaration = CommandDeclaration(
        "delete", "Delete configs, so that the inherited values apply.",
        options: ConfigEntities.options + [
            OptionDeclaration("--delete-config", value: "LIST", repeated: true, "Kafka's form: k1,k2."),
            Self.validateOption, RetentionPrompt.option,
        ] + AdminOutput.options,
        operands: [OperandDeclaration("NAME", required: false, repeated: true, "Such as retention.ms.")])

    // MARK: - Describing

    private static func describe(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let entities = try ConfigEntities(parsed, mayBeWhole: true)
        var outcomes = try ClientSession.administer(parsed) {
            try await $0.settings(of: try await entities.resolve($0))
        }
        let names = parsed.operands
        for index in outcomes.indices {
            let owner = outcomes[index].subject
            outcomes[index].result = outcomes[index].result.flatMap { settings in
                guard !names.isEmpty else { return .success(settings.filter { $0.isOwn || parsed.has("--all") }) }
                let known = settings.map(\.name)
                if let name = names.first(where: { !known.contains($0) && !self.isDeclared($0, for: owner) }) {
                    let hint = NearestName.of(name, among: known).map { "did you mean \($0)?" } ?? "--all shows all"
                    return .failure(ClientError(.invalidArgument, "\(name) is not a config of \(owner); \(hint)"))
                }
                return .success(settings.filter { names.contains($0.name) })
            }
        }
        if parsed.has("--json") {
            let values = outcomes.map { outcome in
                let configs = APIView(outcome.value ?? [], as: ConfigRoutes.config.list).json
                return ConfigEntities.json(
                    outcome.subject, ["configs": configs, "error": AdminOutput.json(outcome.error)])
            }
            terminal.write(JSONValue.array(values).indentedText + "\n")
        } else {
            let shown = outcomes.filter { $0.value?.isEmpty == false }
            terminal.write(shown.map { self.text($0.subject, $0.value ?? []) }.joined(separator: "\n"))
            if shown.isEmpty, outcomes.allSatisfy({ $0.error == nil }) {
                let isComplete = parsed.has("--all") || !names.isEmpty
                terminal.line("No configs are set." + (isComplete ? "" : " --all shows the inherited ones."))
            }
        }
        return AdminOutput.finish(outcomes, terminal)
    }

    private static func text(_ owner: SettingOwner, _ settings: [DescribedSetting]) -> String {
        // Values come last, because some are very long.
        var table = TextTable([.init("Name"), .init("Source"), .init("Value")])
        for setting in settings {
            let short = setting.value.flatMap { ConfigText.shortForm($0, of: setting.name) }.map { " (\($0))" } ?? ""
            let value = setting.value ?? (setting.isSensitive ? "(hidden)" : "(none)")
            table.add([setting.name, self.name(of: setting.source), value + short])
        }
        return "Configs of \(owner)".printable + "\n" + table.text
    }

    private static func name(of source: DescribedSetting.Source) -> String {
        switch source {
        case .topic: "topic"
        case .broker: "broker"
        case .allBrokers: "all brokers"
        case .file: "file"
        case .builtIn: "default"
        case .logger: "logger"
        case .clientMetrics: "client metrics"
        case .group: "group"
        case .unknown: "unknown"
        }
    }

    // MARK: - Changing

    private static func set(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        var texts = parsed.operands + (parsed.value("--add-config").map { ConfigText.entries(in: $0) } ?? [])
        if let file = parsed.value("--add-config-file") {
            // The providers belong to the file, whose variables are resolved here.
            let values = try Properties(file: file).values.filter { $0.key != "config.providers" }
            texts += values.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        }
        let operation: SettingChange.Operation =
            parsed.has("--append") ? .append : parsed.has("--subtract") ? .subtract : .set
        let changes = try texts.map { text in
            // The text is not repeated, because it may be a part of a secret.
            guard let (name, value) = try ConfigText.pair(text) else {
                throw parsed.misuse("each config must have the form NAME=VALUE")
            }
            return SettingChange(operation, name, value)
        }
        return try self.alter(changes, parsed, terminal)
    }

    private static func delete(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let names = parsed.operands + AdminInput.list("--delete-config", parsed)
        guard !names.contains(where: { $0.contains("=") }) else { throw parsed.misuse("specify names without values") }
        return try self.alter(names.map { SettingChange(.delete, $0, nil) }, parsed, terminal)
    }

    private static func alter(_ changes: [SettingChange], _ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32
    {
        let owners = try ConfigEntities(parsed, mayBeWhole: false).owners
        let names = changes.map(\.name)
        guard let operation = changes.first?.operation else { throw parsed.misuse("specify at least one config") }
        guard Set(names).count == names.count else { throw parsed.misuse("a config is given twice") }
        let kinds = Dictionary(owners.map { ($0.resourceType, $0) }) { $1 }.values
        for warning in Set(kinds.flatMap { self.warnings(about: names, of: $0) }).sorted() {
            terminal.complain("warning: \(warning)")
        }
        let isValidation = parsed.has("--validate-only")
        if !isValidation { try RetentionPrompt.confirm(changes, of: owners, parsed, terminal) }
        let outcomes = try ClientSession.administer(parsed) {
            try await $0.alter(owners.map { ($0, changes) }, validateOnly: isValidation)
        }
        let values = outcomes.map { outcome in
            ConfigEntities.json(
                outcome.subject,
                [
                    "configs": .array(names.map { .string($0) }),
                    "changed": .boolean(outcome.error == nil && !isValidation),
                    "error": AdminOutput.json(outcome.error),
                ])
        }
        // Only numbers are repeated. Other values may be secrets.
        let list = changes.map { change in
            guard let value = change.value, ConfigText.unit(of: change.name) != nil else { return change.name }
            return "\(change.name)=\(value)"
        }.joined(separator: ", ")
        let verb =
            isValidation ? "Can change" : operation == .delete ? "Deleted" : operation == .set ? "Set" : "Changed"
        let lines = outcomes.filter { $0.error == nil }.map { "\(verb) \(list) for \($0.subject)." }
        AdminOutput.show(.array(values), or: lines, parsed, terminal)
        if !lines.isEmpty { DeadLetterCommands.warnOfUnfitTopic(in: changes, parsed, terminal) }
        return AdminOutput.finish(outcomes, terminal)
    }

    /// Brokers store configs that they do not know, and delete any name without an error. That hides typing errors.
    private static func warnings(about names: [String], of owner: SettingOwner) -> [String] {
        let known: [ConfigKey]
        switch owner {
        case .topic: known = ConfigTable.topic.keys
        case .broker, .allBrokers: known = ConfigTable.broker.keys + ConfigTable.dynamicBroker.keys
        case .group: known = ConfigTable.group.keys
        case .clientMetrics: known = ConfigTable.subscription.keys
        case .brokerLoggers: return []
        }
        return names.filter { !self.isDeclared($0, for: owner) }.map { name in
            let hint = NearestName.of(name, among: known.map(\.name)).map { "did you mean \($0)?" }
            return "\(name) is not a known config; \(hint ?? "'apus settings' lists them")"
        }
    }

    private static func isDeclared(_ name: String, for owner: SettingOwner) -> Bool {
        switch owner {
        case .topic: ConfigTable.topic[name] != nil
        case .broker, .allBrokers: BrokerConfigValidator.key(name) != nil
        case .group: ConfigTable.group[name] != nil
        case .clientMetrics: ConfigTable.subscription[name] != nil
        case .brokerLoggers: false
        }
    }
}
