import Assembly
import Configuration
import ControllerNode
import Core
import Log
import Metadata
import Operations
import Raft
import SimulatedStorage
import Simulation
import System
import TestSupport
import Testing

@testable import Serving

/// A majority of the voters is lost, and an operator recovers the quorum.
struct QuorumRecoveryScenarios {
    /// A cluster whose partition `numbers-0` gets numbered records.
    private final class Site {
        let world: World
        let cluster: SimulatedCluster
        let client: TestClient
        private var count = 0

        init(_ shape: ClusterShape, seed: UInt64, replicas: Int16 = 3) throws {
            self.world = World(seed: seed)
            // The records have a timestamp of 1970.
            let shape = shape.with("log.retention.ms", "-1").with("apus.log.stray.delete.delay.ms", "0")
            self.cluster = SimulatedCluster(shape, in: self.world)
            self.client = TestClient(self.cluster)
            self.cluster.start()
            try self.wait("all nodes serve") { self.cluster.isWhole }
            try #require(self.client.createTopic("numbers", partitions: 1, replicas: replicas) == .noError)
            try self.write()
        }

        func close() {
            self.client.close()
            self.cluster.close()
        }

        var state: PartitionState? {
            self.cluster.running.compactMap { $0.node?.metadata.image }.max { $0.lastOffset < $1.lastOffset }?
                .partition(TopicPartition(topic: "numbers", partition: 0))
        }

        func wait(_ what: String, _ condition: () -> Bool) throws {
            let isMet = self.world.run(atMost: .seconds(120), until: condition)
            try #require(isMet, "\(what)\n\(self.world.trace.last.suffix(60).map(\.line).joined(separator: "\n"))")
        }

        func write() throws {
            self.count += 10
            self.client.write(10, to: "numbers")
            try self.wait("the records are acknowledged") { self.client.acknowledged.count == self.count }
        }

        /// Kills all nodes, and gives them the configs of a dynamic quorum.
        func stop() {
            let servers = self.cluster.nodes.filter(\.shape.isController).map {
                "\($0.machine.address):\(ClusterShape.controllerPort)"
            }
            for node in self.cluster.nodes {
                node.kill()
                node.overrides["controller.quorum.voters"] = ""
                node.overrides["controller.quorum.bootstrap.servers"] = servers.joined(separator: ",")
                node.overrides["controller.quorum.auto.join.enable"] = "\(node.shape.isController)"
            }
        }

        func wipe(_ id: NodeID, keepingPartitions: Bool = false) throws {
            let node = self.cluster.node(id)
            if keepingPartitions { try node.disk.removeTree("/metadata") } else { node.disk.restartWithNewDisk() }
            var random = SeededRandom(seed: UInt64(id.rawValue))
            _ = try StorageFormatter(
                configuration: node.configuration(), clusterID: self.cluster.clusterID, quorum: .none,
                ignoresFormatted: true, fileSystem: node.disk
            ).format(now: 0, using: &random)
        }

        func stopped(_ id: NodeID) throws -> StoppedNode {
            try StoppedNode(self.cluster.node(id).configuration(), fileSystem: self.cluster.node(id).disk)
        }

        /// Applies the plan for these nodes, and starts them unless they are `late`.
        func recover(_ ids: [NodeID], late: [NodeID] = []) throws -> RecoveryPlan {
            let plan = try RecoveryPlan(ids.map { try self.stopped($0).report(now: 0) })
            for id in ids {
                _ = try self.stopped(id).apply(plan)
                if !late.contains(id) { self.cluster.node(id).start() }
            }
            return plan
        }

        /// Starts the other nodes, and expects all records, and a quorum that survives the loss of its first voter.
        func finish(_ plan: RecoveryPlan) throws {
            self.cluster.start()
            try self.wait("all nodes are ready") {
                self.cluster.isWhole && self.state?.isUnderReplicated == false && self.state?.hasLeader == true
                    && self.cluster.nodes.allSatisfy { $0.node?.quorum.voters.members.count == 3 }
            }
            try self.write()
            self.cluster.node(plan.voter.key.id).kill()
            try self.write()
            self.client.startReading("numbers")
            try self.wait("all records are read") { self.client.read.count >= self.count }
            #expect(self.client.read == (0..<self.count).map { "record \($0)" })
            #expect(self.client.createTopic("afterwards", partitions: 1, replicas: 1) == .noError)
        }
    }

    @Test(
        "One of three nodes has all records for the two that were wiped", arguments: [false, true],
        usuallyFirst(1, of: [1, 2, 3]))
    func twoWiped(isDynamic: Bool, survivor: Int32) throws {
        var shape = ClusterShape.combined(3)
        if isDynamic { shape.voterPlan = VoterPlan(initialVoters: [1, 2, 3], pause: .seconds(1)) }
        let site = try Site(shape, seed: UInt64(survivor))
        defer { site.close() }
        site.stop()
        let lost = site.cluster.nodes.map(\.id).filter { $0 != NodeID(survivor) }
        for id in lost { try site.wipe(id) }
        let plan = try site.recover([NodeID(survivor)])
        #expect(plan.lostVoters == lost)
        try site.finish(plan)
    }

    @Test(
        "A broker ends under restored controllers that have passed its offsets, and serves with their newest disks",
        arguments: [(0, false), (1, false), (2, false), (1, true)], [false, true])
    func restoredControllers(since: (restarts: Int, hasSnapshots: Bool), keepsRunning: Bool) throws {
        var shape = ClusterShape.combined(4)
        for index in shape.nodes.indices {
            shape.nodes[index].isBroker = index == 3
            shape.nodes[index].isController = index != 3
        }
        let site = try Site(since.hasSnapshots ? shape.withFrequentSnapshots : shape, seed: 1, replicas: 1)
        defer { site.close() }
        let broker = site.cluster.node(4)
        let controllers = site.cluster.nodes.filter(\.shape.isController)
        func restart(from copies: [DiskCopy]) {
            for node in controllers { node.kill() }
            for (node, copy) in zip(controllers, copies) { copy.restore(on: node) }
            for node in controllers { node.start() }
        }
        let backups = controllers.map { DiskCopy(of: $0, withMetadata: true) }
        for _ in 0..<since.restarts {
            let term = broker.node?.metadata.image.term
            restart(from: [])
            try site.wait("the broker is in the next term") { broker.node?.metadata.image.term != term }
        }
        try #require(site.client.createTopic("later", partitions: 1, replicas: 1) == .noError)
        try site.write()
        site.world.run(for: .milliseconds(100))
        if keepsRunning { broker.pause() } else { broker.kill() }
        let newest = controllers.map { DiskCopy(of: $0, withMetadata: true) }
        restart(from: backups)
        site.world.run(for: .seconds(20))
        broker.resume()
        for _ in 0..<2 {
            if !broker.isRunning { broker.start() }
            // That is less than the timeout of a registration.
            try #require(site.world.run(atMost: .seconds(20)) { !broker.isRunning })
        }
        #expect(broker.disk.content(of: "/logs/later-0/partition.metadata") != nil)
        restart(from: newest)
        try broker.disk.removeTree("/metadata/__cluster_metadata-0")
        broker.start()
        try site.write()
    }

    @Test("Outdated metadata neither elects its outdated leader nor has a newer topic deleted")
    func outdatedMetadata() throws {
        let site = try Site(.combined(3), seed: 1)
        defer { site.close() }
        let behind = try #require(site.state).leader
        site.cluster.node(behind).kill()
        try site.write()
        try #require(site.client.createTopic("later", partitions: 1, replicas: 3) == .noError)
        let others = site.cluster.nodes.filter { $0.id != behind }
        try site.wait("the replicas exist") { others.allSatisfy { !$0.disk.files(under: "/logs/later-0").isEmpty } }
        for node in others { node.shutDown() }
        try site.wait("they have stopped") { site.cluster.running.isEmpty }
        site.stop()
        for node in others { try site.wipe(node.id, keepingPartitions: true) }
        let plan = try site.recover([behind] + others.map(\.id), late: others.map(\.id))
        #expect(plan.source.id == behind && plan.unknownLogs.map(\.node) == others.map(\.id))
        // The outdated leader returns alone. Among several live replicas, the controller would find the best log itself.
        try site.wait("the outdated leader serves") { site.cluster.node(behind).node?.health.isServing == true }
        site.world.run(for: .seconds(20))
        #expect(site.state?.hasLeader == false)
        try site.finish(plan)
        for node in others {
            let files = node.disk.files(under: "/logs/later-0.")
            #expect(files.contains { $0.hasSuffix("/partition.metadata") })
            #expect(!files.contains { $0.hasSuffix("/apus-deletable") })
        }
    }

    @Test("The log of a broker replaces all controllers, also with cloud topics", arguments: [false, true])
    func fromBroker(isCloud: Bool) throws {
        var shape = ClusterShape(
            nodes: (1...6).map { NodeShape(id: NodeID($0), isBroker: $0 > 3, isController: $0 <= 3, zone: "zone-1") })
        if isCloud { shape = shape.withObjectStore.with("apus.log.storage", "cloud") }
        let site = try Site(shape, seed: 1, replicas: isCloud ? 1 : 3)
        defer { site.close() }
        #expect(site.cluster.node(4).node?.metadata.image.isCloudTopic("numbers") == isCloud)
        site.stop()
        for id: NodeID in [1, 2, 3] { try site.wipe(id) }
        let plan = try site.recover([2, 4, 5, 6])
        #expect(plan.voter.key.id == 2 && plan.source.id > 3)
        try site.finish(plan)
    }

    @Test("A voter that has served yields to old voters that start before it, and does not begin its plan twice")
    func servedVoter() throws {
        var shape = ClusterShape.combined(3)
        shape.voterPlan = VoterPlan(initialVoters: [1, 2, 3], pause: .seconds(1))
        let site = try Site(shape, seed: 1)
        defer { site.close() }
        site.stop()
        let plan = try site.recover([1])
        try site.wait("the voter leads the partition") { site.state?.leader == 1 }
        let voter = site.cluster.node(1)
        voter.kill()
        for id: NodeID in [2, 3] { site.cluster.node(id).start() }
        site.world.run(for: .seconds(5))
        voter.start()
        try site.wait("the voter has stopped") { !voter.isRunning }
        #expect(site.cluster.running.count == 2)
        for id: NodeID in [2, 3] { site.cluster.node(id).kill() }
        voter.start()
        site.world.run(for: .seconds(5))
        #expect(voter.isRunning)
        voter.kill()
        try voter.disk.removeTree("/metadata/__cluster_metadata-0")
        #expect(throws: RecoveryError.self) { try site.stopped(1).apply(plan) }
    }

    @Test("An old voter that turns up stops until it has the plan")
    func lateVoters() throws {
        let site = try Site(.combined(3), seed: 1)
        defer { site.close() }
        site.stop()
        let plan = try site.recover([1])
        try site.wait("the voter leads the partition") { site.state?.leader == 1 }
        site.cluster.node(2).start()
        try site.wait("it has stopped") { !site.cluster.node(2).isRunning }
        for id: NodeID in [2, 3] { #expect(try site.stopped(id).apply(plan).isChanged) }
        try site.finish(plan)
    }
}
