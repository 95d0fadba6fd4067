import Assembly
import Client
import Configuration
import Core
import Glibc
import Metadata
import Operations
import Raft
import System
import Wire

/// `apus quorum inspect` and `apus quorum recover`, which work on the directories of a stopped node.
enum QuorumRecoveryCommand {
    static let inspect = Command(
        CommandDeclaration(
            "inspect", "Write a report of a stopped node's logs, for 'apus quorum recover'.",
            discussion: """
                It changes no log. The report has the node's metadata, with SCRAM credentials and the passwords in \
                dynamic configs, so only its owner may read it.
                """,
            options: [
                StorageCommand.configOption,
                OptionDeclaration(
                    "--output", short: "-o", value: "FILE", required: true, completion: .files, "The report to write."),
                ClientSession.jsonOption,
            ],
            examples: ["apus quorum inspect -c node-1.properties -o node-1.report"]),
        run: Self.runInspect)

    static let recover = Command(
        CommandDeclaration(
            "recover", "Rebuild a quorum that has lost its majority for good.",
            discussion: """
                Stop all nodes, run 'apus quorum inspect' on each that has a disk left, brokers too, and copy all reports \
                to all of them. Without --apply, this command shows the plan and changes nothing. Then apply the plan on \
                each of those nodes, and start them. If it is interrupted, run it again.

                The best metadata log is used, and one controller becomes the only voter of a dynamic quorum. Changes of \
                the metadata that no surviving node has are lost. --apply is refused while another quorum of the cluster \
                answers. A lost node that returns needs the same plan, or an empty metadata directory.
                """,
            options: [
                OptionDeclaration(
                    "--voter", value: "NODE", "The controller that becomes the voter; default: that with the best log."),
                OptionDeclaration("--apply", value: "PLAN", "Change this node, if the plan has this id."),
                OptionDeclaration(
                    "--config", short: "-c", value: "FILE", completion: .files,
                    "The server.properties of this node, for --apply."),
                ClientSession.jsonOption,
            ],
            operands: [OperandDeclaration("REPORT", repeated: true, completion: .files, "The reports of all nodes.")],
            examples: [
                "apus quorum recover node-*.report",
                "apus quorum recover node-*.report --apply 5e0c41d7 -c node-1.properties",
            ]),
        run: Self.runRecover)

    private static func runInspect(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let path = parsed.required("--output")
        try self.checkReplaceable(path)
        let report = try self.node(parsed.required("--config"), terminal).report(now: WallClock.now())
        let mask = umask(0o077)
        defer { umask(mask) }
        // The file of an interrupted run may have other permissions.
        try PosixFileSystem().removeIfPresent(path + ".tmp")
        try PosixFileSystem().replaceContents(of: path, with: report.encoded())
        let line = "Wrote \(path). Node \(report.id): \(report.summary)."
        AdminOutput.show(report.json, or: [line], parsed, terminal)
        return 0
    }

    /// A slip of the hand must not replace a configuration or a log.
    private static func checkReplaceable(_ path: String) throws {
        guard let attributes = try PosixFileSystem().attributes(path) else { return }
        let refusal = CommandFailure("\(path) exists and is not a report; choose another --output, or remove it")
        guard attributes.isRegularFile else { throw refusal }
        do {
            _ = try self.report(in: path)
        } catch {
            throw refusal
        }
    }

    private static func runRecover(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let voter = try parsed.value("--voter").map { text in
            guard let id = Int32(text), id >= 0 else { throw CommandFailure("--voter needs a node id, not '\(text)'") }
            return NodeID(id)
        }
        let plan = try RecoveryPlan(try parsed.operands.map(self.report), voter: voter)
        guard let confirmed = parsed.value("--apply") else {
            AdminOutput.show(plan.json, or: plan.lines, parsed, terminal)
            return 0
        }
        guard let file = parsed.value("--config") else {
            throw CommandFailure("--apply needs --config with the server.properties of this node")
        }
        guard confirmed == plan.id else {
            throw CommandFailure(
                "these reports do not give the plan '\(confirmed)'. Use the same reports, --voter and release on all "
                    + "nodes; without --apply, the command shows their plan and its id")
        }
        let node = try self.node(file, terminal)
        try plan.check(against: self.runningControllers(plan, node.configuration, terminal))
        let outcome = try node.apply(plan)
        if outcome.isChanged, !plan.reports.contains(where: { $0.id == node.id }) {
            terminal.complain(
                "warning: node \(node.id) has no report, so the plan ignores its logs. When it starts, its replicas "
                    + "set aside the records that their leaders lack")
        }
        let role = plan.voter.key.id == node.id ? "the only voter" : "an observer"
        let lines =
            outcome.setAside.map { "Set aside \($0)" } + [
                outcome.isChanged
                    ? "Node \(node.id) is \(role) of the recovered quorum. Start it once all nodes have plan \(plan.id)."
                    : "Node \(node.id) already has plan \(plan.id). Nothing was changed.",
                "Its old metadata log is in \(outcome.copy)",
            ]
        AdminOutput.show(
            .object([
                "plan": .string(plan.id), "node": AdminOutput.json(node.id), "changed": .boolean(outcome.isChanged),
                "copy": .string(outcome.copy), "setAside": .array(outcome.setAside.map { .string($0) }),
            ]), or: lines, parsed, terminal)
        return 0
    }

    private static func runningControllers(
        _ plan: RecoveryPlan, _ configuration: BrokerConfiguration, _ terminal: Terminal
    ) throws -> [QuorumStanding] {
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let answers = OneShot<[QuorumStanding]>()
        do {
            try plan.lineage.survey(
                configuration, clusterID: plan.source.clusterID, on: runtime.network, loop: runtime.loop,
                completion: answers.give)
        } catch {
            terminal.complain("warning: cannot ask whether the old voters run: \(error). The voter asks when it starts")
            return []
        }
        return answers.wait()
    }

    private static func report(in path: String) throws -> NodeReport {
        try NodeReport(decoding: ByteSlice(try AdminInput.bytes(of: path, limit: NodeReport.bytesMax)), name: path)
    }

    private static func node(_ file: String, _ terminal: Terminal) throws -> StoppedNode {
        let configuration = try NodeConfigurationFile.load(file, terminal: terminal)
        let path = configuration.metadataLog.directory
        var status = stat()
        if geteuid() == 0, stat(path + "/meta.properties", &status) == 0, status.st_uid != 0 {
            throw CommandFailure(
                "\(path) belongs to user \(status.st_uid), who could not write the files that root creates; run the "
                    + "command as that user")
        }
        return try StoppedNode(configuration, fileSystem: PosixFileSystem())
    }
}
