import Administration
import Client
package import Core
import Inspection
import Metadata
import Operations

/// A model of Kafka Connect that checks each request of the inspectors, in a cluster `withConnectors`.
///
/// The connector `broken` fails again after each restart, `paused` has a failed task and too few tasks, and `sink`
/// consumes at a fixed rate for each task. The workload is quiet when no task of `sink` waits for its restart.
package final class ConnectorWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package let name = "connectors"
    /// The records per second that arrive for `sink`. One task consumes 100.
    package var load = 300.0
    /// Each number of tasks that `sink` has had.
    package private(set) var taskCounts = [1]
    /// Of `broken`.
    package private(set) var restarts = 0
    private let context: WorkloadContext
    private let requests: RandomRequests
    private var random: SeededRandom
    /// Whether tasks and requests fail, and the load changes, at random.
    private var isDisturbed: Bool
    private var isSinkFailed = true
    private var consumed = 0.0
    private var backlog = 0.0
    private var advancedAt: Instant
    /// The sum of the back-offs so far. A request may be delayed, so the time since the last one proves nothing.
    private var earliestRestart = Instant.distantFuture

    static let url = "http://connect.invalid:8083"
    private static let urlsKey = "apus.connect.cluster.model.urls"
    private static let partitions = 4
    /// The most by which the wall clocks of two inspectors differ, in milliseconds.
    private static let skewMax: Int64 = 300

    package init(_ context: WorkloadContext, isScripted: Bool = false) {
        self.context = context
        self.isDisturbed = !isScripted
        self.advancedAt = context.world.now
        self.random = context.random("connect")
        self.requests = RandomRequests(context, of: "operator", purpose: "connectors", pause: .milliseconds(300))
    }

    package func begin() {
        self.advancedAt = self.context.world.now
        self.context.cluster.environment.connect = { [weak self] in self?.respond(to: $0) }
        self.context.cluster.environment.sinkGroup = { [weak self] in self?.group }
        self.requests.begin { [weak self] in self?.register($0) }
    }

    package func windDown() { self.isDisturbed = false }

    package var isQuiet: Bool { self.requests.isQuiet && !self.isSinkFailed }

    package var unfinished: String { "the failed task of a connector was not restarted" }

    /// The broker that supervises the connectors.
    package var inspector: NodeID? { self.context.cluster.serving.first { $0.inspection?.isInspector == true }?.id }

    private var tasks: Int { self.taskCounts.last ?? 1 }

    /// The group of `sink`.
    private var group: GroupsView.Group {
        self.advance()
        let committed = Offset(Int64(self.consumed / Double(Self.partitions)))
        let unread = GroupsView.Unread(records: Int64(self.backlog / Double(Self.partitions)))
        let positions = (0..<Self.partitions).map { index in
            let partition = TopicPartition(topic: "sunk", partition: PartitionIndex(Int32(index)))
            return GroupsView.Position(partition: partition, committed: committed, unread: unread)
        }
        return GroupsView.Group(id: "connect-sink", positions: positions)
    }

    private func respond(to request: ConnectRequest) -> Result<ConnectResponse, ConnectFailure> {
        self.advance()
        if self.earliestRestart == .distantFuture { self.earliestRestart = self.context.world.now }
        guard request.method != "GET" else {
            if self.happens(oneIn: 60) { self.isSinkFailed = true }
            if self.happens(oneIn: 100) { self.load = self.load > 100 ? 30 : 300 }
            if self.happens(oneIn: 60) { return .failure(ConnectFailure("the worker is down")) }
            return .success(ConnectResponse(status: 200, body: self.list))
        }
        if self.happens(oneIn: 6) { return .success(ConnectResponse(status: 409, body: .null)) }
        self.change("\(request.method) \(request.path)", body: request.body)
        if self.happens(oneIn: 6) { return .failure(ConnectFailure("the response is lost")) }
        return .success(ConnectResponse(status: 202, body: .null))
    }

    private func register(_ admin: AdminClient) {
        guard self.context.watch.memory.metadata.configuration(of: .defaultBroker)[Self.urlsKey] == nil else {
            return self.requests.windDown()
        }
        admin.change(SettingChange(.set, Self.urlsKey, Self.url), of: .allBrokers, self.requests.start(Self.urlsKey))
    }

    private func happens(oneIn count: Int) -> Bool {
        self.isDisturbed && Int.random(in: 0..<count, using: &self.random) == 0
    }

    private func advance() {
        let now = self.context.world.now
        let seconds = Double((now - self.advancedAt).nanoseconds) / 1e9
        let running = Double(self.tasks - (self.isSinkFailed ? 1 : 0))
        self.advancedAt = now
        self.backlog += self.load * seconds
        let done = min(self.backlog, running * 100 * seconds)
        self.backlog -= done
        self.consumed += done
    }

    private func change(_ line: String, body: JSONValue?) {
        let text = "Connect gets \(line) \(body?.text ?? "")"
        self.context.world.note(.client, text)
        let tasks = (1...Self.partitions).first { body?.text == "{\"tasks.max\":\"\($0)\"}" }
        if line == "PATCH /connectors/sink/config", let tasks {
            self.taskCounts.append(tasks)
        } else if line == "POST /connectors/sink/restart?includeTasks=true&onlyFailed=true" {
            self.isSinkFailed = false
        } else if line == "POST /connectors/broken/restart?includeTasks=true&onlyFailed=true" {
            if self.context.world.now < self.earliestRestart {
                self.context.watch.report(Violation(.keptBackOff, "restart \(self.restarts + 1) comes too early"))
            }
            let minute = Int64(self.context.cluster.shape.properties["apus.inspection.interval.ms"] ?? "") ?? 60_000
            let doubled: Int64 = (minute / 6) << Int64(min(self.restarts, 10))
            let delay = min(doubled, minute * 30)
            self.earliestRestart = self.earliestRestart + .milliseconds(max(0, delay - Self.skewMax))
            self.restarts += 1
        } else {
            self.context.watch.report(Violation(.boundedConnectors, text))
        }
    }

    private var list: JSONValue {
        func entry(_ state: String, tasks: [String], tasksMin: Int) -> JSONValue {
            let config: [String: String] = [
                "tasks.max": "\(tasks.count)", "apus.tasks.min": "\(tasksMin)", "apus.tasks.max": "6",
                "apus.lag.target.seconds": "1",
            ]
            let statuses = tasks.map { JSONValue.object(["state": .string($0)]) }
            let own = JSONValue.object(["state": .string(state)])
            let status = JSONValue.object(["type": .string("sink"), "connector": own, "tasks": .array(statuses)])
            return .object(["status": status, "info": .object(["config": config.json])])
        }
        let states = (0..<self.tasks).map { $0 == 0 && self.isSinkFailed ? "FAILED" : "RUNNING" }
        return .object([
            "broken": entry("RUNNING", tasks: ["FAILED"], tasksMin: 1),
            "paused": entry("PAUSED", tasks: ["FAILED"], tasksMin: 2),
            "sink": entry("RUNNING", tasks: states, tasksMin: 1),
        ])
    }
}

extension ClusterShape {
    /// The same cluster, whose inspector may reach the model of Connect.
    package var withConnectors: ClusterShape { self.with("apus.connect.allowed.urls", ConnectorWorkload.url) }
}
