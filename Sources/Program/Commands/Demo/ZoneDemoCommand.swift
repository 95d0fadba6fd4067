import Chaos
import Client
import Configuration
import Core
import Glibc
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
        let written = try self.write(topic, cluster, session, stage)
        let verdict = try stage.readBack(topic, written, session)
        guard let recovery = written.recovery, let all = recovery.untilAll, let half = recovery.untilHalf else {
            self.terminal.line("writable again         not all partitions")
            return 1
        }
        self.terminal.line(
            "writable again         \(PerfReport.milliseconds(all).text(places: 0)) ms after the loss (half of the "
                + "partitions after \(PerfReport.milliseconds(half).text(places: 0)) ms)")
        try stage.tellHowToGoOn(topic, cluster)
        return verdict.isGood && written.failed == 0 ? 0 : 1
    }

    private func write(
        _ topic: String, _ cluster: LocalCluster, _ session: ClientSession, _ stage: DemoStage
    ) throws -> DemoWriter.Progress {
        let (client, observer) = (session.makeCluster(), session.makeCluster())
        defer {
            client.close()
            observer.close()
        }
        let surveyor = ZoneSurveyor(cluster, topic: topic, partitionCount: DemoStage.partitionCount)
        surveyor.start(observer)
        defer { surveyor.stop() }
        let writer = try stage.makeWriter(topic, client)
        writer.start()
        var steps = ZoneDemoSteps(cluster: cluster, writer: writer, surveyor: surveyor, terminal: self.terminal)
        while writer.ended.wait(seconds: 0.05) == nil { try steps.advance() }
        try steps.finish()
        return writer.progress()
    }
}
