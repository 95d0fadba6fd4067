import Administration
import Chaos
import Client
import Configuration
import Core
import Glibc
import Networking
import System

/// Runs the workers that `WorkerPool` asks for. The kernel kills them if this process dies, so none is ever left behind.
struct WorkerSupervisor {
    private let folder: WorkerFolder
    private let plan: WorkerFolder.Plan
    private let terminal: Terminal
    private var processes: [Int: NodeProcess] = [:]
    private var isWantedKnown = true

    /// `apus connect up` looks for these words in the log.
    static let exitNotice = "has exited"
    private static let pollInterval = Interval.seconds(5)
    /// The exit code of `-XX:+ExitOnOutOfMemoryError`.
    private static let outOfMemoryCode: Int32 = 3

    init(_ folder: WorkerFolder, _ plan: WorkerFolder.Plan, _ terminal: Terminal) {
        self.folder = folder
        self.plan = plan
        self.terminal = terminal
    }

    /// Returns after SIGTERM or SIGINT. Call it on the main thread before other threads exist.
    mutating func run() throws {
        var signals = sigset_t()
        sigemptyset(&signals)
        for number in [SIGINT, SIGTERM] { sigaddset(&signals, number) }
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        try self.folder.claim()
        let brokers = try WorkerSession(self.folder)
        defer { brokers.close() }
        let bounds = self.plan.urls.count...self.plan.workerCountMax
        let urls = try self.assignListeners()
        let healthTimeout = Interval.seconds(Int64(self.plan.healthTimeoutSeconds))
        var pool = WorkerPool(bounds: bounds, healthTimeout: healthTimeout, now: MonotonicClock.now())
        var nextPoll: Instant = MonotonicClock.now() + Self.pollInterval
        var wanted: Int?
        var unchecked: [Int] = []
        var pause = timespec(tv_sec: 0, tv_nsec: 500_000_000)
        repeat {
            if unchecked.isEmpty, MonotonicClock.now() >= nextPoll {
                if bounds.count > 1 { wanted = self.wanted(brokers) }
                unchecked = self.processes.keys.sorted()
                nextPoll = MonotonicClock.now() + Self.pollInterval
            } else if let worker = unchecked.popLast() {
                // A check blocks, so signals and exits are handled between two of them.
                let health = self.health(of: urls[worker], brokers)
                if pool.take(health, of: worker, now: MonotonicClock.now()) {
                    self.log("worker \(worker) stays unhealthy although the brokers answer, killing it")
                    self.processes[worker]?.send(signal: SIGKILL)
                }
            }
            self.reap()
            let effects = pool.tick(alive: Set(self.processes.keys), wanted: wanted, now: MonotonicClock.now())
            for effect in effects { self.execute(effect) }
        } while sigtimedwait(&signals, nil, &pause) < 0

        let remaining = self.processes
        for worker in remaining.keys.sorted() { self.execute(.stop(worker)) }
        _ = pollUntil(seconds: Double(WorkerPool.stopTimeout.milliseconds) / 1000) {
            !remaining.values.contains { $0.isRunning }
        }
        for (worker, process) in remaining where process.isRunning { self.execute(.kill(worker)) }
    }

    static func isHealthy(_ url: String, password: String?) -> Bool { self.serves("\(url)/health", password: password) }

    /// Whether a worker lists its connectors to anyone.
    static func isOpen(_ url: String) -> Bool { self.serves("\(url)/connectors", password: nil) }

    private static func serves(_ url: String, password: String?) -> Bool {
        var request = WebRequest(url: url)
        request.timeout = .seconds(5)
        request.headers["authorization"] = password.map(ConnectCluster.authorization)
        do {
            return try request.sendAndWait().status == 200
        } catch {
            return false
        }
    }

    private func health(of url: String, _ brokers: WorkerSession) -> WorkerPool.Health {
        if Self.isHealthy(url, password: self.plan.password) { return .healthy }
        return brokers.isReachable() ? .failing : .unknown
    }

    /// Writes the file of each worker, and returns their URLs.
    private func assignListeners() throws -> [String] {
        let shared = self.folder.text(of: self.folder.workerFile)
        var urls: [String] = []
        for worker in 0..<self.plan.workerCountMax {
            var port = Int(self.plan.firstPort) + worker
            if worker >= self.plan.urls.count { port = Int(try ReservedPort.take()) }
            let url = "http://\(self.plan.host):\(port)"
            try self.folder.write("\(shared)listeners=\(url)\n", to: self.folder.file(of: worker))
            urls.append(url)
        }
        return urls
    }

    private mutating func reap() {
        for (worker, process) in self.processes {
            var status: Int32 = 0
            guard waitpid(process.pid, &status, WNOHANG) != 0 else { continue }
            self.processes[worker] = nil
            if status >> 8 == Self.outOfMemoryCode {
                self.log("worker \(worker) ran out of memory; raise -Xmx in KAFKA_HEAP_OPTS for 'apus connect up'")
            }
        }
    }

    private mutating func wanted(_ brokers: WorkerSession) -> Int? {
        do {
            let count = try brokers.overview()["workers_wanted"]?.integer
            self.isWantedKnown = true
            return count.map { Int(clamping: $0) }
        } catch {
            if self.isWantedKnown { self.log("keeping the number of workers until the brokers answer: \(error)") }
            self.isWantedKnown = false
            return nil
        }
    }

    private mutating func execute(_ effect: WorkerPool.OnTick) {
        switch effect {
        case .start(let worker):
            self.start(worker)
        case .stop(let worker):
            self.log("stopping worker \(worker)")
            self.processes[worker]?.send(signal: SIGTERM)
        case .kill(let worker):
            self.log("worker \(worker) has not stopped in time, killing it")
            self.processes[worker]?.send(signal: SIGKILL)
        case .reportExit(let worker, let delay):
            self.log("worker \(worker) \(Self.exitNotice), and starts again in \(delay.milliseconds / 1000) s")
        }
    }

    private mutating func start(_ worker: Int) {
        let stem = "\(self.folder.logs)/worker-\(worker)"
        let arguments: [String] =
            ["-Dworker.log=\(stem).log"] + self.plan.javaArguments + [self.folder.file(of: worker)]
        // Plugins and their uncaught exceptions print past Log4j.
        let output: String = self.plan.logsMessages ? "\(stem).out" : "/dev/null"
        // Only the output of the last two runs is kept, so that a worker that keeps failing cannot fill the disk.
        _ = rename("\(stem).out", "\(stem).out.1")
        do {
            let process = try NodeProcess.startBound(
                program: self.plan.java, arguments: arguments, logFile: output)
            self.processes[worker] = process
            self.log("started worker \(worker) as process \(process.pid)")
        } catch {
            self.log("worker \(worker): \(error)")
        }
    }

    private func log(_ text: String) {
        self.terminal.complain("\(UTCTime(WallClock.now())) \(text)")
    }
}

/// A connection to the brokers with the workers' login.
final class WorkerSession {
    private let name: String
    private let configuration: ClientConfiguration
    private let runtime: ClientRuntime
    private var cluster: ClusterClient?

    init(_ folder: WorkerFolder) throws {
        let properties = try ClientProperties(file: folder.loginFile)
        let servers = try BootstrapServer.list(argument: properties["bootstrap.servers"] ?? "")
        var configuration = ClientConfiguration(bootstrapServers: servers)
        configuration.clientID = "apus-connect"
        configuration.login = try properties.login()
        if let tls = try properties.tls() { configuration.tls = try TLSContextSource(tls, side: .client) }
        self.name = folder.name
        self.configuration = configuration
        self.runtime = try ClientRuntime()
    }

    /// What the brokers know about the Connect cluster.
    func overview() throws -> JSONValue {
        let path = "/connect/\(self.name)"
        return try self.ask { (admin: Admin) in try await RouteCall(admin: admin).json("GET", path) }
    }

    /// Unlike `overview`, it does not depend on a worker.
    func isReachable() -> Bool {
        do {
            _ = try self.ask { (admin: Admin) in try await admin.describeCluster().clusterID }
            return true
        } catch {
            return false
        }
    }

    /// After a failure, the next call logs in again.
    private func ask<Value: Sendable>(_ body: @escaping @Sendable (Admin) async throws -> Value) throws -> Value {
        let cluster = self.cluster ?? ClusterClient(self.configuration, runtime: self.runtime)
        self.cluster = cluster
        let admin = Admin(cluster, timeout: .seconds(15))
        do {
            return try OneShot.run { try await body(admin) }
        } catch {
            cluster.close()
            self.cluster = nil
            throw error
        }
    }

    func close() {
        self.cluster?.close()
        self.runtime.stop()
    }
}
