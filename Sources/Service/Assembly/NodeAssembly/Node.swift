import Broker
package import Configuration
import Controller
import ControllerNode
package import Core
import Log
import Metadata
import Networking
package import Replicas
package import Serving
package import System

/// A node: its log directories, its replica of the metadata log, and the roles from its configuration. It runs on a
/// `NodePlatform`, creates no threads and never blocks.
///
/// Transitions: created (`init`) -> running (`start`) -> shutting down (`requestShutdown`) -> ended (callback `ended`)
/// -> stopped (`stop`). In simulations, `abandon` replaces these steps when a process is killed.
///
/// Start: locks and reads the log directories, binds the listeners, and joins the quorum. The broker role registers as
/// soon as there is a controller. Shutdown: the broker role moves its leaders, closes its logs, and leaves the quorum.
/// `NodeBuilder` has the list of its components.
package final class Node: @unchecked Sendable {
    // Unchecked: the stored components are set in `init` and never change; each of them is confined to its own loop.

    package let metrics: MetricRegistry
    package let configuration: BrokerConfiguration
    let clusterID: String
    private let platform: NodePlatform
    package let parts: NodeBuilder.Parts
    private let ended: @Sendable (_ clean: Bool) -> Void

    /// Opens everything that the node needs. It serves no requests and opens no connections before `start`. Do not call
    /// it on a loop.
    ///
    /// - Parameter ended: called once on the control loop, when the node has shut down or was rejected by the
    ///   controller. Call `stop` afterwards.
    /// - Throws: `StartError` with a one-line description of the problem.
    package init(
        configuration: BrokerConfiguration, logs: LogSink, metrics: MetricRegistry = MetricRegistry(),
        platform: NodePlatform, services: @escaping ServiceHost.Assembly = { _ in [] },
        controllerServices: ControllerHost.Assembly? = nil,
        ended: @escaping @Sendable (_ clean: Bool) -> Void
    ) throws(StartError) {
        self.configuration = configuration
        self.metrics = metrics
        self.platform = platform
        self.ended = ended
        let builder = NodeBuilder(
            configuration: configuration, logs: logs, metrics: metrics, platform: platform, services: services,
            controllerServices: controllerServices)
        let directories = try builder.openDirectories()
        self.clusterID = directories.clusterID
        self.parts = try builder.build(directories, ended: ended)
        _ = MetadataMetrics(
            registry: metrics, metadata: self.parts.metadata, nodeID: configuration.nodeID, clock: platform.clock)
    }

    /// Starts serving requests and returns immediately. The loops of the platform must be running or be started later.
    package func start() {
        self.platform.control.execute {
            for component in self.parts.components.all { component.start() }
        }
    }

    /// Reloads keys and certificates. Returns immediately. Thread-safe.
    package func reload() { self.parts.security.reload() }

    /// Starts a controlled shutdown: leaders are moved first, then `ended` is called. Thread-safe.
    package func requestShutdown() {
        self.platform.control.execute {
            guard let runtime = self.parts.broker?.runtime else { return self.ended(true) }
            self.parts.components.prepareShutdown { runtime.requestShutdown() }
        }
    }

    /// Stops serving requests, closes all logs and leaves the quorum. The loops must still be running. Thread-safe.
    ///
    /// When `completion` is called on the control loop, all acknowledged records are durable, the next start needs no
    /// log recovery, and the platform can be stopped.
    package func stop(completion: @escaping @Sendable () -> Void) {
        self.parts.components.stop(completion: completion)
    }

    /// Simulates a killed process: its loops are stopped immediately, its connections and ports are closed, and no
    /// callbacks are called. The node releases all its objects and must not be used afterwards. Only for simulated
    /// platforms, outside of turns and jobs.
    package func abandon() {
        let data = self.platform.dataNetwork
        for loop in data.loops.loops + [self.platform.control, self.platform.storage, self.platform.largeRequests] {
            loop.stop()
        }
        self.parts.components.abandon()
        data.abandon()
        self.platform.controlNetwork.abandon()
    }

    /// The health of the node. Thread-safe.
    package var health: NodeHealth {
        let snapshot = self.parts.metadata.current
        let leader = self.parts.quorum.status.leader
        return NodeHealth(
            nodeID: self.configuration.nodeID, isServing: self.isServing(snapshot, leader: leader), controller: leader,
            metadataOffset: snapshot.endOffset)
    }

    /// Why the node cannot use its object store; nil if it can, or needs none. Thread-safe.
    package var storeProblem: String? { self.storeProblems.first }

    /// What the problems of the broker's tier are about. Thread-safe.
    package var storeSubjects: [TierProblems.Subject] { self.parts.broker?.records.tier?.problems.subjects ?? [] }

    /// All problems with the object store; those of the whole store come first. Thread-safe.
    package var storeProblems: [String] {
        guard let broker = self.parts.broker else { return [] }
        if let monitor = broker.storeMonitor { return monitor.problems }
        return self.parts.metadata.current.image.problemWithoutStore(on: self.configuration.nodeID).map { [$0] } ?? []
    }

    /// A registration of an earlier process of this node does not count.
    private func isServing(_ snapshot: PublishedMetadata.Snapshot, leader: NodeID) -> Bool {
        guard let broker = self.parts.broker else { return snapshot.controller != .none && leader != .none }
        guard let registration = snapshot.image.brokers[self.configuration.nodeID] else { return false }
        return registration.epoch == broker.records.replication.brokerEpoch.value && !registration.isFenced
    }
}

/// The health of a node.
package struct NodeHealth: Equatable, Sendable {
    package var nodeID: NodeID
    /// Whether the broker role is registered and not fenced. For a node without this role: whether it is in
    /// contact with the active controller.
    package var isServing: Bool
    /// The quorum leader that this node is in contact with, or none.
    package var controller: NodeID
    /// The offset up to which this node has applied the metadata.
    package var metadataOffset: Offset
}
