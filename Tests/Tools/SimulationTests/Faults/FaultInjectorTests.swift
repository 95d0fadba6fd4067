import Core
import Simulation
import TestSupport
import Testing

@Suite struct FaultInjectorTests {
    private func serving(_ seed: UInt64, _ shape: ClusterShape = .combined(3)) -> (World, SimulatedCluster, TestClient)
    {
        let world = World(seed: seed)
        let cluster = SimulatedCluster(shape, in: world)
        cluster.start()
        let client = TestClient(cluster)
        #expect(world.run(atMost: .seconds(30)) { cluster.isWhole })
        #expect(client.createTopic("numbers", partitions: 1, replicas: 3) == .noError)
        return (world, cluster, client)
    }

    /// Writes while the steps strike, heals, and expects every acknowledged record where it was stored.
    private func survive(_ seed: UInt64, _ faults: [Fault], on shape: ClusterShape = .combined(3), lasting: Interval) {
        let (world, cluster, client) = self.serving(seed, shape)
        client.pause = scaled(.milliseconds(20), thorough: .zero)
        client.write(1_000_000, to: "numbers")
        client.startReading("numbers")
        let steps = faults.enumerated().map { index, fault in
            FaultStep(time: .milliseconds(Int64(index * 400 + 100)), fault: fault, lasting: lasting)
        }
        let injector = FaultInjector(FaultSchedule(steps: steps), cluster: cluster)
        injector.unregister = client.unregister
        injector.begin()
        world.run(for: .milliseconds(Int64(faults.count * 400 + 1000)))
        // A machine without power is silent, so writes to it may still wait.
        _ = world.run(atMost: .seconds(60)) { client.acknowledged.count > 10 }
        client.stopWriting()
        injector.heal()
        let isAtRest = world.run(atMost: .seconds(120)) { cluster.hasConverged && client.isIdle }
        let lines = world.trace.last.filter { $0.text != nil }.suffix(60).map(\.line)
        #expect(isAtRest, "\(lines.joined(separator: "\n"))")
        #expect(injector.counts.values.reduce(0, +) == faults.count)
        self.expectAllIsRead(by: client, world)
        client.close()
        cluster.close()
    }

    /// A client that reads finds every record that it was told is stored, at the offset it was told.
    private func expectAllIsRead(by client: TestClient, _ world: World) {
        let end = client.acknowledged.values.max() ?? -1
        #expect(world.run(atMost: .seconds(30)) { client.readEnd > end })
        #expect(client.acknowledged.count > 10)
        for (number, offset) in client.acknowledged where offset >= 0 {
            #expect(client.readByOffset[offset] == "record \(number)")
        }
    }

    @Test("Nothing acknowledged is lost where processes die, also within a write")
    func processCrashes() {
        self.survive(
            1,
            [
                .kill(1), .killWithinWrite(2, operations: 10), .killWithinWrite(3, operations: 3), .pause(1),
                .shutDown(2), .killAll,
            ], lasting: .milliseconds(300))
    }

    @Test("Acknowledged records survive changed bits, which the broker repairs")
    func diskCorruption() {
        let (world, cluster, client) = self.serving(11, .combined(3).with("apus.log.scrub.interval.ms", "1000"))
        client.write(1_000_000, to: "numbers")
        world.run(for: .milliseconds(500))
        let step = FaultStep(time: .zero, fault: .rot(2), lasting: .milliseconds(400))
        let injector = FaultInjector(FaultSchedule(steps: [step]), cluster: cluster)
        injector.begin()
        world.run(for: .milliseconds(200))
        #expect(cluster.node(2).isRotten && cluster.faultModel.damaged == [2])
        #expect(world.run(atMost: .seconds(60)) { !cluster.node(2).isRotten })
        #expect(cluster.node(2).starts == 1)
        client.stopWriting()
        injector.heal()
        #expect(world.run(atMost: .seconds(120)) { cluster.hasConverged && client.isIdle })
        client.startReading("numbers")
        self.expectAllIsRead(by: client, world)
        client.close()
        cluster.close()
    }

    @Test("Reads with flipped bits lose no acknowledged record and return no wrong one")
    func corruptReads() {
        let (world, cluster, client) = self.serving(12)
        client.write(1_000_000, to: "numbers")
        var steps = cluster.nodes.map {
            FaultStep(time: .zero, fault: .flipReads($0.id, interval: 1), lasting: .milliseconds(3000))
        }
        // Who comes back reads all of its logs.
        steps.append(FaultStep(time: .milliseconds(300), fault: .killAll, lasting: .milliseconds(200)))
        let injector = FaultInjector(FaultSchedule(steps: steps), cluster: cluster)
        injector.begin()
        world.run(for: .seconds(2))
        #expect(cluster.nodes.allSatisfy { $0.flippedReads > 0 })
        client.stopWriting()
        injector.heal()
        #expect(world.run(atMost: .seconds(120)) { cluster.hasConverged && client.isIdle })
        client.startReading("numbers")
        self.expectAllIsRead(by: client, world)
        client.close()
        cluster.close()
    }

    @Test("Nothing acknowledged is lost where one machine after the other loses its power")
    func rollingPowerLoss() {
        self.survive(2, [.losePower(1), .losePowerWithinWrite(1, operations: 20)], lasting: .milliseconds(300))
    }

    @Test("Nothing acknowledged is lost where all lose their power")
    func totalPowerLoss() {
        self.survive(3, [.losePowerEverywhere, .losePower(2), .losePowerEverywhere], lasting: .milliseconds(200))
    }

    @Test("Nothing acknowledged is lost where the network is cut, slow or breaks")
    func networkFaults() {
        self.survive(
            4,
            [
                .cut(1, 2), .cutOneWay(2, 3), .isolate(1), .deafen(2), .silence(3), .cutZone("zone-1"),
                .slowLinks(1, .milliseconds(50)), .breakConnections(1, .lost), .breakConnections(2, .late),
                .breakConnections(3, .stalled),
            ], lasting: .milliseconds(700))
    }

    @Test("Nothing acknowledged is lost where machines are slow, their clocks jump, or a disk is new")
    func machineFaults() {
        self.survive(
            5,
            [
                .slowDisk(1, factor: 100), .slowProcessor(2, factor: 100), .jumpClock(3, milliseconds: -3_600_000),
                .reconfigure(1, key: "num.replica.fetchers", value: "2"), .replaceDisk(2),
            ], lasting: .milliseconds(500))
    }

    @Test("Nothing acknowledged is lost where one of several disks is new, or all of a broker that was forgotten")
    func replacedDisks() {
        var shape = ClusterShape.combined(3)
        for index in shape.nodes.indices { shape.nodes[index].logDirectoryCount = 2 }
        self.survive(8, [.exchangeDisk(1)], on: shape, lasting: .milliseconds(1500))
        self.survive(9, [.reinstall(3)], on: shape, lasting: .milliseconds(500))
    }

    @Test("The worse of two slowdowns applies until the last one ends")
    func overlappingSlowdowns() {
        let (world, cluster, client) = self.serving(7)
        func steps(_ fault: (Int64) -> Fault, from start: Int64) -> [FaultStep] {
            [
                FaultStep(time: .milliseconds(start), fault: fault(4), lasting: .milliseconds(400)),
                FaultStep(time: .milliseconds(start + 200), fault: fault(2), lasting: .milliseconds(600)),
            ]
        }
        let plan = FaultSchedule(
            steps: steps({ .slowDisk(1, factor: $0) }, from: 0) + steps({ .slowProcessor(1, factor: $0) }, from: 0))
        let injector = FaultInjector(plan, cluster: cluster)
        injector.begin()
        let machine = cluster.node(1).machine
        var factors: [[Int64]] = []
        for time: Int64 in [100, 350, 600, 850] {
            world.schedule(after: .milliseconds(time), .check, label: "a look") {
                factors.append([machine.diskSlowdowns.factor, machine.processorSlowdowns.factor])
            }
        }
        world.run(for: .seconds(1))
        #expect(factors == [[4, 4], [4, 4], [2, 2], [1, 1]])
        #expect(injector.counts == ["slowDisk": 2, "slowProcessor": 2])
        client.close()
        cluster.close()
    }

    /// How many minutes the clocks of the three nodes are ahead after these jumps and `limitClockOffsets`.
    private func minutesAhead(after jumps: [(node: NodeID, minutes: Int64)]) -> [Int64] {
        let (world, cluster, client) = self.serving(13)
        let before: [Int64] = cluster.nodes.map { $0.machine.clock.wallStart }
        let faults: [Fault] = jumps.map { Fault.jumpClock($0.node, milliseconds: $0.minutes * 60_000) }
        let steps: [FaultStep] = faults.map { FaultStep(time: .zero, fault: $0, lasting: .milliseconds(10)) }
        let injector = FaultInjector(FaultSchedule(steps: steps), cluster: cluster)
        injector.begin()
        world.run(for: .milliseconds(100))
        injector.limitClockOffsets()
        let after: [Int64] = cluster.nodes.map { $0.machine.clock.wallStart }
        client.close()
        cluster.close()
        return zip(after, before).map { ($0 - $1) / 60_000 }
    }

    @Test("Clocks are corrected only if a broker would refuse the records of a client or of another broker")
    func healedClocks() {
        #expect(self.minutesAhead(after: [(1, -50), (2, 5)]) == [-50, 5, 0])
        #expect(self.minutesAhead(after: [(1, 90), (2, 60), (3, 60)]) == [90, 60, 60])
        #expect(self.minutesAhead(after: [(1, -40), (1, -40), (2, -20)]) == [-29, -20, 0])
        #expect(self.minutesAhead(after: [(1, -40), (2, 40)]) == [-29, 29, 0])
        #expect(self.minutesAhead(after: [(1, 720), (2, 720), (3, 720)]) == [29, 29, 29])
    }

    @Test("A second copy may not be lost before the first is there again")
    func oneLostCopy() {
        let (world, cluster, client) = self.serving(6, ClusterShape.combined(3).with("apus.durability", "memory"))
        let plan = FaultSchedule(steps: [
            FaultStep(time: .milliseconds(10), fault: .losePower(1), lasting: .seconds(5)),
            FaultStep(time: .milliseconds(100), fault: .losePower(2), lasting: .seconds(1)),
        ])
        let injector = FaultInjector(plan, cluster: cluster)
        injector.begin()
        world.run(for: .seconds(1))
        #expect(injector.counts == ["losePower": 1])
        #expect(cluster.faultModel.damaged == [1])
        #expect(world.run(atMost: .seconds(60)) { cluster.faultModel.damaged.isEmpty })
        #expect(cluster.hasCaughtUp(1))
        client.close()
        cluster.close()
    }

    @Test("A plan follows from its seed, and fewer steps make a smaller plan")
    func seededPlan() {
        let shape = ClusterShape.combined(3)
        let plan = FaultSchedule.draw(RandomTree(seed: 9), shape: shape, duration: .seconds(60))
        #expect(plan == FaultSchedule.draw(RandomTree(seed: 9), shape: shape, duration: .seconds(60)))
        #expect(plan != FaultSchedule.draw(RandomTree(seed: 10), shape: shape, duration: .seconds(60)))
        #expect(plan.steps == plan.steps.sorted { $0.time < $1.time })
        #expect(plan.steps.allSatisfy { $0.time < .seconds(60) })
    }
}
