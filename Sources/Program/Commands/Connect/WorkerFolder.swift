import Chaos
import Configuration
import FoundationEssentials
import Glibc

/// The files of a Connect cluster on this machine. Only their owner can open the directory, because they have passwords.
///
/// After kill -9 or a power loss, each file has its old contents or the new ones. `apus connect up` writes all of them again.
struct WorkerFolder: Sendable {
    let name: String
    let path: String

    /// What `apus connect up` has prepared.
    struct Plan: Codable, Sendable {
        var version = 1
        var clusterID: String
        /// Those of the workers that always run.
        var urls: [String]
        var host: String
        var firstPort: UInt16
        /// That of the workers' port.
        var password: String?
        var workerCountMax: Int
        var healthTimeoutSeconds: UInt32
        var logsMessages: Bool
        var java: String
        /// They end with the main class.
        var javaArguments: [String]
    }

    /// Brokers take no more URLs for a cluster.
    static let workerCountMax = 64
    static let option = OptionDeclaration(
        "--dir", short: "-d", value: "DIR", completion: .directories,
        "The files of the workers are in DIR/NAME; default: .local/connect.")

    init(_ parsed: ParsedCommand) throws {
        let name = parsed.operands[0]
        guard ConnectCluster.isValid(name: name), name.first != ".", name.first != "-" else {
            throw parsed.misuse(
                "NAME has 1 to 100 letters, digits, '.', '_' and '-', and does not begin with '.' or '-'")
        }
        self.name = name
        self.path = ClusterCommand.absolute(parsed.value("--dir") ?? ".local/connect") + "/" + name
        // Kafka splits lists at commas, and JAAS and Log4j give the others a meaning.
        guard !self.path.contains(where: { ",\"\\$%".contains($0) || $0.isNewline }) else {
            throw CommandFailure("Kafka cannot use \(self.path); choose a --dir without any of , \" \\ $ %")
        }
    }

    var parent: String { String(self.path.dropLast(self.name.count + 1)) }
    var secrets: String { "\(self.path)/secrets" }
    /// The supervisor holds the lock of this directory.
    var logs: String { "\(self.path)/logs" }
    var loginFile: String { "\(self.path)/login.properties" }
    /// The configs that all workers share.
    var workerFile: String { "\(self.path)/worker.properties" }
    private var planFile: String { "\(self.path)/plan.json" }
    private var pidFile: String { "\(self.path)/supervisor.pid" }

    func file(of worker: Int) -> String { "\(self.path)/worker-\(worker).properties" }

    func create() throws {
        for folder in [self.path, self.secrets, self.logs] {
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: folder)
        }
    }

    /// Nil before the first `apus connect up`.
    func plan() throws -> Plan? {
        guard FileManager.default.fileExists(atPath: self.planFile) else { return nil }
        let damage = CommandFailure("\(self.planFile) is damaged or from a later release; delete it")
        let plan: Plan
        do {
            plan = try JSONDecoder().decode(Plan.self, from: Data(contentsOf: URL(filePath: self.planFile)))
        } catch is DecodingError {
            throw damage
        }
        guard plan.version == 1, !plan.urls.isEmpty, plan.urls.count <= plan.workerCountMax,
            plan.workerCountMax <= Self.workerCountMax
        else { throw damage }
        return plan
    }

    func save(_ plan: Plan) throws {
        try self.write(String(decoding: JSONEncoder().encode(plan), as: UTF8.self), to: self.planFile)
    }

    /// Nil if it does not run.
    var supervisor: NodeProcess? {
        let words = self.text(of: self.pidFile).split(separator: "\n")
        guard words.count == 2, let pid = Int32(words[0]), let ticks = UInt64(words[1]) else { return nil }
        let process = NodeProcess(pid: pid, startTicks: ticks)
        guard process.isRunning else { return nil }
        // After a reboot, another process may have the same pid and start time.
        guard let lock = FolderLock(self.logs) else { return process }
        lock.release()
        return nil
    }

    /// Makes this process the supervisor until it exits.
    func claim() throws {
        guard FolderLock(self.logs) != nil else { throw self.busy }
        guard let usage = ProcessUsage.read(pid: getpid()) else { throw CommandFailure("workers need /proc; mount it") }
        try self.write("\(getpid())\n\(usage.startTicks)\n", to: self.pidFile)
    }

    var busy: CommandFailure {
        CommandFailure("the workers in \(self.path) are running or starting; stop them with 'apus connect down'")
    }

    /// Empty if the file is missing.
    func text(of file: String) -> String {
        String(decoding: FileManager.default.contents(atPath: file) ?? Data(), as: UTF8.self)
    }

    func write(_ text: String, to file: String) throws {
        try Data(text.utf8).write(to: URL(filePath: file), options: .atomic)
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: file)
    }

    func write(configs: [String: String], to file: String) throws {
        let lines: [String] = configs.map { FileText.escaped("\($0.key)=\($0.value)".replacing("\\", with: "\\\\")) }
        try self.write(lines.sorted().joined(separator: "\n") + "\n", to: file)
    }
}
