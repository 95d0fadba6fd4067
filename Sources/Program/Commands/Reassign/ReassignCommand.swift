import Administration
import Client
import Configuration
import Core

/// `apus reassign`: like Kafka's `kafka-reassign-partitions`.
enum ReassignCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "reassign", "Move the replicas of partitions, and change replication factors.",
                examples: [
                    "apus reassign execute --topic orders --broker-list 0,1,2,3 --throttle 50MB --wait",
                    "apus reassign execute --topic orders --replication-factor 3",
                    "apus reassign generate --topic orders --broker-list 0,1,2,3 > plan.json",
                    "apus reassign execute -f plan.json --throttle 50MB", "apus reassign verify -f plan.json",
                ]),
            subcommands: [
                Command(self.generateDeclaration) { try self.generate($0, $1) },
                Command(self.executeDeclaration) { try self.execute($0, $1) },
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.verifyDeclaration) { try self.verify($0, $1) },
                Command(self.cancelDeclaration) { try self.cancel($0, $1) },
            ])
    }

    private static let preserveOption = OptionDeclaration.flag("--preserve-throttles", "Do not remove throttles.")
    private static let waitOption = OptionDeclaration.flag(
        "--wait", short: "-w", "Show the progress until the moves have ended, however long they take.")

    private static let generateDeclaration = CommandDeclaration(
        "generate", "Print a plan, and change nothing.",
        discussion: """
            The plan spreads each partition over the zones, and each topic's replicas and leaders over the brokers. \
            Replicas stay where they are if they can. Without --broker-list, only the replication factor changes.
            """,
        options: ReassignSource.options + AdminOutput.options, exclusive: ReassignSource.exclusive)

    private static let executeDeclaration = CommandDeclaration(
        "execute", "Begin the moves of a plan, or of the options that 'generate' takes.",
        discussion: """
            The cluster completes the moves by itself. --wait, 'verify' and 'cancel' remove the throttles when no move \
            is left. To change a throttle, execute the plan again with --additional. A throttle below the rate at \
            which a partition is written keeps its move from ending. Exits with 3 if only some of the moves began.
            """,
        options: [ReassignSource.fileOption] + ReassignSource.options + [
            OptionDeclaration(
                "--throttle", value: "BYTES_PER_SECOND", "What each broker may send and receive for the moves."),
            OptionDeclaration(
                "--replica-alter-log-dirs-throttle", value: "BYTES_PER_SECOND",
                "What each broker may copy between its log directories."),
            .flag("--additional", "Begin although other moves are running."),
            .flag("--disallow-replication-factor-change", "Refuse a plan that changes a replication factor."),
            Self.waitOption, Self.preserveOption,
        ] + AdminOutput.options,
        exclusive: ReassignSource.exclusive)

    private static let listDeclaration = CommandDeclaration(
        "list", "Show the running moves with their progress.", options: AdminOutput.options)

    private static let verifyDeclaration = CommandDeclaration(
        "verify", "Compare the cluster with a plan, and remove the throttles when no move is left.",
        discussion: """
            Without a plan, it looks at all moves and at the throttles of all topics. Exits with 3 while moves are \
            running, and with 1 if a partition differs from the plan and is not moving.
            """,
        options: [ReassignSource.fileOption, Self.waitOption, Self.preserveOption] + AdminOutput.options)

    private static let cancelDeclaration = CommandDeclaration(
        "cancel", "Cancel moves, and remove the throttles when no move is left.",
        discussion: "Partitions keep the replicas that they had before. Moves that have ended are not undone.",
        options: [
            ReassignSource.fileOption, AdminInput.topicOption("The topic, optionally with partitions."),
            .flag("--all", "All running moves."), Self.preserveOption,
        ] + AdminOutput.options,
        exclusive: [[ReassignSource.fileOption.name, "--topic", "--all"]])

    private static func generate(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let source = try ReassignSource(parsed)
        let (current, proposed, decommissioned) = try ClientSession.administer(parsed) { admin in
            let plans = try await source.generate(admin)
            return (plans.current, plans.proposed, try await admin.decommissionedBrokers(in: plans.proposed))
        }
        self.warn(ofDecommissioned: decommissioned, terminal)
        guard !parsed.has("--json") else {
            terminal.line(proposed.json.text)
            return 0
        }
        let lines = (proposed.json["partitions"]?.array ?? []).map { "  \($0.text)" }
        terminal.write("{\"version\":1,\"partitions\":[\n\(lines.joined(separator: ",\n"))\n]}\n")
        let cost = proposed.cost(from: current)
        terminal.complain(
            "The plan changes \(cost.partitions) of \(AdminOutput.counted(proposed.entries.count, "partition")) and "
                + "copies \(AdminOutput.counted(cost.copies, "replica")). 'apus reassign execute' runs it.")
        return 0
    }

    private static func execute(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (options, source) = (try self.options(parsed), try ReassignSource(parsed))
        let isThrottled = options.throttle != nil || options.directoryThrottle != nil
        let (plan, decommissioned, started) = try ClientSession.administer(parsed) { admin in
            let plan = try await source.plan(admin)
            let brokers = try await admin.decommissionedBrokers(in: plan)
            return (plan, brokers, try await admin.execute(plan, options))
        }
        self.warn(ofDecommissioned: decommissioned, terminal)
        let isJSON = parsed.has("--json")
        let count = started.begun.count
        if !isJSON { self.show(started, count: count, options, terminal) }
        var status = AdminOutput.finish(started.outcomes, terminal)
        if parsed.has("--wait"), isThrottled, terminal.isWatched {
            terminal.complain("If you stop waiting, the moves go on, and 'apus reassign verify' removes the throttle.")
        }
        var report: ReassignReport?
        // Changes that copy nothing end at once, and need no throttle.
        if parsed.has("--wait") || isThrottled {
            let failed = Set(started.outcomes.filter { $0.error != nil }.map(\.subject)).subtracting(started.begun)
            let begun = ReassignmentPlan(plan.entries.filter { !failed.contains($0.partition) })
            report = try ReassignReport.take(of: begun, throttled: plan, parsed, terminal)
        }
        if let report, parsed.has("--wait"), status == 0 { status = report.status }
        if isJSON {
            let values = started.outcomes.map {
                AdminOutput.json(
                    $0.subject,
                    ["started": .boolean(started.begun.contains($0.subject)), "error": AdminOutput.json($0.error)])
            }
            terminal.line(
                JSONValue.object([
                    "partitions": .array(values), "plan": plan.json, "rollback": started.rollback.json,
                    "progress": report?.json ?? .null,
                ]).text)
        } else if let report, parsed.has("--wait") || report.progress.count(.moving) == 0 {
            for line in report.conclusion { terminal.line(line) }
        } else if count > 0 {
            // Only a plan tells `verify` of the moves between log directories.
            let file = plan.entries.contains { !$0.directories.isEmpty } ? " -f PLAN" : ""
            terminal.line(
                "'apus reassign verify\(file) --wait' shows the progress\(isThrottled ? " and removes the throttle" : "")."
            )
        }
        return status
    }

    private static func warn(ofDecommissioned brokers: [NodeID], _ terminal: Terminal) {
        for broker in brokers {
            terminal.complain(
                "warning: broker \(broker) is decommissioned, so the balancer will move its replicas away. Leave it "
                    + "out of the plan, or run 'apus brokers recommission \(broker)'.")
        }
    }

    private static func options(_ parsed: ParsedCommand) throws -> ReassignmentOptions {
        var options = ReassignmentOptions()
        options.throttle = try parsed.integer("--throttle", least: 1).map(Int64.init)
        options.directoryThrottle = try parsed.integer("--replica-alter-log-dirs-throttle", least: 1).map(Int64.init)
        options.isAdditional = parsed.has("--additional")
        options.mayChangeReplicationFactor = !parsed.has("--disallow-replication-factor-change")
        return options
    }

    private static func show(
        _ started: StartedReassignment, count: Int, _ options: ReassignmentOptions, _ terminal: Terminal
    ) {
        guard count > 0 else {
            let isRefused = started.outcomes.contains { $0.error != nil }
            return terminal.line(isRefused ? "No move began." : "No partition has to move.")
        }
        terminal.line("To return to the previous replicas, execute this plan:")
        terminal.line(started.rollback.json.text)
        let limit = options.throttle.map { ", at \(AdminOutput.size($0))/s for each broker" } ?? ""
        terminal.line("Began to reassign \(AdminOutput.counted(count, "partition"))\(limit).")
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let report = ReassignReport(progress: try ClientSession.administer(parsed) { try await $0.progress(of: nil) })
        report.show(parsed, terminal)
        return 0
    }

    private static func verify(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let plan = try ReassignSource.plan(parsed)
        let report = try ReassignReport.take(of: plan, throttled: plan, parsed, terminal)
        report.show(parsed, terminal)
        return report.status
    }

    private static func cancel(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (plan, choices) = (try ReassignSource.plan(parsed), try AdminInput.choices(parsed))
        guard plan != nil || !choices.isEmpty || parsed.has("--all") else {
            throw parsed.misuse("specify --all, --topic or a plan with \(ReassignSource.fileOption.name)")
        }
        let outcomes = try ClientSession.administer(parsed) { admin in
            var partitions = plan?.entries.map(\.partition)
            if !choices.isEmpty { partitions = try await PartitionChoice.partitions(of: choices, admin) }
            return try await admin.cancelMoves(of: partitions.map(Set.init))
        }
        let cancelled = outcomes.count { $0.error == nil }
        if !parsed.has("--json") { terminal.line("Cancelled \(AdminOutput.counted(cancelled, "move")).") }
        let status = AdminOutput.finish(outcomes, terminal)
        var removed: RemovedThrottles?
        var lines: [String] = []
        if !parsed.has("--preserve-throttles") {
            removed = try ClientSession.administer(parsed) { try await $0.removeIdleThrottles(of: plan) }
            lines = removed == nil ? [ReassignReport.remainingThrottles] : ReassignReport.lines(removed)
        }
        let values = outcomes.map {
            AdminOutput.json($0.subject, ["cancelled": .boolean($0.error == nil), "error": AdminOutput.json($0.error)])
        }
        AdminOutput.show(
            .object(["partitions": .array(values), "removedThrottles": ReassignReport.json(removed)]),
            or: lines, parsed, terminal)
        return status
    }
}
