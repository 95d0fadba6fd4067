import Administration
import AdministrationAPI
import Client
import Configuration
import Controller
import Core

/// `apus balancer`: shows and configures the balancer.
enum BalancerCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "balancer", "Show and configure the moving of replicas between brokers.",
                discussion: """
                    The balancer runs in the brokers. It is off by default. In mode 'membership' it fills new brokers \
                    and rebuilds the replicas of dead ones. In mode 'continuous' it also corrects any imbalance.
                    """,
                examples: ["apus balancer plan", "apus balancer set --mode membership --rate 100MB"]),
            subcommands: [
                Command(self.planDeclaration) { try self.plan($0, $1) },
                Command(self.statusDeclaration) { try self.status($0, $1) },
                Command(self.setDeclaration) { try self.set($0, $1) },
            ])
    }

    /// The maximum number of rows in a table. JSON has all.
    private static let rowsMax = 100

    private static let planDeclaration = CommandDeclaration(
        "plan", "Show the moves that would even out the cluster, without making them.",
        discussion: "Running reassignments count as done. The plan is the same in every mode.",
        options: [
            OptionDeclaration("--decommission", value: "ID,...", "Plan as if these brokers were decommissioned.")
        ] + AdminOutput.options)

    private static let statusDeclaration = CommandDeclaration(
        "status", "Show the mode, the running and waiting moves, and the time left.",
        options: [
            OptionDeclaration(
                "--sample", value: "SECONDS", "How long to watch running moves for stalled ones; default: 2.")
        ] + AdminOutput.options)

    /// The options of `set` that take a number, with their configs.
    private static let numbers: [(option: OptionDeclaration, config: String)] = [
        ("--rate", "BYTES_PER_SECOND", "bytes.per.second", "How fast each broker copies added replicas"),
        ("--disk-max", "PERCENT", "disk.percent.max", "How full disks may become"),
        ("--interval", "MS", "interval.ms", "How often the balancer plans"),
        ("--stable-after", "MS", "stable.ms", "How long it waits after a broker has joined, left or restarted"),
        ("--dead-after", "MS", "dead.ms", "How long a broker is down before its replicas are rebuilt"),
        ("--rest", "MS", "rest.ms", "How long a moved replica stays"),
        ("--stalled-after", "MS", "stalled.ms", "How long a move gains nothing before it is reported"),
    ].map { (name: String, value: String, key: String, help: String) in
        (OptionDeclaration(name, value: value, "\(help): apus.balancer.\(key)."), "apus.balancer.\(key)")
    }

    private static let setDeclaration = CommandDeclaration(
        "set", "Change the mode, the rate or the waiting times, for the whole cluster.",
        options: [
            OptionDeclaration(
                "--mode", value: "MODE", completion: .choices(BalancerConfiguration.Mode.allCases.map(\.rawValue)),
                "When replicas move by themselves: apus.balancer.mode.")
        ] + BalancerCommand.numbers.map(\.option) + AdminOutput.options,
        examples: ["apus balancer set --mode continuous --dead-after 1h"])

    private static func plan(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let words = parsed.value("--decommission")?.split(separator: ",", omittingEmptySubsequences: false) ?? []
        let brokers = words.compactMap(BrokersCommand.broker)
        guard brokers.count == words.count else { throw parsed.invalid("--decommission", "broker ids, such as 4,5") }
        let sample = try ClientSession.administer(parsed) { try await ScalingSample.take($0) }
        try sample.checkKnows(Set(brokers))
        let plan = sample.plan(decommissioning: Set(brokers))
        if parsed.has("--json") {
            terminal.write(APIView((plan, sample.duration(of: plan)), as: BalancerRoutes.plan).json.indentedText + "\n")
            return 0
        }
        var table = TextTable([
            .init("Partition"), .init("From", .right), .init("To", .right), .init("Size", .right), .init("Reason"),
        ])
        for move in plan.moves.prefix(self.rowsMax) {
            table.add([
                "\(move.partition)", "\(move.from)", "\(move.to)", GroupReport.size(move.bytes), move.reason.name,
            ])
        }
        if !plan.moves.isEmpty { terminal.write(table.text) }
        if plan.moves.count > self.rowsMax {
            terminal.line("and \(plan.moves.count - self.rowsMax) more; --json shows all")
        }
        if plan.isEmpty {
            terminal.line(
                plan.obstacles.isEmpty ? "Nothing to move: the cluster is balanced." : "Nothing can move now.")
        } else {
            terminal.line(
                "\(plan.moves.count) move(s) copy \(GroupReport.size(plan.bytes)) in about "
                    + "\(self.text(sample.duration(of: plan))); "
                    + "\(plan.leaderChanges.count + plan.elections.count) more leader change(s) copy nothing.")
        }
        for obstacle in plan.obstacles { terminal.line("Note: \(obstacle).") }
        if !plan.isEmpty, brokers.isEmpty, sample.configuration.mode == .off {
            terminal.line(
                "The balancer is off. 'apus balancer set --mode membership' fills brokers that join; "
                    + "'--mode continuous' makes all these changes, and keeps correcting any imbalance.")
        }
        return 0
    }

    private static func status(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let period = Interval.seconds(Int64(try parsed.integer("--sample", most: 3600) ?? 2))
        let status = try ClientSession.administer(parsed) { try await BalancerStatus.take($0, period: period) }
        if parsed.has("--json") {
            terminal.write(APIView(status, as: BalancerRoutes.status).json.indentedText + "\n")
            return 0
        }
        let sample = status.sample
        guard let broker = sample.balancer else {
            throw CommandFailure("the broker with the lowest id has no balancer")
        }
        terminal.line(
            "Mode \(sample.configuration.mode.rawValue), on broker \(broker). Each broker copies up to "
                + "\(GroupReport.size(sample.configuration.bytesPerSecond))/s.")
        if !sample.decommissioned.isEmpty {
            terminal.line("Decommissioned brokers: \(BrokersCommand.text(sample.decommissioned)).")
        }
        if sample.configuration.mode == .off {
            terminal.line("Only decommissioned brokers are emptied. 'apus balancer plan' shows what else could move.")
        } else if !sample.pending.isEmpty {
            terminal.line(
                "Brokers that joined or left: \(BrokersCommand.text(sample.pending)). Evening out starts "
                    + "\(self.text(sample.configuration.stableAfter)) after the last change of a broker.")
        }
        var table = TextTable([
            .init("Partition"), .init("From"), .init("To"), .init("Copied", .right), .init("Size", .right),
            .init("State"),
        ])
        for move in status.running.prefix(self.rowsMax) {
            table.add([
                "\(move.partition)", BrokersCommand.text(move.removing), BrokersCommand.text(move.adding),
                GroupReport.size(move.bytes - move.missingBytes), GroupReport.size(move.bytes),
                move.stall.map { "stalled: \($0)" } ?? "copying",
            ])
        }
        if !status.running.isEmpty { terminal.write(table.text) }
        let time =
            status.isHeldUp ? " left, which an obstacle holds up" : " and about \(self.text(status.timeLeft)) left"
        terminal.line(
            status.isIdle
                ? "No replica is moving."
                : "\(status.running.count) move(s) running, \(status.waiting.moves.count) waiting: "
                    + "\(GroupReport.size(status.remainingBytes))\(time).")
        for obstacle in status.obstacles { terminal.line("Note: \(obstacle).") }
        return 0
    }

    private static func set(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        var values = parsed.value("--mode").map { [(name: "apus.balancer.mode", value: $0)] } ?? []
        for (option, config) in self.numbers {
            if let number = try parsed.integer(option.name) { values.append((config, "\(number)")) }
        }
        guard !values.isEmpty else {
            throw CommandFailure("nothing to set; 'apus balancer set --help' lists the options")
        }
        let changes = values.map { SettingChange(.set, $0.name, $0.value) }
        try ClientSession.administer(parsed) { try await $0.alter(.allBrokers, changes) }
        let json = JSONValue.object(values.map { JSONValue.Member(name: $0.name, value: .string($0.value)) })
        AdminOutput.show(json, or: values.map { "\($0.name)=\($0.value)" }, parsed, terminal)
        return 0
    }

    /// A time, rounded up to seconds.
    static func text(_ interval: Interval) -> String { GroupReport.duration(interval.milliseconds + 999) }
}
