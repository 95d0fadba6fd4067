import Assembly
import Configuration
import Core
import Operations
import System
import Wire

/// `apus cloud restore`
enum CloudRestoreCommand {
    static let command = Command(
        CommandDeclaration(
            "restore", "Format the nodes of a new cluster from the store alone.",
            discussion: """
                Run it instead of 'apus storage format': with --brokers on one node, and then with --join on every other. \
                From the first run on, the old cluster can never write to the store again.

                Cloud topics lose nothing, tiered topics what was not uploaded, and local topics are created empty. Configs, \
                users, ACLs, the offsets of groups and the state of share groups are those of the last backup. Open \
                transactions are aborted.
                """,
            options: [
                StorageCommand.configOption,
                OptionDeclaration(
                    "--brokers", value: "IDS", "Begin a restore, for a cluster with these comma-separated brokers."),
                .flag("--join", "Format this node for the restore that another node has begun."),
                .flag("--dry-run", "Show what would be restored, and change nothing."),
            ] + StorageFormatCommand.quorumOptions + [ClientSession.jsonOption],
            exclusive: [["--brokers", "--join"], StorageFormatCommand.quorumOptions.map(\.name)],
            examples: [
                "apus cloud restore -c node-1.properties --brokers 1,2,3",
                "apus cloud restore -c node-2.properties --join",
            ]),
        run: Self.run)

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let brokers = try AdminInput.brokers("--brokers", parsed)
        guard brokers?.isEmpty == false || parsed.has("--join") else {
            throw CommandFailure("use --brokers on the first node, and --join on the others")
        }
        let configuration = try NodeConfigurationFile.load(parsed.required("--config"), terminal: terminal)
        guard let cloud = configuration.cloud else { throw CommandFailure("the configuration has no apus.cloud.store") }
        let restore = try StoreRestore(
            configuration, quorum: try StorageFormatCommand.quorum(parsed), files: PosixFileSystem(),
            session: try StoreSession(try ObjectStore.open(cloud)))
        let isDryRun = parsed.has("--dry-run")
        if !isDryRun { try restore.checkDirectories() }
        let begun = try brokers.map {
            try restore.begin(brokers: Array(Set($0)), isDryRun: isDryRun, now: WallClock.now())
        }
        for damage in begun?.skipped ?? [] { terminal.complain("warning: using an older backup, because \(damage)") }
        let plan = try begun?.plan ?? restore.storedPlan()
        let summary = try restore.summary(of: plan)
        let hasStarted = try begun == nil && restore.hasStarted(plan)
        if hasStarted {
            terminal.complain(
                "warning: the restored cluster has already started, so this node fetches the metadata from it. If that "
                    + "cluster is lost too, empty the log directories and begin a new restore with --brokers")
        }
        if !isDryRun { try restore.format(with: plan, hasStarted: hasStarted) }

        let backup = begun.map { "\(UTCTime($0.backupTime))" }
        let lines = [
            "Cluster \(summary.clusterID), "
                + (backup.map { "from the backup of \($0)" } ?? "restored at \(UTCTime(plan.time))") + ":",
            "  \(AdminOutput.counted(summary.cloudTopics.count, "cloud topic")), whole",
            "  \(AdminOutput.counted(summary.tieredTopics.count, "tiered topic")), as far as uploaded",
            "  \(AdminOutput.counted(summary.localTopics.count, "local topic")), empty",
            "  \(AdminOutput.counted(summary.offsetCount, "committed offset"))"
                + (summary.sharePartitionCount == 0
                    ? "" : ", and share groups in \(AdminOutput.counted(summary.sharePartitionCount, "partition"))"),
            "Consumers get again what they have finished since the backup. Open transactions are aborted, unless a "
                + "cloud partition has their commit.",
            isDryRun
                ? "Nothing was changed."
                : "Formatted node \(configuration.nodeID)."
                    + (begun == nil ? "" : " Run this with --join on every other node."),
        ]
        func names(_ names: [String]) -> JSONValue { .array(names.map { .string($0) }) }
        AdminOutput.show(
            .object([
                "clusterId": .string(summary.clusterID), "backup": AdminOutput.json(text: backup),
                "cloudTopics": names(summary.cloudTopics), "tieredTopics": names(summary.tieredTopics),
                "localTopics": names(summary.localTopics),
                "committedOffsets": AdminOutput.json(count: summary.offsetCount),
                "sharePartitions": AdminOutput.json(count: summary.sharePartitionCount),
                "formatted": names(isDryRun ? [] : configuration.allDirectories),
            ]), or: lines, parsed, terminal)
        return 0
    }
}
