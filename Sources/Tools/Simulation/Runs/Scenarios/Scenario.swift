import Assembly
import Chaos
package import Core
package import Metadata
package import Replicas

/// A simulation that follows a script instead of a random plan, so that it shows the same thing on every commit.
///
/// Each step returns when it has happened, and runs the cluster until then. All invariants are checked after every event.
/// After the script, the simulation ends like any other: faults end, the cluster must converge, and the records are read
/// and compared with the acknowledgements.
package final class Scenario {
    /// A violated invariant, or a step that did not happen.
    package struct Failure: Error, CustomStringConvertible {
        package let violation: Violation
        /// The seed, and the last steps, faults and log lines.
        package let report: String

        package var description: String { "\(self.violation)\n\(self.report)" }
    }

    let context: WorkloadContext
    let client: SimulatedClient
    var retention: [String: RetentionCheck] = [:]
    /// The history has only the first attempt to send a value.
    var sentValues: Set<WrittenValue> = []
    /// They are wound down after the script.
    private(set) var workloads: [any Workload] = []
    private let injector: FaultInjector
    private var faults: [(fault: Fault, undo: () -> Void)] = []

    /// The virtual time after which a step has failed.
    private static let patience = Interval.seconds(60)
    private static let reportLines = 60

    init(_ context: WorkloadContext, injector: FaultInjector) {
        self.context = context
        self.injector = injector
        injector.mendsStore = false
        self.client = context.makeClient("scenario")
    }

    /// Starts a cluster, plays the script, and throws a `Failure` or the error of the script.
    ///
    /// - Parameter times: how often, each time with other latencies and other results of power losses. Use more than one
    ///   if the script cannot force the dangerous outcome.
    /// - Parameter hasTasks: whether a workload of the script starts tasks.
    package static func run(
        _ shape: ClusterShape, times: UInt64 = 1, hasTasks: Bool = false, _ script: (Scenario) throws -> Void
    ) throws {
        for seed in 1...times {
            var lines: [Trace.Entry] = []
            var failure: (any Error)?
            let outcome = SimulationRun(SeedPlan(scripted: shape, seed: seed)).run(hasTasks: hasTasks) { scenario in
                scenario.context.world.trace.sink = {
                    if let text = $0.text, text != FaultInjector.watchLabel { lines.append($0) }
                }
                do {
                    try script(scenario)
                } catch {
                    failure = error
                }
            }
            if let violation = outcome.violation {
                let report = ["run \(seed) of \(times), while \(outcome.phase.rawValue)"]
                throw Failure(
                    violation: violation,
                    report: (report + lines.suffix(Self.reportLines).map(\.line)).joined(separator: "\n"))
            }
            if let failure { throw failure }
        }
    }

    /// Starts clients that work until the end of the script.
    @discardableResult
    package func start<Clients: Workload>(_ make: (WorkloadContext) -> Clients) -> Clients {
        let workload = make(self.context)
        self.workloads.append(workload)
        workload.begin()
        return workload
    }

    // MARK: - Time

    /// Runs the cluster until `condition` holds, which is checked after every event. Returns the time that it took.
    ///
    /// - Parameter what: the condition in words, for the report.
    @discardableResult
    package func wait(until what: String, _ condition: () -> Bool) throws(Violation) -> Interval {
        let (world, watch) = (self.context.world, self.context.watch)
        let start = world.now
        if !world.run(atMost: Self.patience, until: { watch.violation != nil || condition() }) {
            watch.report(Violation(.convergence, "the scenario waited in vain until \(what)"))
        }
        if let violation = watch.violation { throw violation }
        return world.now - start
    }

    /// Runs the cluster for some time.
    package func pass(_ time: Interval) throws(Violation) {
        try self.perform("\(time.milliseconds) ms have passed", after: time) {}
    }

    /// Makes `action` an event, after which all nodes are inspected.
    func perform(_ label: String, after time: Interval = .zero, _ action: @escaping () -> Void) throws(Violation) {
        var isDone = false
        self.context.world.schedule(after: time, .fault, label: label) {
            action()
            isDone = true
        }
        try self.wait(until: label) { isDone }
    }

    /// Ends the scenario with a failure.
    func fail(_ reason: String) -> Violation {
        let violation = Violation(.convergence, reason)
        self.context.watch.report(violation)
        return violation
    }

    // MARK: - Faults

    /// Begins faults, which last until they are undone or the script ends. The fault model must allow them.
    package func inflict(_ faults: Fault...) throws(Violation) {
        for fault in faults {
            var undo: (() -> Void)?
            try self.perform("\(fault)") { undo = self.injector.inflict(fault) }
            guard let undo else { throw self.fail("the fault model does not allow \(fault)") }
            self.faults.append((fault, undo))
        }
    }

    /// Ends a fault: the process starts again, or the link works.
    package func undo(_ fault: Fault) throws(Violation) {
        guard let index = self.faults.firstIndex(where: { $0.fault == fault }) else {
            throw self.fail("\(fault) was not inflicted")
        }
        try self.perform("end of \(fault)", self.faults.remove(at: index).undo)
    }

    /// Ends all faults, the oldest first.
    package func heal() throws(Violation) {
        while let first = self.faults.first { try self.undo(first.fault) }
    }

    /// Begins a fault and ends it at once, such as a `kill` with a restart.
    package func strike(_ fault: Fault) throws(Violation) {
        try self.inflict(fault)
        try self.undo(fault)
    }

    /// Shuts a node down in order, waits until it has stopped, and starts it again.
    package func restart(_ id: NodeID) throws(Violation) {
        try self.inflict(.shutDown(id))
        try self.wait(until: "node \(id) has stopped") { !self.node(id).isRunning }
        try self.undo(.shutDown(id))
    }

    // MARK: - Looking

    package func node(_ id: NodeID) -> SimulatedNode { self.context.cluster.node(id) }

    /// The committed metadata.
    package var committedMetadata: MetadataImage { self.context.watch.memory.metadata }

    /// The active controller; nil if there is none, or more than one.
    package var controller: NodeID? { self.context.cluster.activeController?.id }

    /// The replica of a partition on a running broker.
    package func replica(of partition: TopicPartition, on node: NodeID) -> PartitionFigures? {
        self.node(node).node?.replicas.first { $0.topicPartition == partition }?.figures
    }

    /// Waits until the partition has a leader that knows it and has registered since its start, and returns it.
    @discardableResult
    package func leader(of partition: TopicPartition) throws(Violation) -> NodeID {
        let memory = self.context.watch.memory
        var leader = NodeID.none
        try self.wait(until: "\(partition) has a leader") {
            guard let state = memory.metadata.partition(partition), state.hasLeader,
                let replica = self.replica(of: partition, on: state.leader)
            else { return false }
            leader = state.leader
            return replica.role == .leader && replica.leaderEpoch == state.leaderEpoch && memory.isRegistered(leader)
                && self.node(leader).node?.health.isServing == true
        }
        return leader
    }
}

extension ClusterShape {
    /// The only controller of `brokers(_:)`.
    package static let controller: NodeID = 10

    /// Brokers with the ids 1 to `count`, and a separate controller. Faults between brokers then do not affect the quorum.
    /// Retention and compaction run without delay.
    package static func brokers(_ count: Int32) -> ClusterShape {
        let brokers = (1...count).map { NodeShape(id: NodeID($0), isController: false, zone: "zone-\($0)") }
        let controller = NodeShape(id: Self.controller, isBroker: false, zone: "zone-1")
        return ClusterShape(nodes: brokers + [controller], properties: Self.promptRetention)
            .with("log.cleaner.backoff.ms", "200")
    }

    /// The same cluster with a snapshot of the metadata every second, which replaces the log before it.
    package var withFrequentSnapshots: ClusterShape {
        self.with("metadata.log.max.snapshot.interval.ms", "1000").with("metadata.max.retention.bytes", "1")
    }

    /// The same cluster with another config on all nodes.
    package func with(_ key: String, _ value: String) -> ClusterShape {
        var shape = self
        shape.properties[key] = value
        return shape
    }
}

extension SeedPlan {
    /// A plan without clients and faults. Scripts decide when leaders move, so the early failover is off unless they set it.
    fileprivate init(scripted shape: ClusterShape, seed: UInt64) {
        self.seed = seed
        self.isTogether = false
        self.shape = shape.with(ClusterShape.silenceKey, shape.properties[ClusterShape.silenceKey] ?? "0")
        self.conditions = WorldConditions()
        self.topics = []
        self.writers = 0
        self.writerPause = .zero
        self.readers = 0
        self.plan = FaultSchedule()
        self.dead = []
        self.events = 0
    }
}
