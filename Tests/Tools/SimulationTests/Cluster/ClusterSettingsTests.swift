import Core
import Metadata
import Raft
import Replicas
import Simulation
import Testing

@testable import Assembly
@testable import Broker
@testable import ControllerNode
@testable import Serving

/// Settings whose effect needs several nodes.
@Suite struct ClusterSettingsTests {
    /// Node 1 is the controller. Brokers 2 and 3 have the replicas of one partition.
    private struct Scene {
        let world: World
        let cluster: SimulatedCluster
        let client: TestClient

        var image: MetadataImage? { self.cluster.node(1).node?.metadata.image }
        var leader: NodeID { self.image?.topic(named: "numbers")?[0]?.leader ?? NodeID.none }
        var controller: SimulatedNode { self.cluster.node(1) }
        var follower: SimulatedNode { self.cluster.node(self.leader == 2 ? 3 : 2) }

        func delay(from sender: SimulatedNode, to receiver: SimulatedNode, by latency: Interval) {
            self.world.network.changeLink(from: sender.machine, to: receiver.machine) { $0.latency = latency }
        }

        /// Runs for `interval` and returns how often `value` has changed.
        func changeCount<Value: Equatable>(within interval: Interval, of value: () -> Value) -> Int {
            var (last, count) = (value(), 0)
            _ = self.world.run(atMost: interval) {
                let current = value()
                if current != last { count += 1 }
                last = current
                return false
            }
            return count
        }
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

// MARK: Timeouts

extension ClusterSettingsTests {
    @Test(
        "A broker joins over a slow link if its timeouts are long enough",
        arguments: ["controller.socket.timeout.ms", "socket.connection.setup.timeout.max.ms"], [50, 1000])
    func slowController(key: String, timeoutMs: Int) throws {
        try self.run([key: "\(timeoutMs)", "socket.connection.setup.timeout.ms": "50"]) { scene, broker in
            broker.kill()
            scene.delay(from: scene.controller, to: broker, by: .milliseconds(100))
            broker.start()
            #expect(scene.world.run(atMost: .seconds(15)) { scene.cluster.isWhole } == (timeoutMs > 100))
        }
    }

    @Test(
        "replica.socket.timeout.ms limits how long a follower waits for a response",
        arguments: [("100", false), ("30000", true)])
    func replicaTimeout(timeout: String, isCopied: Bool) throws {
        try self.run(["replica.socket.timeout.ms": timeout, "replica.fetch.wait.max.ms": "100"]) { scene, leader in
            let replica = scene.follower.node?.replicas.first
            scene.delay(from: leader, to: scene.follower, by: .milliseconds(300))
            scene.client.write(1, to: "numbers")
            #expect(scene.world.run(atMost: .seconds(3)) { replica?.figures.logEndOffset == 1 } == isCopied)
        }
    }

    @Test(
        "A broker ends if it cannot report a failed directory within log.dir.failure.timeout.ms",
        arguments: [("1000", false, true), ("30000", false, false), ("1000", true, false)])
    func directoryFailure(timeout: String, canReport: Bool, ends: Bool) throws {
        try self.run(["log.dir.failure.timeout.ms": timeout, "log.dirs": "/one,/two"]) { scene, leader in
            if !canReport { scene.controller.pause() }
            for replica in leader.node?.replicas ?? [] {
                leader.node?.parts.broker?.records.replication.storageWork.failures.report(replica)
            }
            #expect(scene.world.run(atMost: .seconds(3)) { !leader.isRunning } == ends)
        }
    }

    @Test(
        "controller.quorum.retry.backoff.ms delays the next request after a failure",
        arguments: [("20", true), ("20000", false)])
    func quorumRetryBackoff(backoff: String, isQuick: Bool) throws {
        try self.run([:]) { scene, broker in
            scene.controller.kill()
            broker.kill()
            broker.overrides = ["controller.quorum.retry.backoff.ms": backoff]
            broker.start()
            scene.world.run(for: .seconds(6))
            let end = broker.node?.quorum.logEndOffset
            scene.controller.start()
            #expect(scene.world.run(atMost: .seconds(3)) { broker.node?.quorum.logEndOffset != end } == isQuick)
        }
    }
}

// MARK: Sizes of responses

extension ClusterSettingsTests {
    @Test(
        "A follower catches up in steps of replica.fetch.response.max.bytes",
        arguments: [("1", 10), ("100000", 1)])
    func replicaResponseSize(size: String, stepCount: Int) throws {
        try self.run(["replica.fetch.response.max.bytes": size]) { scene, _ in
            let follower = scene.follower
            follower.kill()
            scene.client.write(10, to: "numbers")
            #expect(scene.world.run(atMost: .seconds(30)) { scene.client.acknowledged.count == 10 })
            follower.start()
            let count = scene.changeCount(within: .seconds(5)) {
                follower.node?.replicas.first?.figures.logEndOffset ?? 0
            }
            #expect(count == stepCount)
        }
    }

    @Test(
        "The metadata log is copied in steps of controller.quorum.fetch.max.bytes",
        arguments: [("1", 20..<100), ("100000", 1..<10)])
    func quorumResponseSize(size: String, stepCounts: Range<Int>) throws {
        try self.run(["controller.quorum.fetch.max.bytes": size]) { scene, broker in
            broker.kill()
            // An idle controller writes two batches per second.
            scene.world.run(for: .seconds(12))
            broker.start()
            let count = scene.changeCount(within: .seconds(1)) { broker.node?.quorum.logEndOffset }
            #expect(stepCounts.contains(count))
        }
    }

    @Test(
        "A snapshot is copied in steps of controller.quorum.fetch.snapshot.max.bytes",
        arguments: [("4", false), ("100000", true)])
    func snapshotResponseSize(size: String, isQuick: Bool) throws {
        let settings = [
            "controller.quorum.fetch.snapshot.max.bytes": size, "metadata.log.max.snapshot.interval.ms": "5000",
            "metadata.max.retention.bytes": "1",
        ]
        try self.run(settings) { scene, broker in
            let end = broker.node?.quorum.logEndOffset ?? 0
            broker.kill()
            #expect(scene.world.run(atMost: .seconds(30)) { (scene.controller.node?.quorum.logStartOffset ?? 0) > end })
            broker.start()
            let start = scene.world.now
            #expect(scene.world.run(atMost: .seconds(3)) { (broker.node?.quorum.logEndOffset ?? 0) > end })
            #expect((scene.world.now - start < .milliseconds(150)) == isQuick)
        }
    }
}
