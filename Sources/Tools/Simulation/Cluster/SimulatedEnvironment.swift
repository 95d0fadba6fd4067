import Assembly
import Configuration
import Core
import Inspection
import Metadata
import Operations
import System

/// What inspection measures on the brokers of a simulation, and the receiver of its notifications.
final class SimulatedEnvironment: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    /// If it is set, inspections see the real groups, and it is called with them and the inspector's metadata.
    var collected: ((GroupsView, MetadataImage) -> Void)?
    /// The brokers that measure a log which cannot be compacted.
    var troubled: Set<NodeID> = []
    /// Takes an attempt to deliver, and returns how it ends.
    var receive: (Notification) -> PostOutcome = { _ in .delivered }
    /// The groups that inspections see without `collected`.
    var groups = GroupsView([], isComplete: true)
    /// The model of Kafka Connect.
    var connect: (ConnectRequest) -> Result<ConnectResponse, ConnectFailure>? = { _ in nil }
    /// The group of its sink, which inspections see besides `groups`.
    var sinkGroup: () -> GroupsView.Group? = { nil }
    /// What each broker keeps across restarts.
    private var savedStates: [NodeID: [UInt8]] = [:]
    private var random: SeededRandom

    private struct Transport: ConnectTransport {
        let environment: SimulatedEnvironment
        let loop: EventLoop

        func send(
            _ request: ConnectRequest, to cluster: ConnectCluster,
            completion: @escaping @Sendable (Result<ConnectResponse, ConnectFailure>) -> Void
        ) {
            self.environment.soon(on: self.loop, millisecondsMax: 20) {
                let result = self.environment.connect(request)
                self.environment.soon(on: self.loop, millisecondsMax: 20) {
                    completion(result ?? .failure(ConnectFailure("there is no worker")))
                }
            }
        }
    }

    init(in world: World) {
        self.random = world.random.branch("environment").generator
    }

    /// For one process of a broker. The request and the response each take a while, in which the process may die.
    func environment(of node: ServiceHost, on host: SimulatedHost) -> InspectorParts.Environment {
        let loop = host.makeLoop("alert")
        let broker = node.configuration.nodeID
        let reports = SimulatedReports(calls: node.calls, metadata: node.metadata, loop: loop)
        var environment = InspectorParts.Environment(calendar: ReportCalendar(name: "UTC", rules: .utc)) {
            notification, _, completion in
            self.soon(on: loop) {
                let outcome = self.receive(notification)
                self.soon(on: loop) { completion(outcome) }
            }
        } measure: { completion in
            var directory = NodeSample.Directory(path: ClusterShape.logDirectory, volume: (100, 100))
            directory.uncompactableLogs = self.troubled.contains(broker) ? 1 : 0
            var sample = NodeSample()
            sample.directories = [directory]
            completion(sample)
        } collect: { completion in
            guard self.collected != nil else {
                var all = self.groups.groups
                if let group = self.sinkGroup() { all.append(group) }
                return completion(GroupsView(all, isComplete: self.groups.isComplete))
            }
            reports.collect { groups, image in
                self.collected?(groups, image)
                completion(groups)
            }
        }
        environment.savedState = InspectorParts.SavedState(contents: self.savedStates[broker] ?? []) {
            self.savedStates[broker] = $0
        }
        if !node.configuration.connectAllowedURLs.isEmpty {
            environment.connect = Transport(environment: self, loop: loop)
        }
        return environment
    }

    private func soon(on loop: EventLoop, millisecondsMax: Int64 = 200, _ work: @escaping @Sendable () -> Void) {
        let delay = Interval.milliseconds(Int64.random(in: 1...millisecondsMax, using: &self.random))
        loop.execute { _ = loop.schedule(after: delay, work) }
    }
}
