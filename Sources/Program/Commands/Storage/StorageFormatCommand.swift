import Assembly
import Configuration
import Core
import Log
import System

/// `apus storage format`
enum StorageFormatCommand {
    /// The options that `quorum` reads.
    static let quorumOptions: [OptionDeclaration] = [
        .flag("--standalone", short: "-s", "This controller is the only initial voter."),
        .flag("--no-initial-controllers", short: "-N", "The initial voters are formatted on other nodes."),
        OptionDeclaration(
            "--initial-controllers", short: "-I", value: "VOTERS",
            "The initial voters, as comma-separated id@host:port:directory entries, the "
                + "same for all nodes."),
    ]

    static let declaration = CommandDeclaration(
        "format", "Format the log directories of a node.",
        discussion: """
            Format every node once before its first start, all nodes of a cluster with the same cluster id. Create an \
            id with 'apus storage random-uuid'.

            If controller.quorum.voters is not set, a controller needs one of these options for the initial quorum: \
            --standalone, --initial-controllers or --no-initial-controllers.
            """,
        options: [
            StorageCommand.configOption,
            OptionDeclaration("--cluster-id", short: "-t", value: "ID", required: true, "The id of the cluster."),
            .flag(
                "--ignore-formatted", short: "-g",
                "Ignore directories that are already formatted for this cluster."),
            OptionDeclaration(
                "--release-version", short: "-r", value: "RELEASE",
                "The initial feature levels, as a Kafka release from 3.3-IV3 on; default: the latest."),
            OptionDeclaration(
                "--feature", short: "-f", value: "NAME=LEVEL", repeated: true,
                "The initial level of a feature; takes precedence over the release."),
        ] + quorumOptions + [
            OptionDeclaration(
                "--add-scram", short: "-S", value: "CREDENTIAL", repeated: true,
                "An initial SCRAM user: "
                    + "SCRAM-SHA-256=[name=alice,password=secret], the same for all nodes."),
            ClientSession.jsonOption,
        ],
        exclusive: [["--standalone", "--no-initial-controllers", "--initial-controllers"]],
        examples: ["apus storage format -t $(apus storage random-uuid) -c server.properties"])

    static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let configuration = try NodeConfigurationFile.load(parsed.required("--config"), terminal: terminal)
        let features = try FeatureChoice(
            release: parsed.value("--release-version"), features: parsed.values("--feature"))
        var formatter = StorageFormatter(
            configuration: configuration, clusterID: parsed.required("--cluster-id"), features: features,
            quorum: try self.quorum(parsed), ignoresFormatted: parsed.has("--ignore-formatted"),
            fileSystem: PosixFileSystem())
        formatter.credentials = try parsed.values("--add-scram").map { text in try ScramCredentialOption.record(text) }
        var random = SystemRandomNumberGenerator()
        let formatted = try formatter.format(now: WallClock.now(), using: &random)
        let lines = formatted.map {
            "Formatting \($0.kind.rawValue) \($0.path) with metadata.version \(features.release.name)."
        }
        AdminOutput.show(
            .object([
                "formatted": .array(formatted.map { .string($0.path) }), "release": .string(features.release.name),
            ]), or: lines.isEmpty ? ["All of the log directories are already formatted."] : lines, parsed, terminal)
        return 0
    }

    static func quorum(_ parsed: ParsedCommand) throws(StorageFormatError) -> QuorumChoice {
        if parsed.has("--standalone") { return .standalone }
        if parsed.has("--no-initial-controllers") { return .none }
        return try parsed.value("--initial-controllers").map { text throws(StorageFormatError) in
            .voters(try InitialVoter.list(text))
        } ?? .fixed
    }
}
