import Administration
import Client
import Core
import Messages
import Metadata
import SimulatedStorage
import System
import Wire

/// A second cluster that can mirror the one of a simulation. It has its own checks, and faults that lose no committed
/// record.
final class StandbyCluster {
    let cluster: SimulatedCluster
    let watch: ClusterWatch
    /// Of its mirror topics.
    let storage: MirrorLink.Storage
    private let source: SimulatedCluster
    private let injector: FaultInjector
    private var random: SeededRandom
    /// Mends the links between the clusters that are cut now.
    private var mend: (() -> Void)?
    private var isHealed = false

    private static let duration = Interval.seconds(300)

    /// - Parameter isLast: whether it mirrors a standby. It has one node then, and no store.
    /// - Parameter takesTurns: whether the source can also mirror it.
    init(of source: SimulatedCluster, isLast: Bool = false, takesTurns: Bool = false) {
        let (name, firstID): (String, Int32) = isLast ? ("last-standby", 200) : ("standby", 100)
        let tree = source.world.random.branch(name)
        var random = tree.generator
        let storage =
            isLast
            ? .local : [MirrorLink.Storage.local, .local, .tiered, .cloud][Int.random(in: 0..<4, using: &random)]
        let count: Int32 = isLast || Int.random(in: 0..<4, using: &random) == 0 ? 1 : 3
        var shape = ClusterShape(
            nodes: (1...count).map { NodeShape(id: NodeID(firstID + $0), zone: "\(name)-\($0)") },
            properties: [
                ClusterShape.mirrorKey: ClusterShape.credentialsDirectory, ClusterShape.silenceKey: "0",
                "broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "500",
                "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "\(count)",
            ].merging(ClusterShape.promptRetention) { $1 })
        shape.properties[ClusterShape.registryKey] = source.shape.properties[ClusterShape.registryKey]
        if takesTurns { shape = shape.withFailback }
        if storage != .local { shape = shape.withObjectStore }
        var plan = FaultSchedule.draw(tree.branch("plan"), shape: shape, duration: Self.duration)
        if storage != .local { plan.addStoreFaults(tree.branch("store"), shape: shape, duration: Self.duration) }
        let share = [1, 2, 8][Int.random(in: 0..<3, using: &random)]
        plan.steps.removeAll { !$0.fault.keepsCommittedRecords || Int.random(in: 0..<share, using: &random) > 0 }
        self.cluster = SimulatedCluster(shape, in: source.world, name: name)
        self.watch = ClusterWatch(self.cluster)
        self.injector = FaultInjector(plan, cluster: self.cluster)
        (self.source, self.storage, self.random) = (source, storage, random)
        self.cluster.addClientFile(for: source)
        if takesTurns { source.addClientFile(for: self.cluster) }
    }

    func begin(hasFaults: Bool = true) {
        self.cluster.start()
        guard hasFaults else { return }
        self.injector.begin()
        self.cutLater()
    }

    /// Call it before the source's faults end.
    func heal() {
        self.isHealed = true
        self.mend.take()?()
        self.injector.endFaults()
        // That mends the whole network, so it must follow the source's healing.
        self.cluster.world.schedule(after: .zero, .fault, label: "the standby heals") { [injector] in injector.heal() }
    }

    /// Takes turns between a whole network and one in which some nodes cannot reach some of the other cluster.
    private func cutLater() {
        let pause = Interval.milliseconds(Int64.random(in: 1...(self.mend == nil ? 8000 : 4000), using: &self.random))
        let label = self.mend == nil ? "the clusters are cut apart" : "the clusters reach each other"
        self.cluster.world.schedule(after: pause, .fault, label: label) { [weak self] in
            guard let self, !self.isHealed else { return }
            if let mend = self.mend.take() { mend() } else { self.cut() }
            self.cutLater()
        }
    }

    private func cut() {
        let network = self.cluster.world.network
        let share = Int.random(in: 1...3, using: &self.random)
        let links = self.cluster.nodes.flatMap { ours in
            self.source.nodes.flatMap { [(ours.machine, $0.machine), ($0.machine, ours.machine)] }
        }.filter { _ in Int.random(in: 0..<share, using: &self.random) == 0 }
        for (one, two) in links { network.cut(from: one, to: two) }
        self.mend = { for (one, two) in links { network.mend(from: one, to: two) } }
    }
}

extension ClusterShape {
    package static let mirrorKey = "apus.mirror.credentials.dir"
    static let registryKey = "apus.schema.registry.enable"
    package static let credentialsDirectory = "/credentials"

    /// The same cluster, which can mirror, and has small logs for groups and transactions.
    package var withFailback: ClusterShape {
        let replication = min(3, self.brokers.count)
        let properties: [String: Int] = [
            "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": replication,
            "transaction.state.log.num.partitions": 1, "transaction.state.log.replication.factor": replication,
            "transaction.state.log.min.isr": self.minInsyncReplicas,
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500,
        ]
        var shape = self
        shape.properties[Self.mirrorKey] = Self.credentialsDirectory
        shape.properties.merge(properties.mapValues { "\($0)" }) { old, _ in old }
        return shape
    }
}

extension Admin {
    /// Calls a route below `/apus/v1`. Returns the body, or null without a response, and a text for reports.
    func callRoute(_ method: String, _ path: String, _ body: String) async -> (json: JSONValue, text: String) {
        var request = CommandRequest()
        request.method = method
        request.path = "/apus/v1" + path
        request.body = ByteSlice(Array(body.utf8))
        do {
            let response = try await self.send(request, absence: "the broker does not serve yet")
            let bytes = response.body.array
            return (JSONValue(bytes) ?? JSONValue.null, "\(response.status) \(String(decoding: bytes, as: UTF8.self))")
        } catch {
            return (JSONValue.null, "\(error)")
        }
    }
}

extension SimulatedCluster {
    /// Gives each node the client file `source.properties`.
    package func addClientFile(for source: SimulatedCluster) {
        let text = "bootstrap.servers=" + source.bootstrap.map { "\($0.host):\($0.port)" }.joined(separator: ",")
        for node in self.nodes {
            do {
                try node.disk.createDirectory(ClusterShape.credentialsDirectory)
                try node.disk.synchronizeDirectory("/")
                try node.disk.replaceContents(
                    of: ClusterShape.credentialsDirectory + "/source.properties", with: Array(text.utf8))
            } catch {
                preconditionFailure("cannot write the client file of node \(node.id): \(error)")
            }
        }
    }
}
