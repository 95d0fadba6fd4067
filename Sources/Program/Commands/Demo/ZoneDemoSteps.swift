import Chaos
import Configuration
import Core
import Glibc
import RecordTools

/// The steps of the zone demo: kill a zone, wait until all partitions are writable, restart the zone, wait until all
/// replicas are in sync.
struct ZoneDemoSteps {
    let cluster: LocalCluster
    let workload: TopicWorkload
    let terminal: Terminal
    private let began = ContinuousClock.now

    /// The maximum time before the zone is restarted.
    private static let absenceMax = Duration.seconds(4)
    /// How long a step waits after the last record was written.
    private static let patience = Duration.seconds(20)

    /// Returns early if a partition does not recover.
    func run() throws {
        let workload = self.workload
        self.show("all zones are up") { !workload.leaders.isEmpty }
        self.wait { workload.endedCount >= workload.recordCount / 4 }
        guard let zone = self.picture.busiest else { return }
        try self.kill(zone)
        let returnTime = ContinuousClock.now + Self.absenceMax

        // Only records can show the recovery.
        self.wait { workload.recovery?.untilAll != nil || workload.hasEnded }
        guard let all = workload.recovery?.untilAll else { return }
        let milliseconds = PerfReport.milliseconds(all).text(places: 0)
        self.show("every partition is writable again, \(milliseconds) ms after the loss") {
            !workload.isInSync && !workload.leaders.contains { $0 < 0 || zone.nodes.contains($0) }
        }

        self.wait { returnTime < .now || workload.endedCount >= workload.recordCount * 6 / 10 }
        for node in zone.nodes { try self.cluster.start(node) }
        self.tell("restarted \(zone.name)")
        self.show("every replica is in sync again") { workload.isInSync }
        self.wait { workload.hasEnded }
    }

    /// The leaders as of the last response, and the processes as of now.
    private var picture: ZonePicture {
        let leaders = self.workload.leaders
        let zones = self.cluster.layout.zones.map { name in
            let nodes = self.cluster.nodes.filter { self.cluster.layout.zone(of: $0) == name }
            return ZonePicture.Zone(
                name: name, nodes: nodes, runningNodes: nodes.filter { self.cluster.process(of: $0) != nil },
                leaderCount: leaders.count { nodes.contains($0) })
        }
        return ZonePicture(zones: zones, partitionCount: DemoStage.partitionCount)
    }

    private func kill(_ zone: ZonePicture.Zone) throws {
        try self.workload.watchRecovery {
            for node in zone.nodes { self.cluster.process(of: node)?.send(signal: SIGKILL) }
            for node in zone.nodes { try self.cluster.kill(node) }
        }
        let nodes = zone.nodes.map(String.init).joined(separator: " and ")
        self.tell(
            "killed \(zone.name) (nodes \(nodes)) with kill -9; it led \(zone.leaderCount) of "
                + "\(DemoStage.partitionCount) partitions")
    }

    /// Shows the progress until `isDone`. Returns false if that takes longer than `patience`.
    @discardableResult
    private func wait(until isDone: () -> Bool) -> Bool {
        defer { self.terminal.progress("") }
        let count = DemoStage.partitionCount
        var deadline = ContinuousClock.now + Self.patience
        while !isDone() {
            if !self.workload.hasEnded { deadline = .now + Self.patience }
            guard ContinuousClock.now < deadline else { return false }
            self.terminal.progress(
                "\(self.picture.line) | \(self.workload.recovery?.writableCount ?? count) of \(count) writable | "
                    + "\(self.workload.acknowledgedCount) acknowledged")
            usleep(50_000)
        }
        return true
    }

    /// Waits until `isTrue`, and prints `text` and the zones.
    private func show(_ text: String, when isTrue: () -> Bool) {
        guard self.wait(until: isTrue) else { return self.tell("gave up waiting until \(text)") }
        self.tell(text)
        for line in self.picture.lines { self.terminal.line("         " + line) }
    }

    private func tell(_ text: String) {
        let time = ((ContinuousClock.now - self.began) / .seconds(1)).text(places: 1)
        self.terminal.line("\(String(repeating: " ", count: max(0, 5 - time.count)))\(time) s  \(text)")
    }
}
