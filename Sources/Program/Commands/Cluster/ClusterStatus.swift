import API
import Administration
import AdministrationAPI
import Chaos
import Client
import Configuration
import Core
import System

/// `apus cluster status`: the state of any cluster over the network, or the processes and zones of a local one.
enum ClusterStatus {
    /// How long to wait for a broker, unless --timeout is given.
    private static let patience = Interval.seconds(3)

    /// Asks the brokers of `--bootstrap-server`.
    static func showRemote(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let patience = try parsed.interval("--timeout") ?? self.patience
        let overview: ClusterOverview
        do {
            overview = try self.ask(ClientSession(parsed), patience) { try await $0.overview().overview }
        } catch let error as ClientError where error.code == .timedOut || error.code == .disconnected {
            if parsed.has("--json") {
                let json = JSONValue.object(["condition": .string("down"), "error": AdminOutput.json(error)])
                terminal.write(json.indentedText + "\n")
            }
            throw CommandFailure("the cluster is down or cannot be reached: \(error)")
        }
        terminal.write(parsed.has("--json") ? JSONValue.object(overview.members()).indentedText + "\n" : overview.text)
        if let problem = overview.problem { terminal.complain(problem) }
        return overview.status
    }

    static func show(_ cluster: LocalCluster, _ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let patience = try parsed.interval("--timeout") ?? self.patience
        var survey: ZoneSurvey?
        var verdict: (status: Int32, problem: String?) = (1, "the cluster is down; 'apus cluster up' starts it")
        if cluster.nodes.contains(where: { cluster.process(of: $0) != nil }) {
            let session = try ClientSession(parsed, bootstrapServers: cluster.layout.bootstrapServers)
            do {
                let (zones, overview) = try self.ask(session, patience) {
                    (try await ZoneSurvey.take($0), try await $0.overview().overview)
                }
                (survey, verdict) = (zones, (overview.status, overview.problem))
            } catch {
                // The processes are shown anyway.
                verdict.problem = "the cluster is down or cannot be reached: \(error)"
            }
        }
        self.list(cluster, survey, parsed, terminal)
        if let problem = verdict.problem { terminal.complain(problem) }
        return verdict.status
    }

    private static func list(
        _ cluster: LocalCluster, _ survey: ZoneSurvey?, _ parsed: ParsedCommand, _ terminal: Terminal
    ) {
        var table = TextTable([
            .init("Node", .right), .init("State"), .init("Pid", .right), .init("Memory MB", .right),
            .init("CPU s", .right), .init("Address"), .init("Zone"), .init("Zone leads", .right),
            .init("At risk", .right),
        ])
        var rows: [JSONValue] = []
        for node in cluster.nodes {
            let process = cluster.process(of: node)
            let usage = process?.usage
            let address = "\(ClusterLayout.host):\(cluster.layout.clientPort(of: node))"
            let zone = survey?.zones.first { $0.brokers.contains(NodeID(Int32(node))) }
            table.add([
                "\(node)", process == nil ? "down" : "up", process.map { "\($0.pid)" } ?? "",
                usage.map { "\($0.residentBytes / 1_000_000)" } ?? "",
                usage.map { $0.cpuSeconds.text(places: 1) } ?? "", address,
                zone.map { ($0.name ?? "(none)") + ($0.isDrained ? " (\($0.state))" : "") } ?? "",
                zone.map { "\($0.leaders)" } ?? "", zone.map { "\($0.endangered)" } ?? "",
            ])
            rows.append(
                .object([
                    "node": .integer(Int64(node)), "up": .boolean(process != nil),
                    "pid": process.map { .integer(Int64($0.pid)) } ?? .null,
                    "residentBytes": usage.map { .integer(Int64($0.residentBytes)) } ?? .null,
                    "cpuSeconds": usage.map { .double($0.cpuSeconds) } ?? .null, "address": .string(address),
                    "zone": APIView(zone, as: BrokerRoutes.zone.orNull).json,
                ]))
        }
        terminal.write(parsed.has("--json") ? JSONValue.array(rows).indentedText + "\n" : table.text)
    }

    /// Runs `body` with an `Admin`, and ends the session.
    private static func ask<Value: Sendable>(
        _ session: ClientSession, _ patience: Interval, _ body: @escaping @Sendable (Admin) async throws -> Value
    ) throws -> Value {
        defer { session.close() }
        let admin = session.impatientAdmin(patience)
        defer { admin.cluster.close() }
        return try OneShot.run { try await body(admin) }
    }
}
