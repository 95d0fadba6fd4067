import Configuration
import Core
import Log
import System

/// `apus storage`: like Kafka's `kafka-storage`.
enum StorageCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "storage", "Format and inspect the log directories of a node."),
            subcommands: [
                Command(StorageInspectionCommand.declaration) { try StorageInspectionCommand.run($0, $1) },
                Command(StorageFormatCommand.declaration) { try StorageFormatCommand.run($0, $1) },
                Command(VersionMappingCommand.declaration) { try VersionMappingCommand.run($0, $1) },
                Command(CommandDeclaration("random-uuid", "Print a random UUID.", options: [ClientSession.jsonOption]))
                {
                    let id = RandomUUID.next()
                    AdminOutput.show(.object(["uuid": .string(id)]), or: [id], $0, $1)
                    return 0
                },
            ])
    }

    static let configOption = OptionDeclaration(
        "--config", short: "-c", value: "FILE", required: true, completion: .files,
        "The server.properties of the node.")
}

/// `apus storage info`
enum StorageInspectionCommand {
    static let declaration = CommandDeclaration(
        "info", "Show the state of the log directories of a node.",
        discussion: "Can be used while the node is running. Exits with 1 if there is a problem.",
        options: [StorageCommand.configOption, ClientSession.jsonOption])

    static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let configuration = try NodeConfigurationFile.load(parsed.required("--config"), terminal: terminal)
        let found = try FormattedDirectories.read(configuration.allDirectories, fileSystem: PosixFileSystem())
        let status: Int32 = found.problems.isEmpty ? 0 : 1
        guard !parsed.has("--json") else {
            terminal.line(self.json(found).text)
            return status
        }
        if !found.existing.isEmpty {
            self.list(
                found.existing, found.existing.count == 1 ? "Found log directory:" : "Found log directories:", terminal)
        }
        if let properties = found.first {
            terminal.line("Found metadata: \(FormattedDirectories.text(properties))")
            terminal.line("")
        }
        if !found.problems.isEmpty {
            self.list(found.problems, found.problems.count == 1 ? "Found problem:" : "Found problems:", terminal)
        }
        return status
    }

    private static func json(_ found: FormattedDirectories) -> JSONValue {
        let directories = found.existing.map { path in
            let metadata = found.properties[path].map { properties in
                JSONValue.object(
                    properties.sorted { $0.key < $1.key }.map { .init(name: $0.key, value: .string($0.value)) })
            }
            return JSONValue.object(["path": .string(path), "metadata": metadata ?? .null])
        }
        return .object(["directories": .array(directories), "problems": .array(found.problems.map { .string($0) })])
    }

    private static func list(_ lines: [String], _ title: String, _ terminal: Terminal) {
        terminal.line(title)
        for line in lines { terminal.line("  \(line)") }
        terminal.line("")
    }
}

/// `apus storage version-mapping`
enum VersionMappingCommand {
    static let declaration = CommandDeclaration(
        "version-mapping", "Show the feature levels of a release.",
        options: [
            OptionDeclaration(
                "--release-version", short: "-r", value: "RELEASE",
                "The release, from 3.3-IV3 on; default: the latest."),
            ClientSession.jsonOption,
        ])

    static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.value("--release-version")
        let release = try FeatureChoice(release: name, features: []).release
        var members = [JSONValue.Member(name: "metadata.version", value: .integer(Int64(release.level)))]
        var lines = ["metadata.version=\(release.level) (\(name ?? release.name))"]
        for feature in release.features {
            members.append(.init(name: feature.feature.rawValue, value: .integer(Int64(feature.level))))
            lines.append("\(feature.feature.rawValue)=\(feature.level)")
        }
        AdminOutput.show(
            .object(["release": .string(release.name), "features": .object(members)]), or: lines, parsed, terminal)
        return 0
    }
}

/// Random ids from the random number generator of the system.
enum RandomUUID {
    /// The text of a new id.
    static func next() -> String {
        var random = SystemRandomNumberGenerator()
        return KafkaUUID.random(using: &random).description
    }
}
