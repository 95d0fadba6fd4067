import Administration
import Chaos
import Client
import Configuration
import Core
import RecordTools
import System

/// `apus demo`: kills a node while records are written and read, and checks that no record is lost.
struct DemoCommand {
    static var command: Command {
        Command(self.declaration) { try DemoCommand(parsed: $0, terminal: $1).run() }
    }

    private let parsed: ParsedCommand
    private let terminal: Terminal

    private static let declaration = CommandDeclaration(
        "demo", "Start three nodes on this machine, kill one, and check every record.",
        discussion: """
            Starts a cluster of three nodes in three zones, creates a topic with 12 partitions, three replicas and \
            min.insync.replicas=2, and writes records. A consumer group with three members reads them. Meanwhile, kills \
            the node that coordinates the group with kill -9, shows the cluster's finding, and restarts it. \
            Then reads all records and checks that every \
            acknowledged record was stored once and in order, and that the group has read it once. Exits with 1 if not, if \
            a record was not acknowledged, or if all records were written before a node was killed.

            The cluster keeps running. Stop it with 'apus cluster down --dir DIR'.
            """,
        options: DemoStage.options(folder: DemoCommand.directory)
            + [.flag("--freeze", "Freeze the node instead of killing it, so that it answers and closes nothing.")])

    private static let directory = "demo"
    private static let nodeCount = 3

    private func run() throws -> Int32 {
        let stage = DemoStage(self.parsed, self.terminal, folder: Self.directory)
        let cluster = try stage.startCluster(nodeCount: Self.nodeCount, properties: DemoFindings.properties)
        defer { if self.parsed.has("--stop") { cluster.stop(cluster.nodes) } }
        let session = try ClientSession(self.parsed, bootstrapServers: cluster.layout.bootstrapServers)
        defer { session.close() }
        let topic = try stage.createTopic(session)
        let group = DemoGroup(topic: topic, partitionCount: DemoStage.partitionCount, session)
        defer { group.close() }
        try group.wait(for: "assign its partitions", seconds: 30) { $0.isStable }
        let generation = group.current.generation
        let findings = cluster.layout.hasConsole ? DemoFindings(session, self.terminal) : nil
        let (written, hasKilled) = try self.write(topic, cluster, session, group, findings)
        let isResolved = try findings?.showResolution() ?? true

        let verdict = try stage.readBack(topic, written, session)
        let isGroupGood = try self.judge(group, since: generation, written)
        try stage.tellHowToGoOn(topic, cluster)
        if !hasKilled {
            self.terminal.complain("no node was killed, because all records were written before; use more --records")
        }
        return hasKilled && written.failed == 0 && verdict.isGood && isGroupGood && isResolved ? 0 : 1
    }

    /// Waits until the group has read all records, and prints how it was affected by the failure of its coordinator.
    ///
    /// - Parameter generation: the generation of the group before the first record was written.
    private func judge(_ group: DemoGroup, since generation: Int32, _ written: DemoWriter.Progress) throws -> Bool {
        let expected = written.ledger.verdict.acknowledged
        try group.wait(for: "read all records", seconds: 30) { $0.readCount >= expected }
        let progress = group.current
        try group.leave()
        var ledger = written.ledger
        for (partition, numbers) in progress.numbers.enumerated() {
            for number in numbers { ledger.read(number, of: partition) }
        }
        ledger.close()
        let verdict = ledger.verdict
        self.terminal.line("")
        self.terminal.line("consumer group with \(DemoGroup.memberCount) members, while the records were written:")
        self.terminal.line("records skipped        \(verdict.lost)")
        self.terminal.line("records read twice     \(verdict.duplicated)")
        self.terminal.line("rebalances             \(progress.generation - generation)")
        let pause = PerfReport.milliseconds(progress.longestPause)
        self.terminal.line("longest pause          \(pause.text(places: 0)) ms (of any partition)")
        return verdict.isGood
    }

    /// The node that coordinates a group, and the number of partitions of a topic that it leads.
    private func coordinator(
        of group: String, _ topic: String, _ session: ClientSession
    ) throws -> (node: Int, partitions: Int) {
        let client = session.makeCluster()
        defer { client.close() }
        return try OneShot.run {
            let admin = Admin(client)
            guard let node = try await admin.describeGroup(group)?.coordinator, node >= 0 else {
                throw CommandFailure("group '\(group)' has no coordinator")
            }
            let partitions = try await admin.topics([topic]).first?.partitions ?? []
            return (Int(node.rawValue), partitions.count(where: { $0.leader == node }))
        }
    }

    /// Returns the results of the writer, and whether a node was killed meanwhile. All nodes are running afterwards.
    private func write(
        _ topic: String, _ cluster: LocalCluster, _ session: ClientSession, _ group: DemoGroup,
        _ findings: DemoFindings?
    ) throws -> (DemoWriter.Progress, hasKilled: Bool) {
        let client = session.makeCluster()
        defer { client.close() }
        let writer = try DemoStage(self.parsed, self.terminal, folder: Self.directory).makeWriter(topic, client)
        let recordCount = writer.recordCount
        group.measurePauses()
        writer.start()
        var killed: (node: Int, at: ContinuousClock.Instant)?
        var isRestarted = false
        let freezes = self.parsed.has("--freeze")
        defer { if freezes, let killed { cluster.freeze(killed.node, false) } }
        while writer.ended.wait(seconds: 0.05) == nil {
            let progress = writer.progress()
            var state = "all nodes are running"
            if killed == nil, progress.ended >= recordCount / 4 {
                let victim = try self.coordinator(of: group.id, topic, session)
                if freezes { cluster.freeze(victim.node, true) } else { try cluster.kill(victim.node) }
                killed = (victim.node, .now)
                self.terminal.progress("")
                self.terminal.line(
                    "\(freezes ? "froze" : "killed") node \(victim.node), which led \(victim.partitions) partitions and "
                        + "coordinated the group, with \(freezes ? "kill -STOP" : "kill -9")")
                try findings?.showFinding(of: victim.node)
            } else if let killed, !isRestarted,
                progress.ended >= recordCount * 6 / 10 || killed.at + .seconds(5) < .now
            {
                if freezes { cluster.freeze(killed.node, false) } else { try cluster.start(killed.node) }
                isRestarted = true
                self.terminal.progress("")
                self.terminal.line("\(freezes ? "resumed" : "restarted") node \(killed.node)")
            }
            if let killed { state = "node \(killed.node) is \(isRestarted ? "back" : freezes ? "frozen" : "dead")" }
            let pause = PerfReport.milliseconds(progress.pauses.longestOfPartition)
            self.terminal.progress(
                "\(progress.ledger.verdict.acknowledged) of \(recordCount) records acknowledged, \(state), "
                    + "longest pause \(pause.text(places: 0)) ms")
        }
        self.terminal.progress("")
        if let killed, !isRestarted, !freezes { try cluster.start(killed.node) }
        return (writer.progress(), killed != nil)
    }
}
