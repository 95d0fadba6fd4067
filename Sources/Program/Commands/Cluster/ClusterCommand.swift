import Administration
import Chaos
import Client
import Configuration
import Core
import FoundationEssentials
import Glibc
import System

/// `apus cluster`: runs a local cluster, and shows the state of any cluster.
enum ClusterCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "cluster", "Run a cluster on this machine, or show the state of any cluster.",
                discussion: """
                    Each node of a local cluster is a process. Its configuration, logs and data are in the cluster's \
                    directory and are kept when the cluster is stopped. You can copy or move the directory of a stopped \
                    cluster.
                    """,
                examples: [
                    "apus cluster up --nodes 3", "apus cluster kill 1", "apus cluster restart 1",
                    "apus cluster status -b broker1:9092",
                ]),
            subcommands: [
                Command(self.upDeclaration) { try self.up($0, $1) },
                Command(self.downDeclaration) { try self.down($0, $1) },
                Command(self.statusDeclaration) { try self.status($0, $1) },
                Command(self.killDeclaration) { try self.kill($0, $1) },
                Command(self.restartDeclaration) { try self.restart($0, $1) },
            ])
    }

    static let directory = ".local/cluster"

    static let programOption = OptionDeclaration(
        "--program", value: "FILE", completion: .files,
        "The program of the nodes; default: this one. It must support 'storage format' and 'server'.")

    static let directoryOption = OptionDeclaration(
        "--dir", short: "-d", value: "DIR", completion: .directories,
        "The directory of the cluster; default: \(ClusterCommand.directory).")

    private static let node = OperandDeclaration("NODE", "The node's number, from 0.")

    private static let upDeclaration = CommandDeclaration(
        "up", "Start the cluster. Create it if it does not exist, or add nodes.",
        discussion: """
            The nodes of a new cluster are brokers and controllers, each in its own zone. Nodes that are added later \
            are brokers, which join these zones in turn and have the configs of node 0. They are empty until \
            partitions are created or reassigned. A lower --nodes removes no node.
            """,
        options: [
            OptionDeclaration("--nodes", short: "-n", value: "COUNT", "The number of nodes; default: 3 if new."),
            OptionDeclaration(
                "--port", value: "PORT",
                "The first port of a new cluster; default: 19092. Node i uses PORT + i, PORT + 100 + i, "
                    + "PORT + 200 + i, and PORT + 250 + i for health and metrics. The first three serve the console "
                    + "on PORT + 99, 199 and 299."),
            OptionDeclaration(
                "--config", short: "-c", value: "NAME=VALUE", repeated: true, "A broker config of the new nodes."),
            ClusterCommand.directoryOption, ClusterCommand.programOption, ClientSession.jsonOption,
        ])

    private static let downDeclaration = CommandDeclaration(
        "down", "Shut down all nodes. Their data is kept.",
        options: [ClusterCommand.directoryOption, ClientSession.jsonOption])

    private static let statusDeclaration = CommandDeclaration(
        "status", "Show the nodes of a cluster, and fail if it is down.",
        discussion: """
            With --bootstrap-server, --context or their variables, or if there is no local cluster, it asks the \
            brokers. For a local cluster it shows the processes. \
            'At risk' is the number of partitions that would reject acks=all \
            after the loss of the node's zone. The columns of the zones are empty if no broker responds.

            Exits with 1 if no broker responds, no controller is active or no partition has a leader, and with 3 if \
            some partitions have no leader.
            """,
        options: [
            ClusterCommand.directoryOption, ClientSession.jsonOption,
            OptionDeclaration("--timeout", value: "SECONDS", "How long to wait for an answer; default: 3."),
        ] + ClientSession.options,
        exclusive: [["--dir", "--bootstrap-server"], ["--dir", "--context"]])

    private static let killDeclaration = CommandDeclaration(
        "kill", "Kill a node with kill -9.", options: [ClusterCommand.directoryOption, ClientSession.jsonOption],
        operands: [ClusterCommand.node])

    private static let restartDeclaration = CommandDeclaration(
        "restart", "Restart a node.",
        options: [ClusterCommand.directoryOption, ClusterCommand.programOption, ClientSession.jsonOption],
        operands: [ClusterCommand.node])

    /// The program of the nodes: this one, unless --program is given.
    static func program(_ parsed: ParsedCommand) throws -> String {
        if let program = parsed.value("--program") { return program }
        return try Installation().program
    }

    /// This program as a word for a shell: `apus` if it is in the search path, otherwise its path.
    static func programWord() throws -> String {
        let path = try Installation().program
        let folders = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
        let name = path.split(separator: "/").last.map(String.init) ?? path
        return folders.contains { "\($0)/\(name)" == path } ? name : ShellWord.quoted(path)
    }

    /// An absolute path, which does not depend on the working directory of the nodes.
    static func absolute(_ path: String) -> String {
        path.hasPrefix("/") ? path : "\(FileManager.default.currentDirectoryPath)/\(path)"
    }

    private static func folder(_ parsed: ParsedCommand) -> String {
        self.absolute(parsed.value("--dir") ?? self.directory)
    }

    static func open(_ parsed: ParsedCommand) throws -> LocalCluster {
        try LocalCluster(opening: self.folder(parsed), program: self.program(parsed))
    }

    static func exists(_ parsed: ParsedCommand) -> Bool {
        FileManager.default.fileExists(atPath: "\(self.folder(parsed))/cluster.json")
    }

    private static func status(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let isRemote =
            parsed.isGiven("--bootstrap-server") || parsed.isGiven("--context") || !ClusterConnection.variables.isEmpty
        guard parsed.isGiven("--dir") || (self.exists(parsed) && !isRemote) else {
            return try ClusterStatus.showRemote(parsed, terminal)
        }
        return try ClusterStatus.show(self.open(parsed), parsed, terminal)
    }

    /// The values of `--config` as `NAME=VALUE`, without units.
    static func configs(_ parsed: ParsedCommand) throws -> [String] {
        try TopicsCommand.settings(parsed).map { "\($0.name)=\($0.value)" }
    }

    /// A relative store would depend on the directory in which a later command starts a node.
    private static func withAbsoluteStore(_ config: String) -> String {
        let prefix = "apus.cloud.store="
        let store = String(config.dropFirst(prefix.count))
        guard config.hasPrefix(prefix), !store.isEmpty, !store.contains(":"), !store.hasPrefix("$") else {
            return config
        }
        return prefix + FileText.escaped(self.absolute(store))
    }

    /// Waits for other commands that create or start the cluster in `folder`, and keeps them out until this one ends.
    static func lock(_ folder: String, _ terminal: Terminal) throws {
        try LocalCluster.lock(folder: folder) { terminal.complain("waiting for another command that uses \(folder)") }
    }

    /// Tells the user if the configs of a copied or moved cluster had to change.
    static func followMove(of cluster: LocalCluster, _ terminal: Terminal) throws {
        guard let (former, outside) = try cluster.followMove() else { return }
        terminal.complain("this cluster was copied or moved from \(former); its nodes now use \(cluster.folder)")
        for path in outside {
            terminal.complain(
                "warning: \(path) is not in that directory; if this is a copy, stop it now and give it data of its own")
        }
    }

    private static func up(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let nodes = try parsed.integer("--nodes", least: 1, most: 99)
        let port = try parsed.integer("--port", least: 1024, most: 65_000)
        let configs = try self.configs(parsed).map(self.withAbsoluteStore)
        try self.lock(self.folder(parsed), terminal)
        var cluster: LocalCluster
        var added: [Int] = []
        if self.exists(parsed) {
            cluster = try self.open(parsed)
            try self.followMove(of: cluster, terminal)
            let count = cluster.layout.nodeCount
            for warning in self.warnings(cluster, nodes: nodes ?? count, port: port, hasConfigs: !configs.isEmpty) {
                terminal.complain("warning: \(warning)")
            }
            if let nodes, nodes > count {
                try cluster.grow(to: nodes, extraProperties: configs)
                added = Array(count..<nodes)
                let controllers = cluster.layout.controllerCount
                if controllers < 3 {
                    terminal.complain(
                        "warning: the cluster still has \(AdminOutput.counted(controllers, "controller")), so it does not "
                            + "survive the loss of node 0; for one that does, run 'apus cluster up --nodes 3' with a new --dir"
                    )
                }
            }
        } else {
            var layout = ClusterLayout(
                nodeCount: nodes ?? 3, firstPort: port ?? 19092, clusterID: RandomUUID.next(), extraProperties: configs)
            if self.canServeConsole(parsed, configs: configs) { layout.turnOnServices() }
            cluster = try LocalCluster(creating: layout, in: self.folder(parsed), program: self.program(parsed))
        }
        try cluster.startAll()
        try ClusterReadiness.wait(for: cluster, started: cluster.nodes)
        let layout = cluster.layout
        var lines = added.map { "node \($0) was added as a broker in \(layout.zone(of: $0))" }
        if !added.isEmpty {
            lines.append(
                "new brokers are empty; 'apus balancer set --mode membership' fills them, and "
                    + "'apus balancer plan' shows how")
        }
        let running = layout.nodeCount == 1 ? "1 node is" : "\(layout.nodeCount) nodes are"
        lines.append("\(running) running; bootstrap servers: \(layout.bootstrapServers)")
        if let line = self.consoleLine(layout.consoleURLs) { lines.append(line) }
        let json = JSONValue.object([
            "nodes": .integer(Int64(layout.nodeCount)), "added": .array(added.map { .integer(Int64($0)) }),
            "bootstrapServers": .string(layout.bootstrapServers), "clusterId": .string(layout.clusterID),
            "directory": .string(cluster.folder), "consoles": .array(layout.consoleURLs.map { .string($0) }),
        ])
        AdminOutput.show(json, or: lines, parsed, terminal)
        return 0
    }

    /// Whether the nodes of a new cluster get a management listener. Another program may not know that config, and
    /// listeners that the user has chosen are left alone.
    static func canServeConsole(_ parsed: ParsedCommand, configs: [String] = []) -> Bool {
        let listeners = ["listeners=", "listener.security.protocol.map=", "apus.management.listeners="]
        return !parsed.isGiven("--program") && !configs.contains { line in listeners.contains { line.hasPrefix($0) } }
    }

    /// Names the addresses of the console, or is nil if there are none. Any node can be killed, so it names all.
    static func consoleLine(_ urls: [String]) -> String? {
        guard let first = urls.first else { return nil }
        return "console: \(first)" + (urls.count > 1 ? " (also on \(urls.dropFirst().joined(separator: " and ")))" : "")
    }

    /// What the options of `up` ask for, but cannot change in an existing cluster.
    private static func warnings(_ cluster: LocalCluster, nodes: Int, port: Int?, hasConfigs: Bool) -> [String] {
        let layout = cluster.layout
        var warnings: [String] = []
        if nodes < layout.nodeCount {
            warnings.append(
                "the cluster keeps its \(layout.nodeCount) nodes, because they may hold replicas and votes; for a "
                    + "cluster of \(nodes), specify a new directory with --dir")
        }
        if let port, port != layout.firstPort {
            warnings.append("the cluster keeps its first port \(layout.firstPort); --port is for a new cluster")
        }
        if hasConfigs {
            warnings.append(
                "--config does not change existing nodes; use 'apus configs set', or edit "
                    + "\(cluster.folder)/NODE/server.properties and restart them")
        }
        return warnings
    }

    private static func down(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let cluster = try self.open(parsed)
        cluster.stop(cluster.nodes)
        AdminOutput.show(
            .object(["stopped": .array(cluster.nodes.map { .integer(Int64($0)) })]), or: ["all nodes were stopped"],
            parsed, terminal)
        return 0
    }

    private static func kill(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (cluster, node) = (try self.open(parsed), try self.node(parsed))
        try cluster.kill(node)
        AdminOutput.show(
            .object(["node": .integer(Int64(node)), "up": .boolean(false)]), or: ["node \(node) was killed"], parsed,
            terminal)
        return 0
    }

    private static func restart(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let (cluster, node) = (try self.open(parsed), try self.node(parsed))
        try self.lock(cluster.folder, terminal)
        try self.followMove(of: cluster, terminal)
        if cluster.process(of: node) != nil { cluster.stop([node]) }
        try cluster.start(node)
        try ClusterReadiness.wait(for: cluster, started: [node])
        AdminOutput.show(
            .object(["node": .integer(Int64(node)), "up": .boolean(true)]), or: ["node \(node) is running"], parsed,
            terminal)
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
