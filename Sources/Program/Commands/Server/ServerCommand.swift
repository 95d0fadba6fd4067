import ApusCore
import CommandLineArguments
import Configuration
import FileSystem
import Monitoring
import NodeAssembly
import StorageFormat
import Telemetry

/// `apus server`
enum ServerCommand {
    static let command = Command(
        CommandDeclaration(
            "server", "Run a node.",
            discussion: """
                On SIGTERM and SIGINT the node moves its leaders to other nodes and exits. It logs to standard error. \
                Its log directories must be formatted with \
                'apus storage format'.
                """,
            options: [
                .flag(
                    "--check",
                    "Only check the file, and print errors and warnings. Exits with 1 if the "
                        + "node cannot start."),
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
            operands: [OperandDeclaration("FILE", "The server.properties of the node.")],
            examples: [
                "apus server --check server.properties",
                "apus server server.properties",
                "apus server server.properties --override log.retention.hours=24 --log-level info,replica=debug",
            ]),
        run: Self.run)

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        if parsed.has("--check") { return try ServerCheck.run(parsed, terminal) }
        let configuration = try NodeConfigurationFile.load(
            parsed.operands[0], overrides: parsed.values("--override"), terminal: terminal)
        let levels = try LogLevels(parsing: parsed.value("--log-level") ?? "info")
        let name = parsed.value("--log-format") ?? "text"
        guard let format = LogFormat(rawValue: name) else {
            throw CommandFailure("--log-format is \(name); expected text or json")
        }
        let logs = LogSink(levels: levels, format: format)
        let node = try NodeServer(configuration: configuration, logs: logs)
        ProcessMetrics.register(in: node.metrics)
        let monitoring = try configuration.httpListener.map { address in
            try MonitoringServer(address, registry: node.metrics, logger: logs.logger("http")) { Self.health(of: node) }
        }
        defer { monitoring?.stop() }
        try node.start()
        return node.waitUntilEnded()
    }

    private static func health(of node: NodeServer) -> HealthReport {
        let health = node.health
        return HealthReport(
            isHealthy: health.isServing,
            facts: [
                "node": .integer(Int64(health.nodeID.rawValue)),
                "controller": .integer(Int64(health.controller.rawValue)),
                "metadataOffset": .integer(health.metadataOffset.rawValue),
            ])
    }
}

/// `apus server --check`: checks a configuration file.
///
/// Does not change anything or open ports, so it can be used while the node is running.
enum ServerCheck {
    static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let properties = try Properties(file: parsed.operands[0], overrides: parsed.values("--override"))
        let report = ConfigurationReport(properties)
        var problems = report.problems
        if let configuration = report.configuration {
            problems += NodeCheck.problems(of: configuration)
            problems += try Self.directories(of: configuration)
        }
        for problem in problems { terminal.line("error: \(problem)") }
        for warning in report.warnings { terminal.line("warning: \(warning)") }
        terminal.line(
            problems.isEmpty ? "The configuration is valid." : "The node cannot start with this configuration.")
        return problems.isEmpty ? 0 : 1
    }

    private static func directories(of configuration: BrokerConfiguration) throws -> [String] {
        let found = try FormattedDirectories.read(configuration.allDirectories, fileSystem: PosixFileSystem())
        var problems = found.problems.map { "log.dirs: \($0)" }
        if let id = found.first?["node.id"], id != "\(configuration.nodeID)" {
            problems.append("log.dirs: the directories belong to node \(id), not \(configuration.nodeID)")
        }
        return problems
    }
}
