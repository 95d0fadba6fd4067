import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core

/// `apus zones`: shows, drains and restores zones.
enum ZonesCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "zones", "List, drain and restore zones.",
                discussion: """
                    A zone consists of the brokers with the same broker.rack. A drained zone keeps its replicas but \
                    leads no partitions, so that it can be shut down for maintenance without affecting clients.
                    """,
                examples: ["apus zones list", "apus zones drain zone-a", "apus zones restore zone-a"]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.drainDeclaration) { try ZoneDrain.drain($0, $1) },
                Command(self.restoreDeclaration) { try ZoneDrain.restore($0, $1) },
            ])
    }

    private static let zone = OperandDeclaration("ZONE", "The name of the zone, as in 'apus zones list'.")

    private static let listDeclaration = CommandDeclaration(
        "list", "Show the zones with their brokers and leaders.",
        discussion: """
            State is 'leads', 'drained' (leads no partitions) or 'draining' (leaders are moving). 'At risk' \
            is the number of partitions that would reject acks=all after the loss of the zone.
            """,
        options: AdminOutput.options)

    private static let drainDeclaration = CommandDeclaration(
        "drain", "Move all leaders out of a zone, and keep them out.",
        discussion: """
            Leaders move to in-sync replicas in other zones, without errors for clients. The zone remains drained, \
            also after restarts, until it is restored. If a partition has no in-sync replica in another zone, its \
            leader moves as soon as there is one. The command lists these partitions and exits with 1.
            """,
        options: [
            .flag("--no-wait", "Do not wait until the leaders have moved.")
        ] + AdminOutput.options,
        operands: [ZonesCommand.zone])

    private static let restoreDeclaration = CommandDeclaration(
        "restore", "Restore a drained zone.",
        discussion: """
            Leaders return to their preferred replicas immediately or, if auto.leader.rebalance.enable is false, at \
            the next preferred election.
            """,
        options: AdminOutput.options,
        operands: [ZonesCommand.zone])

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let survey = try ClientSession.administer(parsed) { try await ZoneSurvey.take($0) }
        APIView(survey.zones, as: BrokerRoutes.zone.list).print(or: survey.text, parsed, terminal)
        return 0
    }
}

extension ZoneSurvey {
    /// The zones as a table.
    package var text: String {
        var table = TextTable([
            .init("Zone"), .init("State"), .init("Brokers"), .init("Leaders", .right), .init("Replicas", .right),
            .init("At risk", .right),
        ])
        for zone in self.zones {
            let brokers = zone.brokers.map { zone.fenced.contains($0) ? "\($0) (down)" : "\($0)" }
            table.add([
                zone.name ?? "(none)", zone.state, brokers.joined(separator: ", "), "\(zone.leaders)",
                "\(zone.replicas)", "\(zone.endangered)",
            ])
        }
        return table.text
    }
}
