import ApusCore
import Broker
import ClusterMetadata
import Simulation
import Testing

/// Settings whose effect needs several nodes.
@Suite struct ClusterSettingsTests {
    /// Node 1 is the controller. Brokers 2 and 3 have the replicas of one partition.
    private struct Scene {
        let world: World
        let cluster: SimulatedCluster
        let client: TestClient

        var image: MetadataImage? { self.cluster.node(1).node?.metadata.image }
        var leader: NodeID { self.image?.topic(named: "numbers")?[0]?.leader ?? NodeID.none }
    }

    /// Calls `body` with a running cluster and the leader of its partition.
    private func run(_ settings: [String: String], _ body: (Scene, SimulatedNode) -> Void) throws {
        let world = World(seed: 7)
        let nodes = [1, 2, 3].map { (id: NodeID) in
            NodeShape(id: id, isBroker: id != 1, isController: id == 1, zone: "zone-\(id)")
        }
        let cluster = SimulatedCluster(ClusterShape(nodes: nodes, properties: settings), in: world)
        defer { cluster.close() }
        cluster.start()
        try #require(world.run(atMost: .seconds(30)) { cluster.isWhole })
        let scene = Scene(world: world, cluster: cluster, client: TestClient(cluster))
        defer { scene.client.close() }
        try #require(scene.client.createTopic("numbers", partitions: 1, replicas: 2) == .noError)
        world.run(for: .seconds(2))
        try #require(scene.leader != NodeID.none)
        body(scene, cluster.node(scene.leader))
    }

    @Test(
        "controlled.shutdown.enable makes a broker hand over its partitions before it stops", arguments: [true, false])
    func controlledShutdown(isEnabled: Bool) throws {
        try self.run(["controlled.shutdown.enable": "\(isEnabled)"]) { scene, leader in
            leader.shutDown()
            #expect(scene.world.run(atMost: .seconds(15)) { scene.leader != leader.id })
            #expect(scene.image?.brokers[leader.id]?.isInControlledShutdown == isEnabled)
        }
    }

    @Test(
        "auto.leader.rebalance.enable returns a partition to its preferred leader at the next check",
        arguments: [("true", "2", true), ("false", "2", false), ("true", "300", false)])
    func leaderRebalance(enable: String, interval: String, returns: Bool) throws {
        let settings = ["auto.leader.rebalance.enable": enable, "leader.imbalance.check.interval.seconds": interval]
        try self.run(settings) { scene, leader in
            leader.kill()
            #expect(scene.world.run(atMost: .seconds(15)) { scene.leader != leader.id })
            leader.start()
            #expect(scene.world.run(atMost: .seconds(15)) { scene.leader == leader.id } == returns)
        }
    }

    @Test(
        "replica.fetch.min.bytes delays the replication of small writes", arguments: [("1", true), ("100000", false)])
    func fetchBytesMin(size: String, isQuick: Bool) throws {
        try self.run(["replica.fetch.min.bytes": size]) { scene, _ in
            scene.client.write(10, to: "numbers")
            #expect(scene.world.run(atMost: .seconds(2)) { scene.client.acknowledged.count == 10 } == isQuick)
        }
    }

    @Test(
        "controller.quorum.fetch.timeout.ms limits how long a node follows an unresponsive leader",
        arguments: [("2000", true), ("20000", false)])
    func quorumFetchTimeout(timeout: String, isReplaced: Bool) throws {
        let world = World(seed: 8)
        var shape = ClusterShape.combined(3)
        shape.properties = ["controller.quorum.fetch.timeout.ms": timeout]
        let cluster = SimulatedCluster(shape, in: world)
        defer { cluster.close() }
        cluster.start()
        try #require(world.run(atMost: .seconds(30)) { cluster.isWhole })
        let leader = try #require(cluster.activeController)
        leader.pause()
        let hasSuccessor = world.run(atMost: .seconds(8)) {
            cluster.nodes.contains { $0.id != leader.id && $0.node?.quorum.leader == $0.id }
        }
        #expect(hasSuccessor == isReplaced)
    }
}
