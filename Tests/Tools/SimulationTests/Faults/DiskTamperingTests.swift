import Core
import SimulatedStorage
import Simulation
import TestSupport
import Testing

@Suite struct DiskTamperingTests {
    @Test(
        "A broker returns to the ISR and keeps what it cannot explain",
        arguments: usuallyFirst(4, of: DiskState.allCases))
    func returns(state: DiskState) {
        var shape = ClusterShape.combined(3)
        for index in shape.nodes.indices { shape.nodes[index].logDirectoryCount = 2 }
        let world = World(seed: 5)
        let cluster = SimulatedCluster(shape, in: world)
        cluster.start()
        let client = TestClient(cluster)
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole })
        // Each log directory gets one of the topics.
        for topic in ["first", "second"] {
            #expect(client.createTopic(topic, partitions: 1, replicas: 3) == .noError)
            let count = client.acknowledged.count + 5
            client.write(5, to: topic)
            #expect(world.run(atMost: .seconds(30)) { client.acknowledged.count == count })
        }
        let step = FaultStep(time: .zero, fault: .tamper(2, state), lasting: .seconds(20))
        let injector = FaultInjector(FaultSchedule(steps: [step]), cluster: cluster)
        injector.begin()
        world.run(for: .milliseconds(10))
        #expect(injector.counts == ["tamper": 1])
        if state == .unreadableDirectory { #expect(world.run(atMost: .seconds(15)) { cluster.isWhole }) }
        injector.heal()
        #expect(world.run(atMost: .seconds(60)) { cluster.hasConverged })
        #expect(cluster.node(2).tampering.complaint == nil)
        client.close()
        cluster.close()
    }

    @Test("The healing restarts a broker whose log directory failed during its start")
    func offlineSinceStart() {
        var shape = ClusterShape.combined(3)
        for index in shape.nodes.indices { shape.nodes[index].logDirectoryCount = 2 }
        let world = World(seed: 5)
        let cluster = SimulatedCluster(shape, in: world)
        cluster.start()
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole })
        let node = cluster.node(2)
        node.kill()
        node.disk.setUnreadable("/logs-2/meta.properties", true)
        node.start()
        node.disk.setUnreadable("/logs-2/meta.properties", false)
        #expect(node.isRunning && node.hasFailedLog)
        let starts = node.starts
        let injector = FaultInjector(FaultSchedule(steps: []), cluster: cluster)
        injector.begin()
        injector.heal()
        #expect(world.run(atMost: .seconds(60)) { cluster.isWhole })
        #expect(node.starts == starts + 1 && !node.hasFailedLog)
        cluster.close()
    }

    @Test("A broker says that its disk is full")
    func fullDisk() {
        let world = World(seed: 5)
        let cluster = SimulatedCluster(.combined(1), in: world)
        cluster.start()
        let client = TestClient(cluster)
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole })
        #expect(client.createTopic("first", partitions: 1, replicas: 1) == .noError)
        client.write(1_000_000, to: "first")
        #expect(world.run(atMost: .seconds(30)) { client.acknowledged.count > 5 })
        var failure: String?
        world.trace.sink = { if $0.line.contains("log directory has failed") { failure = $0.line } }
        let step = FaultStep(time: .zero, fault: .fillDisk(1, room: 0), lasting: .seconds(20))
        let injector = FaultInjector(FaultSchedule(steps: [step]), cluster: cluster)
        injector.begin()
        #expect(world.run(atMost: .seconds(10)) { failure != nil })
        #expect(failure?.contains(".log: the disk is full") == true, "\(failure ?? "")")
        withExtendedLifetime(injector) {}
        client.close()
        cluster.close()
    }
}
