import ApusCore
import CommandLineArguments
import FoundationEssentials
import Glibc
import KafkaClient
import LocalCluster

/// `apus cluster`: runs a local cluster.
enum ClusterCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "cluster", "Run a cluster of several nodes on this machine.",
                discussion: """
                    Each node is a process in its own zone. Its configuration, logs and data are in the cluster's \
                    directory and are kept when the cluster is stopped.
                    """,
                examples: ["apus cluster up --nodes 3", "apus cluster kill 1", "apus cluster restart 1"]),
            subcommands: [
                Command(self.upDeclaration) { try self.up($0, $1) },
                Command(self.downDeclaration) { try self.down($0, $1) },
                Command(self.statusDeclaration) { try ClusterStatus.show(self.open($0), $0, $1) },
                Command(self.killDeclaration) { try self.kill($0, $1) },
                Command(self.restartDeclaration) { try self.restart($0, $1) },
            ])
    }

    static let directory = ".local/cluster"

    static let programOption = OptionDeclaration(
        "--program", value: "FILE", completion: .files,
        "The program of the nodes; default: this one. It must support 'storage format' and 'server'.")

    private static let directoryOption = OptionDeclaration(
        "--dir", short: "-d", value: "DIR", completion: .directories,
        "The directory of the cluster; default: \(ClusterCommand.directory).")

    private static let node = OperandDeclaration("NODE", "The node's number, from 0.")

    private static let upDeclaration = CommandDeclaration(
        "up", "Start the cluster. Create it if it does not exist.",
        options: [
            OptionDeclaration(
                "--nodes", short: "-n", value: "COUNT", "The number of nodes of a new cluster; default: 3."),
            OptionDeclaration(
                "--port", value: "PORT",
                "The first port of a new cluster; default: 19092. Node i uses PORT + i, PORT + 100 + i "
                    + "and PORT + 200 + i."),
            OptionDeclaration(
                "--config", short: "-c", value: "NAME=VALUE", repeated: true, "A broker config of a new cluster."),
            ClusterCommand.directoryOption, ClusterCommand.programOption,
        ])

    private static let downDeclaration = CommandDeclaration(
        "down", "Shut down all nodes. Their data is kept.", options: [ClusterCommand.directoryOption])

    private static let statusDeclaration = CommandDeclaration(
        "status", "Show the nodes, their resource usage and the leaders of their zones.",
        discussion: """
            'At risk' is the number of partitions that would reject acks=all after the loss of the node's zone. The \
            columns of the zones are empty if no broker responds.
            """,
        options: [ClusterCommand.directoryOption, ClientSession.jsonOption])

    private static let killDeclaration = CommandDeclaration(
        "kill", "Kill a node with kill -9.", options: [ClusterCommand.directoryOption],
        operands: [ClusterCommand.node])

    private static let restartDeclaration = CommandDeclaration(
        "restart", "Restart a node.",
        options: [ClusterCommand.directoryOption, ClusterCommand.programOption], operands: [ClusterCommand.node])

    /// The program of the nodes: this one, unless --program is given.
    static func program(_ parsed: ParsedCommand) throws -> String {
        if let program = parsed.value("--program") { return program }
        return try self.thisProgram()
    }

    private static func thisProgram() throws -> String {
        do {
            return try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        } catch {
            throw CommandFailure("cannot determine the path of this program: \(error)")
        }
    }

    /// This program as a word for a shell: `apus` if it is in the search path, otherwise its path.
    static func programWord() throws -> String {
        let path = try self.thisProgram()
        let folders = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
        let name = path.split(separator: "/").last.map(String.init) ?? path
        return folders.contains { "\($0)/\(name)" == path } ? name : SecureDemoCommand.quoted(path)
    }

    /// An absolute path, which does not depend on the working directory of the nodes.
    static func absolute(_ path: String) -> String {
        path.hasPrefix("/") ? path : "\(FileManager.default.currentDirectoryPath)/\(path)"
    }

    private static func folder(_ parsed: ParsedCommand) -> String {
        self.absolute(parsed.value("--dir") ?? self.directory)
    }

    private static func open(_ parsed: ParsedCommand) throws -> LocalCluster {
        try LocalCluster(opening: self.folder(parsed), program: self.program(parsed))
    }

    private static func up(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let folder = self.folder(parsed)
        let cluster: LocalCluster
        if FileManager.default.fileExists(atPath: "\(folder)/cluster.json") {
            cluster = try self.open(parsed)
        } else {
            let nodes = try parsed.integer("--nodes", least: 1) ?? 3
            let port = try parsed.integer("--port", least: 1024) ?? 19092
            guard nodes <= 99 else { throw parsed.invalid("--nodes", "1 to 99") }
            guard port <= 65_000 else { throw parsed.invalid("--port", "1024 to 65000") }
            let layout = ClusterLayout(
                nodeCount: nodes, firstPort: port, clusterID: RandomUUID.next(),
                extraProperties: parsed.values("--config"))
            cluster = try LocalCluster(creating: layout, in: folder, program: self.program(parsed))
        }
        for node in cluster.nodes { try cluster.start(node) }
        try ClusterReadiness.wait(for: cluster, started: cluster.nodes)
        terminal.line(
            "\(cluster.layout.nodeCount) nodes are running; bootstrap servers: \(cluster.layout.bootstrapServers)")
        return 0
    }

    private static func down(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let cluster = try self.open(parsed)
        cluster.stop(cluster.nodes)
        terminal.line("all nodes were stopped")
        return 0
    }

    private static func kill(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (cluster, node) = (try self.open(parsed), try self.node(parsed))
        try cluster.kill(node)
        terminal.line("node \(node) was killed")
        return 0
    }

    private static func restart(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (cluster, node) = (try self.open(parsed), try self.node(parsed))
        if cluster.process(of: node) != nil { cluster.stop([node]) }
        try cluster.start(node)
        try ClusterReadiness.wait(for: cluster, started: [node])
        terminal.line("node \(node) is running")
        return 0
    }

    private static func node(_ parsed: ParsedCommand) throws -> Int {
        guard let text = parsed.operands.first, let node = Int(text) else {
            throw CommandFailure("'\(parsed.operands.first ?? "")' is not a node number")
        }
        return node
    }
}

/// Waits until a local cluster can be used. Brokers accept connections before they are registered.
enum ClusterReadiness {
    private static let pause = Duration.milliseconds(20)

    /// Waits until all running nodes accept connections and are active brokers.
    ///
    /// - Parameter started: the nodes that were just started. It is an error if one of them exits.
    static func wait(for cluster: LocalCluster, started: some Collection<Int>, seconds: Int = 30) throws {
        let nodes = cluster.nodes.filter { started.contains($0) || cluster.process(of: $0) != nil }
        for node in nodes { try cluster.waitUntilListening(node, seconds: Double(seconds)) }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let servers = try BootstrapServer.list(cluster.layout.bootstrapServers)
        let client = ClusterClient(ClientConfiguration(bootstrapServers: servers), runtime: runtime)
        defer { client.close() }
        try OneShot.run {
            let admin = Admin(client, timeout: .seconds(Int64(seconds)))
            let deadline = ContinuousClock.now + .seconds(seconds)
            while try await admin.describeCluster().brokers.count < nodes.count {
                if let node = nodes.first(where: { cluster.process(of: $0) == nil }) { throw cluster.exited(node) }
                guard ContinuousClock.now < deadline else {
                    throw CommandFailure("not all nodes have joined the cluster within \(seconds) s")
                }
                try await Task.sleep(for: Self.pause)
            }
        }
    }
}
