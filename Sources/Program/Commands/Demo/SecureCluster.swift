import Chaos
import Configuration
import FoundationEssentials
import Glibc
import System

/// Runs the nodes of an example cluster with TLS and SASL in a separate directory, which is deleted at the end. The
/// nodes are also stopped if this process is killed.
final class SecureCluster {
    /// The directory with the data, certificates and client configurations.
    let folder: String
    /// The addresses for clients, as `host:port` entries.
    let bootstrapServers: String
    private let configs: String
    private let program: String
    private let nodes: [Node]
    private var processes: [NodeProcess] = []
    /// Whether `folder` belongs to this run. Another run may use the same path.
    private var hasFolder = false

    private struct Node {
        /// `node-1`
        let name: String
        let file: String
        let configuration: BrokerConfiguration

        /// The listener for clients.
        var clients: ListenerEndpoint? {
            self.configuration.listeners.advertised.first { $0.name != self.configuration.listeners.interBrokerName }
        }

        /// The console has the security of the listener for clients, and the port behind the node's last one.
        var console: (listener: String, port: Int)? {
            let last = self.configuration.listeners.listeners.map { Int($0.port) }.max()
            return self.clients.flatMap { clients in last.map { (clients.name, $0 + 1) } }
        }
    }

    /// The directory of the certificates in the configurations, relative to the working directory.
    private static let madeIn = ".local/three-zone-secure"

    /// - Parameter configs: the directory with `node-*.properties`, `prepare.sh` and `clients`.
    init(configs: String, folder: String, program: String, terminal: Terminal) throws {
        self.configs = configs
        self.folder = folder
        self.program = program
        for name in ["prepare.sh", "clients/java.properties", "clients/librdkafka.conf"]
        where !FileManager.default.isReadableFile(atPath: "\(configs)/\(name)") {
            throw CommandFailure(
                "cannot read \(configs)/\(name); --configs needs a directory like the shipped three-zone-secure")
        }
        let names = try FileManager.default.contentsOfDirectory(atPath: configs)
            .filter { $0.hasSuffix(".properties") }.map { String($0.dropLast(".properties".count)) }.sorted()
        guard !names.isEmpty else { throw CommandFailure("\(configs): no node-*.properties found") }
        self.nodes = try names.map { name in
            let file = "\(configs)/\(name).properties"
            return Node(name: name, file: file, configuration: try NodeConfigurationFile.load(file, terminal: terminal))
        }
        self.bootstrapServers = self.nodes.compactMap(\.clients).map { "\($0.host):\($0.port)" }.joined(separator: ",")
    }

    var nodeCount: Int { self.nodes.count }

    var consoleURLs: [String] { self.nodes.compactMap(\.console).map { "https://localhost:\($0.port)" } }

    /// The certificate of the authority that has signed those of the nodes.
    var authorityFile: String { "\(self.folder)/\(Self.madeIn)/ca.pem" }

    /// Creates certificates, users and client configurations, and starts the nodes.
    ///
    /// - Throws: `CommandFailure` if a port is in use or the preparation fails. Files of another run are not changed.
    func start(users: [String]) throws {
        let ports = self.nodes.flatMap(\.configuration.listeners.listeners).map { Int($0.port) }
        for port in ports + self.nodes.compactMap(\.console?.port) where LocalCluster.accepts(port: port) {
            throw CommandFailure("port \(port) is in use, possibly by another run of this command")
        }
        self.hasFolder = true
        try self.removeFolder()
        try FileManager.default.createDirectory(atPath: "\(self.folder)/store", withIntermediateDirectories: true)
        try self.prepare(users: users)
        for user in users + ["admin"] { try self.writeClientFiles(of: user) }
        for node in self.nodes {
            var overrides = ["apus.schema.registry.enable=true", "apus.connect.allowed.urls=http://127.0.0.1:*"]
            if node.configuration.cloud == nil { overrides.append("apus.cloud.store=\(self.folder)/store") }
            if let console = node.console {
                overrides.append("apus.management.listeners=\(console.listener)://127.0.0.1:\(console.port)")
            }
            let words: [String] = [self.program, "server", node.file] + overrides.flatMap { ["--override", $0] }
            self.processes.append(try self.startInFolder(words, logFile: self.logFile(of: node.name)))
        }
    }

    private func logFile(of name: String) -> String { "\(self.folder)/\(name).log" }

    /// Runs `prepare.sh`, which creates its files below the working directory.
    private func prepare(users: [String]) throws {
        let credentials = users.flatMap { ["--add-scram", "SCRAM-SHA-512=[name=\($0),password=change-me-\($0)]"] }
        let process = try self.startInFolder(
            ["\(self.configs)/prepare.sh"] + credentials, logFile: self.logFile(of: "prepare"))
        guard process.waitForExit() == 0 else {
            throw CommandFailure(lines: "cannot create certificates and users:\n\(self.lastLines(of: "prepare"))")
        }
    }

    private func startInFolder(_ words: [String], logFile: String) throws -> NodeProcess {
        try NodeProcess.startBound(
            program: "/bin/sh", arguments: ["-c", "cd \"$0\" && exec \"$@\"", self.folder] + words, logFile: logFile,
            environment: ["APUS": self.program])
    }

    // MARK: Clients

    /// The configuration for Java clients, Kafka's tools and `apus`.
    func propertiesFile(of user: String) -> String { "\(self.folder)/\(user).properties" }

    /// The configuration for librdkafka and kcat.
    func librdkafkaFile(of user: String) -> String { "\(self.folder)/\(user).conf" }

    /// Adapts the configurations in `clients`, which are for `admin` and have relative paths.
    private func writeClientFiles(of user: String) throws {
        for (source, file) in [
            ("java.properties", self.propertiesFile(of: user)), ("librdkafka.conf", self.librdkafkaFile(of: user)),
        ] {
            let text = try String(contentsOfFile: "\(self.configs)/clients/\(source)", encoding: .utf8)
                .replacing("admin", with: user)
                .replacing(Self.madeIn, with: "\(self.folder)/\(Self.madeIn)")
            try text.write(toFile: file, atomically: true, encoding: .utf8)
        }
    }

    // MARK: Stopping

    /// - Throws: `CommandFailure` with the last log lines if a node has exited.
    func checkRunning() throws {
        for (node, process) in zip(self.nodes, self.processes) where !process.isRunning {
            throw CommandFailure(lines: "\(node.name) has exited:\n\(self.lastLines(of: node.name))")
        }
    }

    /// Shuts the nodes down and deletes the directory. Kills the nodes after 30 seconds or at a second Ctrl-C.
    func stop() throws {
        for process in self.processes { process.send(signal: SIGTERM) }
        let haveEnded = pollUntil(seconds: 30) {
            self.processes.allSatisfy { !$0.isRunning } || ProcessSignal.next() != nil
        }
        if !haveEnded || self.processes.contains(where: \.isRunning) {
            for process in self.processes { process.send(signal: SIGKILL) }
            for process in self.processes { _ = process.waitUntilEnded(seconds: 5) }
        }
        self.processes = []
        try self.removeFolder()
    }

    private func removeFolder() throws {
        guard self.hasFolder, FileManager.default.fileExists(atPath: self.folder) else { return }
        try FileManager.default.removeItem(atPath: self.folder)
    }

    private func lastLines(of name: String) -> String {
        let contents = FileManager.default.contents(atPath: self.logFile(of: name)) ?? Data()
        return String(decoding: contents.suffix(8192), as: UTF8.self).split(separator: "\n").suffix(5)
            .map { "  \($0)" }.joined(separator: "\n")
    }
}

extension ProcessSignal {
    /// The next pending signal, or nil if there is none. Does not block. `takeOver` must have been called before.
    static func next() -> ProcessSignal? {
        var set = sigset_t()
        sigemptyset(&set)
        for signal in Self.allCases { sigaddset(&set, signal.rawValue) }
        var time = timespec(tv_sec: 0, tv_nsec: 0)
        return ProcessSignal(rawValue: sigtimedwait(&set, nil, &time))
    }
}
