import ApusCore
import ClientFiles
import CommandLineArguments
import EventLoop
import Glibc
import KafkaAdmin
import KafkaClient
import LocalCluster
import Networking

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
        var pool = WorkerPool(bounds: bounds, now: MonotonicClock.now())
        var nextPoll: Instant = MonotonicClock.now() + Self.pollInterval
        var wanted: Int?
        var pause = timespec(tv_sec: 0, tv_nsec: 500_000_000)
        repeat {
            if bounds.count > 1, MonotonicClock.now() >= nextPoll {
                wanted = self.wanted(brokers)
                nextPoll = MonotonicClock.now() + Self.pollInterval
            }
            self.processes = self.processes.filter { $0.value.isRunning }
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
        let arguments = [
            "-Dworker.log=\(stem).log", "org.apache.kafka.connect.cli.ConnectDistributed", self.folder.file(of: worker),
        ]
        // Only the output of the last two runs is kept, so that a worker that keeps failing cannot fill the disk.
        _ = rename("\(stem).out", "\(stem).out.1")
        do {
            let process = try NodeProcess.startBound(
                program: self.plan.java, arguments: self.plan.javaOptions + arguments, logFile: "\(stem).out")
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

    /// What the brokers know about the Connect cluster. After a failure, the next call logs in again.
    func overview() throws -> JSONValue {
        let cluster = self.cluster ?? ClusterClient(self.configuration, runtime: self.runtime)
        self.cluster = cluster
        let call = RouteCall(admin: Admin(cluster, timeout: .seconds(15)))
        let path = "/connect/\(self.name)"
        do {
            return try OneShot.run { try await call.json("GET", path) }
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
