import Assembly
import Core
import Metadata
import SimulatedStorage
import Simulation
import System
import TestSupport
import Testing
import Wire

@testable import Serving

@Suite struct SimulatedClusterTests {
    /// Three zones, each with a controller and a broker.
    private var separate: ClusterShape {
        let zones = ["zone-1", "zone-2", "zone-3"]
        let nodes = (zones + zones).enumerated().map { (index: Int, zone: String) -> NodeShape in
            let isController = index < zones.count
            return NodeShape(
                id: NodeID(Int32(index + 1)), isBroker: !isController, isController: isController, zone: zone)
        }
        return ClusterShape(nodes: nodes)
    }

    private func last(_ world: World) -> Comment {
        "\(world.trace.last.suffix(60).map(\.line).joined(separator: "\n"))"
    }

    @Test("Three nodes elect a controller, register and serve")
    func combinedNodes() throws {
        let world = World(seed: 1)
        let cluster = SimulatedCluster(.combined(3), in: world)
        cluster.start()
        let whole = world.run(atMost: .seconds(30)) { cluster.isWhole }
        #expect(whole, self.last(world))
        cluster.close()
    }

    @Test("Separate controllers and brokers serve, too")
    func separateRoles() throws {
        let world = World(seed: 2)
        let cluster = SimulatedCluster(self.separate, in: world)
        cluster.start()
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole }, self.last(world))
        cluster.close()
    }

    @Test("A follower has num.replica.fetchers connections to a leader, also where that is changed later")
    func fetcherCount() {
        let world = World(seed: 3)
        let cluster = SimulatedCluster(.combined(2), in: world)
        cluster.start()
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole }, self.last(world))
        let client = TestClient(cluster)
        #expect(client.createTopic("numbers", partitions: 12, replicas: 2) == .noError, self.last(world))
        world.run(for: .seconds(3))
        #expect(cluster.nodes.map { $0.node?.fetchSessionCount } == [1, 1])
        client.alterBrokers("num.replica.fetchers", to: "2")
        world.run(for: .seconds(3))
        // The session that was left is kept until its place is needed.
        #expect(cluster.nodes.map { $0.node?.fetchSessionCount } == [3, 3])
        #expect(world.run(atMost: .seconds(10)) { cluster.hasConverged }, self.last(world))
        client.close()
        cluster.close()
    }

    /// Writes while each node is killed and started again, and reads everything.
    private func rollingKills(seed: UInt64, count: Int) -> (world: World, read: [String], failed: Int) {
        let world = World(seed: seed)
        let cluster = SimulatedCluster(.combined(3), in: world)
        cluster.start()
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole }, self.last(world))
        let client = TestClient(cluster)
        #expect(client.createTopic("numbers", partitions: 1, replicas: 3) == .noError, self.last(world))
        client.write(count, to: "numbers")
        client.startReading("numbers")
        for node in cluster.nodes {
            world.run(for: .milliseconds(100))
            node.kill()
            world.run(for: .seconds(2))
            node.start()
            #expect(world.run(atMost: .seconds(30)) { cluster.isWhole }, self.last(world))
            world.run(for: .seconds(2))
        }
        #expect(world.run(atMost: .seconds(60)) { client.isIdle && client.read.count >= count }, self.last(world))
        let result = (world, client.read, client.failed.count)
        client.close()
        cluster.close()
        return result
    }

    @Test("What is written while every node is killed in turn is read once and in order")
    func recordsSurviveKills() throws {
        let count = scaled(300, thorough: 2000)
        let run = self.rollingKills(seed: 3, count: count)
        #expect(run.failed == 0)
        #expect(run.read == (0..<count).map { "record \($0)" })
    }

    @Test("The same seed gives the same trace, another seed another")
    func deterministicTrace() throws {
        let count = scaled(10, thorough: 200)
        let one = self.rollingKills(seed: 4, count: count)
        let two = self.rollingKills(seed: 4, count: count)
        #expect(one.world.trace.hash == two.world.trace.hash)
        #expect(one.world.eventCount == two.world.eventCount)
        let other = self.rollingKills(seed: 5, count: count)
        #expect(one.world.trace.hash != other.world.trace.hash)
    }

    /// Cuts off the zone of the active controller, and expects its brokers to be fenced in time, and them alone.
    private func cutActiveZone(_ shape: ClusterShape, seed: UInt64) throws {
        let world = World(seed: seed)
        let cluster = SimulatedCluster(shape, in: world)
        cluster.start()
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole }, self.last(world))
        world.run(for: .milliseconds(Int64(seed) * 1300))
        let zone = try #require(cluster.activeController).shape.zone
        let cut = FaultStep(time: .zero, fault: .cutZone(zone), lasting: .seconds(60))
        let injector = FaultInjector(FaultSchedule(steps: [cut]), cluster: cluster)
        injector.begin()
        let outside = cluster.nodes.filter { $0.shape.zone != zone }
        let lost = cluster.nodes.filter { $0.shape.zone == zone && $0.shape.isBroker }.map(\.id)
        // The session's 9 s, and one.
        let isFenced = world.run(atMost: .seconds(10)) {
            outside.contains { node in lost.allSatisfy { node.node?.metadata.image.brokers[$0]?.isFenced == true } }
        }
        #expect(isFenced, "seed \(seed): \(self.last(world))")
        world.run(for: .seconds(5))
        #expect(injector.counts == ["cutZone": 1])
        for node in outside {
            let brokers = try #require(node.node).metadata.image.brokers.values
            #expect(brokers.filter(\.isFenced).map(\.id).sorted() == lost, "seed \(seed)")
        }
        cluster.close()
    }

    @Test(
        "A zone that is cut off with the active controller is fenced in time",
        arguments: 1...scaled(1, thorough: 3) as ClosedRange<UInt64>)
    func activeZoneCut(seed: UInt64) throws {
        try self.cutActiveZone(.combined(3), seed: seed)
    }

    @Test(
        "Brokers that are cut off with the active controller are fenced in time",
        arguments: 1...scaled(1, thorough: 3) as ClosedRange<UInt64>)
    func activeBrokersCut(seed: UInt64) throws {
        try self.cutActiveZone(self.separate, seed: seed)
    }

    @Test("A node that leaves before it opened its logs does not say that they are clean after a crash")
    func earlyShutdown() throws {
        let world = World(seed: 8)
        let cluster = SimulatedCluster(.combined(3), in: world)
        cluster.start()
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole }, self.last(world))
        let client = TestClient(cluster)
        #expect(client.createTopic("numbers", partitions: 1, replicas: 3) == .noError)
        let node = cluster.nodes[0]
        #expect(world.run(atMost: .seconds(30)) { node.node?.replicas.count == 1 }, self.last(world))
        for node in cluster.nodes { node.kill() }
        func leaves() throws -> Bool {
            node.shutDown()
            #expect(world.run(atMost: .seconds(60)) { !node.isRunning }, self.last(world))
            return try node.disk.attributes("/logs/.kafka_cleanshutdown") != nil
        }
        // Alone it finds no controller, and so does not know which logs are its own.
        node.start()
        world.run(for: .seconds(1))
        #expect(try !leaves())
        cluster.start()
        // By the metadata the nodes serve already: as the processes that were killed.
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole }, self.last(world))
        #expect(node.node?.replicas.count == 1)
        #expect(try leaves())
        client.close()
        cluster.close()
    }
}
