import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Controller
import Core
import Synchronization

/// `apus brokers`: lists brokers and takes them out of a cluster.
enum BrokersCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "brokers", "List, decommission and unregister brokers.",
                discussion: "To remove a broker, decommission it, stop it, and unregister it.",
                examples: ["apus brokers list", "apus brokers decommission 4 5", "apus brokers unregister 4"]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.decommissionDeclaration) { try self.decommission($0, $1) },
                Command(self.recommissionDeclaration) { try self.recommission($0, $1) },
                Command(self.unregisterDeclaration) { try self.unregister($0, $1) },
            ])
    }

    /// The API's progress, with the replicas and bytes that the brokers had at first.
    private static let drain = Output<DrainProgress>.object("Drain") { o in
        o.include(BrokerRoutes.drain) { $0 }
        o.field("replicas", .int) { $0.replicaCount }
        o.field("bytes", .int64) { $0.byteCount }
    }

    private static let operand = OperandDeclaration("ID", "The id of the broker.")

    private static let listDeclaration = CommandDeclaration(
        "list", "Show the brokers with their replicas, leaders and disks.",
        discussion: """
            State is 'active', 'down', 'decommissioning' (it still has replicas), 'decommissioned' (it is empty) or \
            'unregistered' (only partitions or apus.brokers.decommissioned name it).
            """,
        options: AdminOutput.options)

    private static let decommissionDeclaration = CommandDeclaration(
        "decommission", "Move all replicas off brokers, and keep them off.",
        discussion: """
            Leaders move first, then replicas, in every mode of the balancer and at its rate. The brokers may be down. \
            The command refuses if a partition would lose a replica or a zone, or if a disk would become too full. \
            The moves continue if the command is interrupted; run it again to see the progress.
            """,
        options: [
            .flag("--no-wait", "Do not wait until the brokers are empty."),
            .flag("--force", "Do not refuse. Partitions may lose a zone; replicas that have no place stay."),
        ] + AdminOutput.options,
        operands: [OperandDeclaration("ID", repeated: true, "The ids of the brokers. Name all that will leave.")])

    private static let recommissionDeclaration = CommandDeclaration(
        "recommission", "Undo the decommission of a broker.",
        discussion: "Running moves are finished. If the balancer is on, it fills the broker again.",
        options: AdminOutput.options, operands: [BrokersCommand.operand])

    private static let unregisterDeclaration = CommandDeclaration(
        "unregister", "Remove a stopped, empty broker from the cluster.",
        discussion: "The command refuses while the broker runs or has replicas, also of internal topics.",
        options: AdminOutput.options, operands: [BrokersCommand.operand])

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let sample = try ClientSession.administer(parsed) {
            try await ScalingSample.take($0, includesLeaderZones: false)
        }
        if sample.hasHiddenTopics { terminal.complain("topics that this user may not describe are not counted") }
        if parsed.has("--json") {
            terminal.write(JSONValue.array(sample.brokers.map(\.json)).indentedText + "\n")
            return 0
        }
        var table = TextTable([
            .init("Broker", .right), .init("State"), .init("Zone"), .init("Address"), .init("Replicas", .right),
            .init("Leaders", .right), .init("Size", .right), .init("Disk", .right),
        ])
        for broker in sample.brokers {
            table.add([
                "\(broker.id)", broker.state.rawValue + (broker.isFenced && broker.state != .down ? " (down)" : ""),
                broker.zone ?? "-", broker.address ?? "-", "\(broker.holding.replicas)", "\(broker.holding.leaders)",
                GroupReport.size(broker.holding.bytes), broker.disk.map { $0.percent.text(places: 0) + "%" } ?? "-",
            ])
        }
        terminal.write(table.text)
        return 0
    }

    private static func decommission(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let brokers = Set(try parsed.operands.map(self.operand))
        let (waits, force) = (!parsed.has("--no-wait"), parsed.has("--force"))
        let bar = DrainBar(terminal, isQuiet: parsed.has("--json"))
        let (progress, voters) = try ClientSession.administer(parsed) { admin in
            let retirement = BrokerRetirement(admin)
            let voters = try await retirement.voters(among: brokers)
            let started = try await retirement.decommission(brokers, force: force)
            guard waits else { return (started, voters) }
            defer { terminal.progress("") }
            return (try await retirement.waitUntilEmpty(started, show: bar.show), voters)
        }
        let names = (brokers.count == 1 ? "Broker " : "Brokers ") + self.text(brokers)
        let amount = "\(progress.replicaCount) replica(s) with \(GroupReport.size(progress.byteCount))"
        if parsed.has("--json") {
            terminal.line(APIView(progress, as: self.drain).json.text)
        } else if progress.isDone {
            terminal.line("\(names): empty, \(amount) moved. Stop each, then run 'apus brokers unregister ID'.")
        } else {
            let time = progress.timeLeft.map { ", in about \(BalancerCommand.text($0))" } ?? ""
            terminal.line("\(names): decommissioned, \(amount) will move\(time).")
            for problem in progress.problems { terminal.complain(problem) }
        }
        for voter in voters {
            terminal.complain(
                "node \(voter) is also a voter: before you stop it, remove it from the quorum with 'apus quorum remove', "
                    + "or keep it running with process.roles=controller")
        }
        return 0
    }

    private static func recommission(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let broker = try self.operand(parsed.operands.first ?? "")
        let was = try ClientSession.administer(parsed) { try await BrokerRetirement($0).recommission(broker) }
        let json = JSONValue.object(["broker": .integer(Int64(broker.rawValue)), "wasDecommissioned": .boolean(was)])
        terminal.line(
            parsed.has("--json") ? json.text : "Broker \(broker) was \(was ? "recommissioned" : "not decommissioned").")
        return 0
    }

    private static func unregister(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let broker = try self.operand(parsed.operands.first ?? "")
        try ClientSession.administer(parsed) { try await BrokerRetirement($0).unregister(broker) }
        let json = JSONValue.object(["broker": .integer(Int64(broker.rawValue)), "unregistered": .boolean(true)])
        terminal.line(parsed.has("--json") ? json.text : "Broker \(broker) was unregistered.")
        return 0
    }

    /// Nil if the text is not a broker id.
    static func broker(_ text: some StringProtocol) -> NodeID? { Int32(text).flatMap { $0 >= 0 ? NodeID($0) : nil } }

    private static func operand(_ text: String) throws -> NodeID {
        guard let broker = self.broker(text) else {
            throw CommandFailure("'\(text)' is not a broker id; 'apus brokers list' shows the ids")
        }
        return broker
    }

    static func text(_ brokers: some Sequence<NodeID>) -> String {
        brokers.sorted().map(\.description).joined(separator: ", ")
    }
}

/// Shows the progress of a decommission on standard error: as one changing line on a terminal, and otherwise as a line
/// for each tenth.
private final class DrainBar: Sendable {
    private let terminal: Terminal
    private let isQuiet: Bool
    private let shown = Mutex<(tenths: Int, problems: [String])>((-1, []))

    private static let width = 20

    /// - Parameter isQuiet: whether a file or pipe gets only the problems.
    init(_ terminal: Terminal, isQuiet: Bool) {
        self.terminal = terminal
        self.isQuiet = isQuiet
    }

    func show(_ progress: DrainProgress) {
        let (filled, tenths) = (Int(progress.share * Double(Self.width)), Int(progress.share * 10))
        let line =
            "[\(String(repeating: "#", count: filled))\(String(repeating: "-", count: Self.width - filled))] "
            + "\(Int(progress.share * 100))%  \(progress.replicasLeft) replica(s), "
            + "\(GroupReport.size(progress.bytesLeft)), \(progress.timeLeft.map(BalancerCommand.text) ?? "unknown time") left"
        let before = self.shown.withLock { shown in
            defer { shown = (max(shown.tenths, tenths), progress.problems) }
            return shown
        }
        for problem in progress.problems where !before.problems.contains(problem) {
            self.terminal.progress("")
            self.terminal.complain(problem)
        }
        self.terminal.progress(line)
        if !self.terminal.isWatched, !self.isQuiet, tenths > before.tenths { self.terminal.complain(line) }
    }
}
