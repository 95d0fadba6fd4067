import Assembly
import Core
import Metadata
import Replicas
import Simulation
import TestSupport
import Testing

/// Silent and grey nodes with the default timeouts. All times are virtual.
struct FailoverScenarios {
    private let split = ClusterShape.brokers(3).with(ClusterShape.silenceKey, "1000")
    private let combined = ClusterShape.combined(3).with(ClusterShape.silenceKey, "1000")

    /// A topic with a record, in a cluster whose brokers have heard each other.
    private func events(_ s: Scenario, on replicas: [NodeID], _ settings: [String: String] = [:]) throws
        -> TopicPartition
    {
        let events = try s.topic("events", on: replicas, settings)
        try s.write(to: events)
        try s.pass(.seconds(2))
        return events
    }

    /// Waits until the leader works without a broker, writes a record, and returns how long the wait took.
    private func failover(_ s: Scenario, of partition: TopicPartition, from broker: NodeID) throws -> Interval {
        let time = try s.wait(until: "\(partition) works without broker \(broker)") {
            guard let state = s.committedMetadata.partition(partition), state.hasLeader, !state.isr.contains(broker)
            else { return false }
            return s.replica(of: partition, on: state.leader)?.isr == state.isr.sorted()
        }
        try s.write(to: partition)
        return time
    }

    @Test(
        "A silent leader or follower is replaced after about one threshold",
        arguments: usuallyFirst(1, of: [Fault.pause(1), .isolate(1), .losePower(1), .deafen(1)]),
        [[1, 2, 3], [2, 1, 3]])
    func silentBroker(fault: Fault, replicas: [NodeID]) throws {
        try Scenario.run(self.split) { s in
            let events = try self.events(s, on: replicas)
            try s.inflict(fault)
            #expect(try self.failover(s, of: events, from: 1) < .milliseconds(1500))
            #expect(try s.metadata(of: events, at: 2).brokers == [2, 3])
        }
    }

    @Test("A silent active controller that also leads is replaced within two thresholds")
    func silentController() throws {
        try Scenario.run(self.combined, times: scaled(1, thorough: 8)) { s in
            let active = try #require(s.controller)
            let events = try self.events(s, on: [active] + [1, 2, 3].filter { $0 != active })
            try s.inflict(.pause(active))
            #expect(try self.failover(s, of: events, from: active) < .seconds(2))
        }
    }

    @Test(
        "Brokers that are not voters find the new controller when a zone with the old one falls silent",
        .enabled(if: isThorough))
    func silentZone() throws {
        let nodes = (0..<9).map { (index: Int32) in
            NodeShape(id: NodeID(index + 1), isBroker: index >= 3, isController: index < 3, zone: "\(index % 3 + 1)")
        }
        try Scenario.run(
            ClusterShape(nodes: nodes).with(ClusterShape.silenceKey, "1000"), times: scaled(1, thorough: 4)
        ) { s in
            let active = try #require(s.controller)
            let (one, two) = (NodeID(active.rawValue + 3), NodeID(active.rawValue + 6))
            let events = try self.events(s, on: [one] + [4, 5, 6].filter { $0 != one })
            try s.inflict(.pause(active), .pause(one), .pause(two))
            #expect(try self.failover(s, of: events, from: one) < .seconds(2))
            #expect(try s.wait(until: "both are fenced") { !s.committedMetadata.isActive(two) } < .milliseconds(200))
        }
    }

    @Test(
        "A grey leader or follower is left out until it has been well for 30 thresholds",
        arguments: usuallyFirst(1, of: [Fault.hangFlushes(1), .hangWrites(1), .cutFromPeers(1)]),
        usuallyFirst(1, of: [[1, 2, 3], [2, 1, 3]]))
    func greyBroker(fault: Fault, replicas: [NodeID]) throws {
        try Scenario.run(self.split.with("leader.imbalance.check.interval.seconds", "1")) { s in
            let events = try self.events(s, on: replicas)
            try s.inflict(fault)
            _ = s.beginWrite(to: events, at: replicas[0])
            #expect(try self.failover(s, of: events, from: 1) < .milliseconds(2500))
            try s.pass(.seconds(3))
            #expect(s.node(1).node?.status.readinessProblem != nil)
            try s.heal()
            try s.pass(.seconds(25))
            #expect(try s.leader(of: events) == 2)
            try s.wait(until: "it is back") {
                let state = s.committedMetadata.partition(events)
                return state?.leader == replicas[0] && state?.isr.count == 3
            }
        }
    }

    @Test("A broker whose writes of records hang is fenced, although its loops and its metadata log work")
    func hungWriter() throws {
        try Scenario.run(self.split) { s in
            let events = try self.events(s, on: [1, 2, 3])
            try s.inflict(.hangWrites(1))
            _ = s.beginWrite(to: events, at: 1)
            #expect(try self.failover(s, of: events, from: 1) < .milliseconds(2500))
            #expect(s.committedMetadata.fencedSuspects == [1])
        }
    }

    @Test(
        "A leader whose only disk hangs is replaced, whether or not it is the active controller",
        arguments: usuallyFirst(1, of: [true, false]), [true, false])
    func hungOnlyDisk(isActive: Bool, hangsWrites: Bool) throws {
        var shape = self.combined
        for index in shape.nodes.indices { shape.nodes[index].hasMetadataDirectory = false }
        try Scenario.run(shape, times: scaled(1, thorough: 4)) { s in
            let active = try #require(s.node(1).node?.health.controller)
            let node = try isActive ? active : self.follower(s)
            let events = try self.events(s, on: [node] + [1, 2, 3].filter { $0 != node })
            try s.inflict(hangsWrites ? .hangWrites(node) : .hangFlushes(node))
            _ = s.beginWrite(to: events, at: node)
            #expect(try self.failover(s, of: events, from: node) < .seconds(3))
            try s.pass(.seconds(12))
            #expect(s.committedMetadata.partition(events)?.isr.contains(node) == false)
            // An active controller whose writes work has read its own demotion.
            let status = try #require(s.node(node).node?.status)
            #expect((status.image.partition(events)?.leader == node) == (hangsWrites || !isActive))
            #expect(status.broker?.standsAside == true)
            try s.heal()
            try s.wait(until: "it serves again") { s.node(node).node?.status.broker?.standsAside == false }
        }
    }

    @Test("A broker names a hung log directory, with and without the fast failover", arguments: ["0", "1000"])
    func hungDirectory(silence: String) throws {
        try Scenario.run(self.split.with(ClusterShape.silenceKey, silence)) { s in
            let events = try self.events(s, on: [1, 2, 3])
            try s.inflict(.hangWrites(1))
            _ = s.beginWrite(to: events, at: 1)
            try s.pass(.seconds(4))
            #expect(s.node(1).node?.status.hungDirectories.isEmpty == true)
            try s.wait(until: "it is named") { s.node(1).node?.status.hungDirectories.isEmpty == false }
            let status = try #require(s.node(1).node?.status)
            for path in status.hungDirectories { #expect(status.healthProblem.contains("directory \(path) hangs")) }
            #expect(status.readinessProblem != nil)
            #expect(s.node(2).node?.status.hungDirectories.isEmpty == true)
            try s.heal()
            try s.wait(until: "it works again") { s.node(1).node?.status.hungDirectories.isEmpty == true }
        }
    }

    @Test("Writes do not wait for a demoted follower that still fetches, until the ISR needs it")
    func demotedFollower() throws {
        try Scenario.run(self.split) { s in
            let events = try self.events(s, on: [2, 1, 3])
            try s.inflict(.cutFromPeers(1))
            _ = try self.failover(s, of: events, from: 1)
            let without = s.committedMetadata.partition(events)
            try s.heal()
            try s.wait(until: "it has caught up") { s.replica(of: events, on: 1)?.logEndOffset == 2 }
            try s.write(to: events)
            try s.pass(.milliseconds(500))
            #expect(s.committedMetadata.partition(events) == without)
            try s.inflict(.kill(3))
            try s.wait(until: "it stands in") { s.replica(of: events, on: 2)?.isr == [1, 2] }
            try s.write(to: events)
        }
    }

    @Test(
        "Faults that are short or common move no leader",
        arguments: usuallyFirst(
            2,
            of: [
                ([.pause(1)], 450), ([.pauseAll], 1200), ([.pauseAll], 5000),
                ([.hangFlushes(1), .hangFlushes(2), .hangFlushes(3)], 1900),
                ([1, 2, 3].map { Fault.slowDisk($0, factor: 5000) }, 20_000),
                ([1, 2, 3].map(Fault.cutFromPeers), 8000),
            ] as [([Fault], Int64)]))
    func noFalseVerdict(faults: [Fault], milliseconds: Int64) throws {
        try Scenario.run(self.combined, times: scaled(1, thorough: 2)) { s in
            let events = try self.events(s, on: [1, 2, 3])
            let before = s.committedMetadata.partition(events)
            for fault in faults { try s.inflict(fault) }
            try s.pass(.milliseconds(milliseconds))
            try s.heal()
            try s.pass(.seconds(3))
            #expect(s.committedMetadata.partition(events) == before)
        }
    }

    @Test("An unclean election waits until the session of the silent leader would have expired")
    func noEarlyUnclean() throws {
        try Scenario.run(self.split.with("replica.lag.time.max.ms", "500")) { s in
            let settings = ["unclean.leader.election.enable": "true", "min.insync.replicas": "1"]
            let events = try self.events(s, on: [1, 2], settings)
            try s.inflict(.kill(2))
            try s.write(to: events)
            try s.inflict(.pause(1))
            try s.undo(.kill(2))
            try s.wait(until: "it has no leader") { s.committedMetadata.partition(events)?.hasLeader == false }
            let time = try s.wait(until: "2 leads") { s.committedMetadata.partition(events)?.leader == 2 }
            #expect(time > .seconds(5) && time < .seconds(9))
        }
    }

    @Test(
        "A hung broker holds off an unclean election only where it has all committed records", .enabled(if: isThorough))
    func hungReplica() throws {
        try Scenario.run(self.split.with("replica.lag.time.max.ms", "500")) { s in
            let settings = ["unclean.leader.election.enable": "true", "min.insync.replicas": "1"]
            let behind = try self.events(s, on: [2, 1, 3], settings)
            let complete = try s.topic("complete", on: [1, 3], settings)
            try s.inflict(.kill(3))
            try s.write(to: complete)
            try s.inflict(.hangWrites(1))
            try s.append(to: behind)
            _ = try self.failover(s, of: behind, from: 1)
            try s.wait(until: "1 is fenced") { s.committedMetadata.fencedSuspects == [1] }
            try s.inflict(.kill(2))
            try s.wait(until: "it has no leader") { s.committedMetadata.partition(behind)?.hasLeader == false }
            try s.undo(.kill(3))
            try s.wait(until: "it has a leader") { s.committedMetadata.partition(behind)?.hasLeader == true }
            #expect(s.committedMetadata.partition(behind)?.leader == 3)
            try s.pass(.seconds(20))
            #expect(s.committedMetadata.fencedSuspects == [1])
            #expect(s.committedMetadata.partition(complete)?.hasLeader == false)
        }
    }

    /// A node that is not the active controller.
    private func follower(_ s: Scenario) throws -> NodeID {
        try #require([1, 2, 3].first { s.node($0).node?.health.controller != $0 } as NodeID?)
    }

    private func problem(of node: NodeID, _ s: Scenario) -> String? { s.node(node).node?.status.readinessProblem }

    @Test(
        "A node is not ready while its metadata log hangs: a follower in a write, the active controller in a flush",
        arguments: [(false, "0"), (false, "1000"), (true, "0")])
    func hungMetadataLog(isActive: Bool, silence: String) throws {
        var shape = self.combined.with(ClusterShape.silenceKey, silence)
        for index in shape.nodes.indices { shape.nodes[index].hasMetadataDirectory = false }
        try Scenario.run(shape) { s in
            let active = try #require(s.node(1).node?.health.controller)
            let node = try isActive ? active : self.follower(s)
            try s.wait(until: "it is ready") { self.problem(of: node, s) == nil }
            try s.inflict(isActive ? .hangFlushes(node) : .hangWrites(node))
            let time = try s.wait(until: "it is not ready") { self.problem(of: node, s) != nil }
            #expect(time < .seconds(isActive ? 2 : 4))
            #expect(self.problem(of: node, s)?.contains("disk of its metadata log") == true)
            try s.heal()
            try s.wait(until: "it is ready again") { self.problem(of: node, s) == nil }
        }
    }

    @Test(
        "Without the fast failover, a broker whose metadata log hangs is fenced when its session expires",
        arguments: [true, false])
    func hungMetadataLogEndsSession(hangsWrites: Bool) throws {
        var shape = self.combined.with(ClusterShape.silenceKey, "0")
        for index in shape.nodes.indices { shape.nodes[index].hasMetadataDirectory = false }
        try Scenario.run(shape) { s in
            let node = try self.follower(s)
            try s.wait(until: "it is ready") { self.problem(of: node, s) == nil }
            try s.inflict(hangsWrites ? .hangWrites(node) : .hangFlushes(node))
            try s.wait(until: "it is fenced") { s.committedMetadata.brokers[node]?.isFenced == true }
            try s.heal()
            try s.wait(until: "it is back") { s.committedMetadata.isActive(node) }
        }
    }

    @Test(
        "A node that was fenced during a pause is not ready with the metadata from before it",
        arguments: [("1000", Interval.seconds(4)), ("200", Interval.milliseconds(50))])
    func readyAfterPause(silence: String, timeFenced: Interval) throws {
        try Scenario.run(self.combined.with(ClusterShape.silenceKey, silence)) { s in
            let follower = try self.follower(s)
            _ = try self.events(s, on: [1, 2, 3])
            try s.inflict(.pause(follower))
            try s.wait(until: "it is fenced") { s.committedMetadata.brokers[follower]?.isFenced == true }
            try s.pass(timeFenced)
            try s.heal()
            try s.wait(until: "it is ready again") { self.problem(of: follower, s) == nil }
            #expect(s.committedMetadata.brokers[follower]?.isFenced == false)
        }
    }

    @Test(
        "A consumer of a healthy broker is told to ask for metadata", arguments: usuallyFirst(1, of: ["all", "none"]))
    func nudge(audience: String) throws {
        try Scenario.run(self.split.with("apus.failover.nudge", audience)) { s in
            let events = try self.events(s, on: [2, 1, 3])
            try s.inflict(.pause(1))
            _ = try self.failover(s, of: events, from: 1)
            try s.pass(.milliseconds(200))
            let error = try s.result(of: s.beginRead(of: events, at: 2))
            #expect(error == (audience == "all" ? .notLeaderOrFollower : .noError))
            try s.pass(.seconds(10))
            #expect(try s.result(of: s.beginRead(of: events, at: 2)) == .noError)
        }
    }

    @Test(
        "Only an idempotent producer is told to ask for metadata, because another one's batches could pass each other")
    func nudgeOfProducers() throws {
        try Scenario.run(self.split) { s in
            let events = try self.events(s, on: [2, 1, 3])
            try s.inflict(.pause(1))
            _ = try self.failover(s, of: events, from: 1)
            try s.pass(.milliseconds(200))
            #expect(try s.result(of: s.beginWrite(to: events, at: 2)) == .noError)
            #expect(try s.result(of: s.beginWrite(s.idempotentBatch(), to: events, at: 2)) == .notLeaderOrFollower)
        }
    }

    @Test("A broker that is cut off sends its clients away, except from partitions that only it has")
    func isolatedBroker() throws {
        try Scenario.run(self.split) { s in
            let single = try s.topic("single", on: [1], ["min.insync.replicas": "1"])
            let events = try self.events(s, on: [1, 2, 3])
            try s.inflict(.cutFromNodes(1))
            #expect(try s.result(of: s.beginWrite(to: events, at: 1)) == .notLeaderOrFollower)
            #expect(try s.result(of: s.beginRead(of: events, at: 1)) == .notLeaderOrFollower)
            #expect(try s.metadata(of: events, at: 1) == ([2, 3], NodeID.none))
            #expect(try s.metadata(of: single, at: 1) == ([1, 2, 3], 1))
        }
    }

    @Test("A coordinator that was cut off but not replaced goes on")
    func isolatedCoordinator() throws {
        try Scenario.run(self.split) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(1)
            try s.pass(.seconds(2))
            // Without the controller there is no verdict.
            try s.inflict(.pause(ClusterShape.controller), .cutFromNodes(1))
            _ = try group.beginCommit(2)
            try s.pass(.seconds(3))
            try s.undo(.cutFromNodes(1))
            try s.pass(.seconds(1))
            try group.commit(3)
        }
    }

    @Test("The markers of a transaction do not wait for a silent leader")
    func markers() throws {
        try Scenario.run(.brokers(4).with(ClusterShape.silenceKey, "1000"), times: scaled(1, thorough: 4)) { s in
            let events = try self.events(s, on: [1, 2, 3])
            // The balancer would add broker 1 to a log with fewer replicas, and the commit would then wait for the fence.
            let producer = try s.transactionalProducer(on: [2, 3, 4])
            // The first transaction opens the connection on which the next marker gets no response.
            try producer.write(to: events)
            try producer.commit()
            try producer.write(to: events)
            try s.inflict(.pause(1))
            try producer.commit()
            try #require(s.committedMetadata.partition(events)?.leader == 1, "the marker must go to the silent leader")
            let time = try s.wait(until: "it has its marker") { s.replica(of: events, on: 2)?.highWatermark == 5 }
            #expect(time < .seconds(2))
        }
    }

    @Test(
        "A broker that alone cannot use the store loses its cloud partitions",
        arguments: usuallyFirst(1, of: [false, true]))
    func store(isShared: Bool) throws {
        try Scenario.run(self.split.withObjectStore) { s in
            let events = try self.events(s, on: [1], ["apus.storage": "cloud"])
            try s.inflict(isShared ? .storeDown : .cutFromStore(1))
            _ = s.beginWrite(to: events, at: 1)
            try s.pass(.seconds(4))
            #expect((s.committedMetadata.partition(events)?.leader == 1) == isShared)
        }
    }

    @Test("A refusal names a leader epoch only together with a leader")
    func leaderHints() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2], ["min.insync.replicas": "1"])
            try s.elect(2, for: events)
            try s.write(to: events)
            let epoch = s.replica(of: events, on: 2)?.leaderEpoch
            #expect(try s.leaderHints(of: events, at: 1).allSatisfy { $0?.leader == 2 && $0?.epoch == epoch })
            try s.inflict(.cut(1, 2))
            try s.append(to: events)
            try s.wait(forISR: [2], of: events)
            try s.inflict(.kill(2))
            try s.wait(until: "broker 1 knows that there is no leader") {
                s.replica(of: events, on: 1)?.leaderEpoch != epoch
            }
            #expect(try s.leaderHints(of: events, at: 1).allSatisfy { $0?.leader == -1 && $0?.epoch == .unknown })
        }
    }
}
