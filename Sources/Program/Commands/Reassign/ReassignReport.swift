import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core

/// The progress of reassignments, as text or as JSON.
struct ReassignReport: Sendable {
    var progress: ReassignmentProgress
    /// Nil if the throttles were not looked at.
    var removed: RemovedThrottles?

    static let remainingThrottles = "Other moves are running. After them, 'apus reassign verify' removes any throttles."

    private static let pauseMax = Duration.seconds(1)

    /// Reads the progress, with `--wait` until no partition is moving. Then removes the throttles if it may.
    ///
    /// - Parameters:
    ///   - plan: nil for all moves.
    ///   - throttled: the plan whose throttles are removed; nil for those of all topics.
    static func take(
        of plan: ReassignmentPlan?, throttled: ReassignmentPlan?, _ parsed: ParsedCommand, _ terminal: Terminal
    ) throws -> ReassignReport {
        try ClientSession.administer(parsed) { admin in
            var report = ReassignReport(progress: try await admin.progress(of: plan))
            let (began, first) = (ContinuousClock.now, report.progress.bytes)
            var pause = Duration.milliseconds(50)
            var told: Set<MoveObstacle> = []
            defer { if parsed.has("--wait") { terminal.progress("") } }
            while parsed.has("--wait"), report.progress.count(.moving) > 0 {
                terminal.progress(report.progressLine(first: first, after: ContinuousClock.now - began))
                // A file or a pipe gets no progress line.
                for (partition, obstacle) in report.obstacles
                where !terminal.isWatched && (!obstacle.mayBeBrief || pause == Self.pauseMax) {
                    if told.insert(obstacle).inserted {
                        terminal.complain("the move of \(partition) waits: \(obstacle)")
                    }
                }
                try await Task.sleep(for: pause)
                pause = min(pause * 2, Self.pauseMax)
                report.progress = try await admin.progress(of: plan)
            }
            if report.progress.count(.moving) == 0, !parsed.has("--preserve-throttles") {
                report.removed = try await admin.removeIdleThrottles(of: throttled)
            }
            return report
        }
    }

    private var obstacles: [(partition: TopicPartition, obstacle: MoveObstacle)] {
        self.progress.rows.compactMap { row in row.move?.obstacle.map { (row.partition, $0) } }
    }

    /// The exit status of `verify`.
    var status: Int32 {
        if self.progress.count(.different) + self.progress.count(.missing) > 0 { return 1 }
        return self.progress.count(.moving) > 0 ? AdminOutput.partialStatus : 0
    }

    /// Moves that have ended are no longer listed, so the progress is measured by what is left.
    private func progressLine(first: (copied: Int64, total: Int64), after time: Duration) -> String {
        let now = self.progress.bytes
        let (left, total) = (now.total - now.copied, max(first.total, now.total))
        var line = "\(AdminOutput.counted(self.progress.count(.moving), "partition")) moving"
        if let (partition, obstacle) = self.obstacles.first { return "\(line); \(partition) waits: \(obstacle)" }
        guard total > 0 else { return line }
        line = "\(AdminOutput.bar(total - left, of: total, width: 20))  \(line), \(AdminOutput.size(left)) left"
        let gained = first.total - first.copied - left
        if time >= .seconds(3), gained > 0 {
            let milliseconds = Double(left) / Double(gained) * (time / .milliseconds(1))
            line += ", about \(GroupReport.duration(Int64(min(milliseconds, 1e15))))"
        } else if time >= .seconds(15) {
            line += ", not catching up"
        }
        return line
    }

    func show(_ parsed: ParsedCommand, _ terminal: Terminal) {
        guard !parsed.has("--json") else { return terminal.write(self.json.indentedText + "\n") }
        var table = TextTable([
            .init("Topic"), .init("Partition", .right), .init("State"), .init("Replicas"), .init("Target"),
            .init("Progress"),
        ])
        for row in self.progress.rows {
            let copied = row.move?.bytes.map {
                "\(AdminOutput.bar($0.copied, of: $0.total, width: 10)) of \(AdminOutput.size($0.total))"
            }
            let held = row.move?.obstacle.map { "stalled: \($0)" }
            let isInDirectories = row.move == nil && row.state != .complete && row.replicas == row.target
            table.add([
                row.partition.topic, "\(row.partition.partition)", row.state.rawValue, AdminOutput.text(row.replicas),
                AdminOutput.text(row.target),
                held ?? copied ?? (isInDirectories ? "not in the planned log directory" : ""),
            ])
        }
        if !self.progress.rows.isEmpty { terminal.write(table.text) }
        for line in self.conclusion { terminal.line(line) }
    }

    /// The lines below the table.
    var conclusion: [String] {
        let states: [ReassignmentProgress.State] = [.complete, .moving, .different, .missing]
        let counts = states.filter { self.progress.count($0) > 0 }.map { "\(self.progress.count($0)) \($0.rawValue)" }
        var lines = [counts.isEmpty ? "No reassignment is running." : "Partitions: \(counts.joined(separator: ", "))."]
        if self.progress.count(.moving) == 0, self.progress.otherMoveCount > 0 {
            lines.append(Self.remainingThrottles)
        }
        let elections = self.progress.rows.count(where: \.needsElection)
        if elections > 0 {
            lines.append(
                "'apus leaders elect' gives \(AdminOutput.counted(elections, "partition")) the planned leader.")
        }
        return lines + Self.lines(self.removed)
    }

    var json: JSONValue {
        let rows = APIView(self.progress.rows, as: ReassignmentRoutes.row.list)
        return .object(["partitions": rows.json, "removedThrottles": Self.json(self.removed)])
    }

    static func json(_ removed: RemovedThrottles?) -> JSONValue {
        guard let removed else { return .null }
        return .object([
            "topics": .array(removed.topics.map { .string($0) }), "brokers": AdminOutput.json(removed.brokers),
        ])
    }

    static func lines(_ removed: RemovedThrottles?) -> [String] {
        guard let removed, !removed.topics.isEmpty || !removed.brokers.isEmpty else { return [] }
        return [
            "Removed the throttles of \(AdminOutput.counted(removed.topics.count, "topic")) and "
                + "\(AdminOutput.counted(removed.brokers.count, "broker"))."
        ]
    }
}
