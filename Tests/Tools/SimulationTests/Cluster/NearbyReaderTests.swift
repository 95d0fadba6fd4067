import Assembly
import Core
import Metadata
import Simulation
import Testing

@testable import Serving

@Suite struct NearbyReaderTests {
    private func last(_ world: World) -> Comment {
        "\(world.trace.last.suffix(60).map(\.line).joined(separator: "\n"))"
    }

    @Test("A reader whose follower became leader does not return to the former leader")
    func followerBecomesLeader() throws {
        let world = World(seed: 1)
        var shape = ClusterShape.combined(3)
        shape.properties["replica.selector.class"] = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
        let cluster = SimulatedCluster(shape, in: world)
        cluster.start()
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole }, self.last(world))
        let client = TestClient(cluster)
        #expect(client.createTopic("numbers", partitions: 1, replicas: 3) == .noError, self.last(world))
        let key = TopicPartition(topic: "numbers", partition: 0)
        func state() -> PartitionState? {
            cluster.nodes.compactMap { $0.node?.metadata.image.partition(key) }.max { $0.leaderEpoch < $1.leaderEpoch }
        }
        #expect(world.run(atMost: .seconds(30)) { state()?.isr.count == 3 }, self.last(world))
        let replicas = try #require(state()).replicas
        let (former, next) = (cluster.node(replicas[0]), cluster.node(replicas[1]))
        client.startReading("numbers", rack: next.shape.zone)
        client.write(3, to: "numbers")
        #expect(world.run(atMost: .seconds(30)) { client.read.count == 3 }, self.last(world))
        #expect(client.readFrom == next.id)

        // The former leader reaches only the client, and so does not learn that it was replaced.
        for other in cluster.nodes where other.id != former.id {
            world.network.cut(from: former.machine, to: other.machine)
            world.network.cut(from: other.machine, to: former.machine)
        }
        #expect(world.run(atMost: .seconds(60)) { state()?.leader == next.id }, self.last(world))
        client.write(3, to: "numbers")
        #expect(world.run(atMost: .seconds(60)) { client.read.count == 6 }, self.last(world))
        #expect(client.readFrom == next.id)
        next.kill()
        world.run(for: .seconds(5))
        #expect(client.resetCount == 0, self.last(world))
        #expect(client.read == (0..<6).map { "record \($0)" })
        client.close()
        cluster.close()
    }
}
