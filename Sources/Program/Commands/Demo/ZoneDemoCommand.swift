import Chaos
import Client
import Configuration
import Core
import RecordTools
import System

/// `apus demo-zones`: kills a zone while records are written, and checks that no record is lost.
struct ZoneDemoCommand {
    static var command: Command {
        Command(self.declaration) { try ZoneDemoCommand(parsed: $0, terminal: $1).run() }
    }

    private static let folder = "demo-zones"
    private static let nodeCount = 6
    private static let zoneCount = 3

    private static let declaration = CommandDeclaration(
        "demo-zones", "Start six nodes in three zones on this machine, and kill a zone.",
        discussion: """
            Starts a cluster with two nodes in each of three zones, creates a topic with 12 partitions and a replica \
            in every zone, and writes records. Meanwhile, kills all nodes of the zone that leads the most partitions \
            with kill -9, and restarts them later. Prints how long it takes until every partition accepts records \
            again and until every replica is in sync, then reads all records. Exits with 1 if an acknowledged record \
            is missing, duplicated or out of order, or if a partition did not recover.

            The cluster keeps running. Stop it with 'apus cluster down --dir DIR'.
            """,
        options: DemoStage.options(folder: ZoneDemoCommand.folder))

    private let parsed: ParsedCommand
    private let terminal: Terminal

    private func run() throws -> Int32 {
        let stage = DemoStage(self.parsed, self.terminal, folder: Self.folder)
        let cluster = try stage.startCluster(nodeCount: Self.nodeCount, zoneCount: Self.zoneCount)
        defer { if self.parsed.has("--stop") { cluster.stop(cluster.nodes) } }
        let session = try ClientSession(self.parsed, bootstrapServers: cluster.layout.bootstrapServers)
        defer { session.close() }
        let topic = try stage.createTopic(session)
        let workload = try stage.makeWorkload(topic, session)
        defer { workload.close() }
        workload.watchCluster()
        workload.start()
        try ZoneDemoSteps(cluster: cluster, workload: workload, terminal: self.terminal).run()
        let isGood = try stage.readBack(workload, session)
        guard let recovery = workload.recovery, let all = recovery.untilAll, let half = recovery.untilHalf else {
            self.terminal.line("writable again         not all partitions")
            if isGood { self.terminal.complain("too few records were written after the loss; use more --records") }
            return 1
        }
        self.terminal.line(
            "writable again         \(PerfReport.milliseconds(all).text(places: 0)) ms after the loss (half of the "
                + "partitions after \(PerfReport.milliseconds(half).text(places: 0)) ms)")
        try stage.tellHowToGoOn(topic, cluster)
        return isGood ? 0 : 1
    }
}
