import Administration
import Client
import Configuration
import Core
import FoundationEssentials
import Glibc
import Log
import System

/// `apus dev`: one node in the foreground that needs no configuration.
struct DevCommand: Sendable {
    static var command: Command {
        Command(self.declaration) { try DevCommand($0, $1).run() }
    }

    private let parsed: ParsedCommand
    private let terminal: Terminal
    private let topics: [TopicDraft]
    private let addresses: DevAddresses

    private static let declaration = CommandDeclaration(
        "dev", "Run one node for development and tests, without any setup.",
        discussion: """
            The node has the console, the schema registry, inspection, and a directory as its object store. It prints \
            its addresses when it is ready and its topics exist, and runs until Ctrl-C or SIGTERM. Its data is \
            deleted then, unless you give it --dir.
            """,
        options: DevAddresses.options + [
            OptionDeclaration(
                "--dir", short: "-d", value: "DIR", completion: .directories,
                "Keep the data in this directory, and continue with what it has."),
            OptionDeclaration(
                "--topic", short: "-t", value: "NAME[:PARTITIONS]", repeated: true,
                "Create this topic unless it exists."),
            OptionDeclaration("--config", short: "-c", value: "NAME=VALUE", repeated: true, "A broker config."),
            .flag("--exit-with-parent", "Stop when the process that has started this one ends, even by kill -9."),
            OptionDeclaration(
                "--log-level", value: "LEVELS", "The log level, optionally by subsystem; default: warn."),
            .flag("--json", "Print the addresses as one line of JSON."),
        ],
        examples: ["apus dev", "apus dev --topic orders:3 --dir data", "apus dev --port 0 --json --exit-with-parent"])

    /// Internal topics with one partition and groups without a delay keep the first requests of a test short.
    private static let defaults = [
        "process.roles=broker,controller", "node.id=1", "controller.listener.names=CONTROLLER",
        "inter.broker.listener.name=INTERNAL",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
        "group.initial.rebalance.delay.ms=0", "apus.inspection.enable=true", "apus.schema.registry.enable=true",
        // The console is as open as the listener for clients, and leaves loopback only with --listen.
        "apus.management.allow.insecure=true",
    ]

    /// The configs that the printed addresses and the directory depend on, with the options that set them.
    private static let optionsByConfig = [
        "listeners": "--listen and --port", "advertised.listeners": "--advertise",
        "apus.management.listeners": "--console-port", "log.dirs": "--dir", "log.dir": "--dir",
        "metadata.log.dir": "--dir", "apus.http.listener": "'apus server'", "node.id": "'apus server'",
        "controller.quorum.voters": "'apus server'", "process.roles": "'apus server'",
    ]

    private static let patience = Interval.seconds(60)

    private init(_ parsed: ParsedCommand, _ terminal: Terminal) throws {
        self.parsed = parsed
        self.terminal = terminal
        self.topics = try parsed.values("--topic").map { text in
            guard let colon = text.firstIndex(of: ":") else { return TopicDraft(text) }
            guard let count = Int32(text[colon...].dropFirst()), count > 0 else {
                throw parsed.misuse("--topic \(text): expected NAME or NAME:PARTITIONS, such as orders:3")
            }
            return TopicDraft(String(text[..<colon]), partitionCount: count)
        }
        self.addresses = try DevAddresses(parsed)
    }

    private func run() throws -> Int32 {
        // Under nohup, the node outlives its terminal.
        let endsAtHangUp = unsafeBitCast(signal(SIGHUP, SIG_DFL), to: Int.self) != unsafeBitCast(SIG_IGN, to: Int.self)
        // From here on a signal waits for the node, so the temporary directory is always deleted.
        try ProcessSignal.takeOver()
        if self.parsed.has("--exit-with-parent") { try self.watchParent() }
        let levels = try LogLevels(parsing: self.parsed.value("--log-level") ?? "warn")
        let configs = try self.configs()
        let folder =
            try self.parsed.value("--dir").map { try DevFolder(keeping: ClusterCommand.absolute($0)) }
            ?? DevFolder(temporaryFor: self.terminal)
        defer { folder.close(self.terminal) }
        try FileManager.default.createDirectory(atPath: "\(folder.path)/store", withIntermediateDirectories: true)
        let storage = [
            "log.dirs=\(folder.path)/data", "apus.cloud.store=\(folder.path)/store",
            // It takes a second, and only spares the next start a warning.
            "controlled.shutdown.enable=\(!folder.isTemporary)",
            "apus.durability=\(folder.isTemporary ? "memory" : "disk")", "apus.data.temporary=\(folder.isTemporary)",
        ]
        let properties = try Properties(
            file: nil, overrides: Self.defaults + self.addresses.configs + storage + configs)
        let configuration = try NodeConfigurationFile.load(properties, terminal: self.terminal)
        let clusterID = try self.format(configuration)
        let failure = OneShot<CommandFailure>()
        let status = try NodeRun.run(configuration, logs: LogSink(levels: levels), endsAtHangUp: endsAtHangUp) {
            Task {
                do {
                    try await self.prepare()
                    self.show(folder, clusterID: clusterID)
                } catch {
                    failure.give(CommandFailure("\(error)"))
                    Self.shutDown()
                }
            }
        }
        if let failure = failure.wait(seconds: 0) { throw failure }
        return status
    }

    private func configs() throws -> [String] {
        let configs = try ClusterCommand.configs(self.parsed)
        for config in configs {
            let name = String(config.prefix { $0 != "=" })
            if name.hasSuffix(".replication.factor"), Int(config.dropFirst(name.count + 1)) ?? 1 > 1 {
                throw self.parsed.misuse("--config \(config): there is only one node; 'apus cluster up' starts several")
            }
            guard let option = Self.optionsByConfig[name] else { continue }
            throw self.parsed.misuse("--config cannot set \(name); use \(option)")
        }
        return configs
    }

    /// Formats a new directory, and returns the id of the cluster.
    private func format(_ configuration: BrokerConfiguration) throws -> String {
        if let id = DirectoryScan(configuration).clusterID { return id }
        let id = RandomUUID.next()
        let formatter = StorageFormatter(configuration: configuration, clusterID: id, fileSystem: PosixFileSystem())
        var random = SystemRandomNumberGenerator()
        _ = try formatter.format(now: WallClock.now(), using: &random)
        return id
    }

    /// Waits until the node serves clients, and creates the topics.
    private func prepare() async throws {
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let server = BootstrapServer(host: self.addresses.own.host, port: self.addresses.own.port)
        let client = ClusterClient(ClientConfiguration(bootstrapServers: [server]), runtime: runtime)
        defer { client.close() }
        let admin = Admin(client, timeout: Self.patience)
        while try await admin.describeCluster().brokers.isEmpty { try await Task.sleep(for: .milliseconds(5)) }
        for draft in self.topics { try await Self.create(draft, admin) }
    }

    /// A topic from an earlier run with the same directory stays as it is.
    private static func create(_ draft: TopicDraft, _ admin: Admin) async throws(ClientError) {
        do {
            let created = try await admin.create(draft)
            try await admin.waitForLeaders(of: draft.name, partitionCount: Int(created.partitionCount))
        } catch {
            guard error.code == .refused(.topicAlreadyExists) else { throw error }
        }
    }

    private func show(_ folder: DevFolder, clusterID: String) {
        let console = self.addresses.consoleURL
        let json = JSONValue.object([
            "bootstrapServers": .string("\(self.addresses.advertised)"), "console": .string(console),
            "schemaRegistry": .string(console), "monitoring": .string(self.addresses.monitoringURL),
            "clusterId": .string(clusterID), "directory": .string(folder.path), "pid": .integer(Int64(getpid())),
        ])
        let lines = [
            "bootstrap servers: \(self.addresses.advertised)", "console:           \(console)",
            "schema registry:   \(console)", "metrics:           \(self.addresses.monitoringURL)/metrics",
            "data:              \(folder.path)" + (folder.isTemporary ? " (deleted at the end)" : ""),
            "Apus is ready. Stop it with Ctrl-C.",
        ]
        AdminOutput.show(json, or: lines, self.parsed, self.terminal)
    }

    /// Polls, because the kernel's signal for the end of a parent also comes when only its starting thread ends.
    private func watchParent() throws {
        let parent = getppid()
        _ = try WorkerThread(name: "parent") {
            while getppid() == parent { usleep(100_000) }
            Self.shutDown()
        }
    }

    private static func shutDown() { kill(getpid(), SIGTERM) }
}
