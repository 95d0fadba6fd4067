import Assembly
import Chaos
import Configuration
package import Core
package import System

/// A cluster of production nodes in a simulated world.
package final class SimulatedCluster {
    package unowned let world: World
    package let shape: ClusterShape
    package let clusterID: String
    package private(set) var nodes: [SimulatedNode] = []
    /// Limits the faults and tracks the damage that they have caused.
    package let faultModel: FaultModel
    /// Nil without `apus.cloud.store`.
    let store: StoreConditions?
    /// For nodes with `apus.inspection.enable`.
    let environment: SimulatedEnvironment
    /// What findings are compared with.
    var disturbances = DisturbanceLog()
    /// Whether a fault has set the clock of a node.
    var hasClockJumped = false
    /// The log levels of the nodes' logs in the trace.
    let logLevels: LogLevels
    /// They get each line that a node logs.
    var logReaders: [(LogLine) -> Void] = []

    /// Adds the machines to the world and formats their disks. Does not start the nodes.
    ///
    /// - Parameter name: differs between the clusters of one world, as must the ids of their nodes.
    package init(
        _ shape: ClusterShape, in world: World, name: String = "cluster", logLevels: LogLevels = LogLevels(.info)
    ) {
        self.world = world
        self.shape = shape
        self.logLevels = logLevels
        let random = world.random.branch(name)
        var generator = random.generator
        self.clusterID = KafkaUUID.random(using: &generator).description
        self.environment = SimulatedEnvironment(in: world)
        self.faultModel = FaultModel(shape: shape)
        self.store = shape.properties[ClusterShape.storeKey] == nil ? nil : StoreConditions(in: world)
        for node in shape.nodes {
            let machine = world.network.addMachine(node.machineName, zone: node.zone)
            self.nodes.append(
                SimulatedNode(
                    shape: node, cluster: self, machine: machine,
                    random: random.branch("node", UInt64(node.id.rawValue))))
        }
        for node in self.nodes { node.adopt(shape.voterPlan, in: self) }
        for node in self.nodes { node.format() }
    }

    package func node(_ id: NodeID) -> SimulatedNode {
        guard let node = self.nodes.first(where: { $0.id == id }) else { preconditionFailure("unknown node \(id)") }
        return node
    }

    /// Starts all stopped nodes.
    package func start() {
        for node in self.nodes where !node.isRunning { node.start() }
    }

    /// The addresses and ports of the brokers, for clients.
    package var bootstrap: [(host: String, port: UInt16)] {
        self.nodes.filter(\.shape.isBroker).map { ($0.machine.address, ClusterShape.clientPort) }
    }

    /// The running nodes.
    package var running: [SimulatedNode] { self.nodes.filter(\.isRunning) }

    func properties(of node: SimulatedNode) -> [(key: String, value: String)] {
        self.shape.properties(of: node.shape) { self.world.network.machine("node-\($0)").address }
    }

    /// The brokers that are unfenced according to their own state.
    package var serving: [SimulatedNode] {
        self.nodes.filter { $0.shape.isBroker && $0.node?.health.isServing == true }
    }

    /// Whether all nodes run and all brokers are unfenced.
    package var isWhole: Bool {
        self.nodes.allSatisfy { $0.node?.health.isServing == true }
    }

    /// Ends all processes and releases their memory.
    package func close() {
        for node in self.nodes { node.kill() }
    }
}
