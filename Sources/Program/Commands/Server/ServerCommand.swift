import Assembly
import Configuration
import Core
import System

/// `apus server`
enum ServerCommand {
    static let command = Command(
        CommandDeclaration(
            "server", "Run a node.",
            discussion: """
                On SIGTERM and SIGINT the node moves its leaders to other nodes and exits. It logs to standard error. \
                Its log directories must be formatted with \
                'apus storage format'.

                With --from-environment, the node is configured like the container image of Apache Kafka: \
                KAFKA_NUM_PARTITIONS sets num.partitions, and new directories are formatted with CLUSTER_ID. For a new \
                controller of a dynamic quorum, KAFKA_INITIAL_CONTROLLERS is standalone, none, or the first voters.
                """,
            options: [
                .flag(
                    "--check",
                    "Only check the file, and print errors and warnings. Exits with 1 if the "
                        + "node cannot start once it is formatted."),
                .flag("--from-environment", "Add the KAFKA_* variables to the file, and format new directories."),
                OptionDeclaration(
                    "--override", value: "KEY=VALUE", repeated: true,
                    "Set a config, which takes precedence over the file."),
                OptionDeclaration(
                    "--log-level", value: "LEVELS",
                    "The log level, optionally by subsystem: info,quorum=debug; "
                        + "default: info."),
                OptionDeclaration(
                    "--log-format", value: "FORMAT", "text or json; default: text."),
            ],
            operands: [
                OperandDeclaration(
                    "FILE", required: false, "The server.properties of the node; optional with --from-environment.")
            ],
            examples: [
                "apus server --check server.properties",
                "apus server server.properties",
                "apus server --from-environment",
                "apus server server.properties --override log.retention.hours=24 --log-level info,replica=debug",
            ]),
        run: Self.run)

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (file, overrides) = (parsed.operands.first, parsed.values("--override"))
        let image =
            parsed.has("--from-environment")
            ? ImageStart(image: ImageEnvironment(ProcessArguments.environment), terminal: terminal) : nil
        let properties: Properties
        if let image {
            properties = try Properties(image.image, file: file, overrides: overrides)
        } else {
            guard let file else { throw CommandLineError(missingOperand: "FILE", of: ["apus"] + parsed.path) }
            properties = try Properties(file: file, overrides: overrides)
        }
        if parsed.has("--check") { return ServerCheck.run(properties, file: file, image: image, terminal) }
        let configuration = try NodeConfigurationFile.load(properties, terminal: terminal)
        let levels =
            try parsed.value("--log-level").map { try LogLevels(parsing: $0) } ?? image?.logLevels ?? LogLevels()
        let name = parsed.value("--log-format") ?? "text"
        guard let format = LogFormat(rawValue: name) else {
            throw CommandFailure("--log-format is \(name); expected text or json")
        }
        try image?.format(configuration)
        return try NodeRun.run(configuration, logs: LogSink(levels: levels, format: format))
    }
}

/// `apus server --check`: checks a configuration.
///
/// Does not change anything or open ports, so it can be used while the node is running.
enum ServerCheck {
    static func run(_ properties: Properties, file: String?, image: ImageStart?, _ terminal: Terminal) -> Int32 {
        let report = ConfigurationReport(properties)
        var (problems, warnings) = (report.problems, report.warnings)
        var isNew = false
        if let configuration = report.configuration {
            let scan = DirectoryScan(configuration)
            problems += NodeCheck.problems(of: configuration) + scan.problems.map { "log.dirs: \($0)" }
            warnings += scan.warnings.map { "log.dirs: \($0)" } + NodeCheck.storeWarnings(of: configuration)
            warnings += FailoverConfiguration(configuration.layers).exceptions
            warnings += NodeConfigurationFile.accessWarnings(of: configuration)
            if let image {
                do {
                    try image.check(configuration)
                } catch {
                    problems.append("\(error)")
                }
            } else if scan.formatted.isEmpty {
                isNew = true
            } else {
                problems += scan.unformatted.map {
                    "log.dirs: \($0) is not formatted; mount its disk, or run 'apus storage format --ignore-formatted'"
                }
            }
        }
        for problem in problems { terminal.line("error: \(problem)") }
        for warning in warnings { terminal.line("warning: \(warning)") }
        terminal.line(
            problems.isEmpty ? "The configuration is valid." : "The node cannot start with this configuration.")
        if isNew, problems.isEmpty {
            terminal.line(
                "The log directories are not formatted yet. Mount their disks, or format a new node with "
                    + "'apus storage format -t CLUSTER_ID -c \(file ?? "FILE")'.")
        }
        return problems.isEmpty ? 0 : 1
    }
}
