import Core
import Metadata
import Replicas
import SimulatedStorage
import Simulation
import Testing

/// Deleted topics and lowered retentions come back. The invariants of replication hold across the bin.
struct BinScenarios {
    private func waitForEnd(_ end: Offset, of partition: TopicPartition, _ s: Scenario) throws {
        try s.wait(until: "all replicas have committed \(end) records") {
            [1, 2, 3].allSatisfy { s.replica(of: partition, on: $0)?.highWatermark == end }
        }
    }

    private func binnedFiles(on node: NodeID, _ s: Scenario) -> [String] {
        s.node(node).disk.files(under: "/logs/events-0.")
    }

    @Test(
        "A topic comes back although a replica was down at its deletion or return, and the controller has restarted",
        arguments: [true, false], [true, false])
    func absentReplica(missesDeletion: Bool, missesReturn: Bool) throws {
        try Scenario.run(.brokers(3), times: 2) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(5, to: events)
            if missesDeletion { try s.inflict(.kill(2)) }
            try s.deleteTopic(of: events)
            try s.heal()
            try s.strike(.kill(ClusterShape.controller))
            try s.pass(.seconds(3))
            #expect(!self.binnedFiles(on: 2, s).isEmpty)
            if missesReturn { try s.inflict(.kill(2)) }
            try s.changeBin(.restore, of: events)
            try s.write(to: events)
            try s.heal()
            try self.waitForEnd(6, of: events, s)
            #expect(self.binnedFiles(on: 2, s) == [])
        }
    }

    @Test(
        "A leader that has lost its disk meanwhile does not lead the topic that comes back", arguments: [true, false])
    func replacedDisk(othersRestart: Bool) throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(5, to: events)
            try s.deleteTopic(of: events)
            try s.strike(.replaceDisk(1))
            for node: NodeID in othersRestart ? [2, 3] : [] { try s.restart(node) }
            try s.pass(.seconds(5))
            try s.changeBin(.restore, of: events)
            #expect(try s.leader(of: events) != 1)
            try self.waitForEnd(5, of: events, s)
        }
    }

    @Test("A topic comes back after a power loss of all nodes", arguments: [1, 3] as [Int32])
    func powerLoss(brokerCount: Int32) throws {
        try Scenario.run(.brokers(brokerCount), times: 4) { s in
            let events = try s.topic("events", on: (1...brokerCount).map { NodeID($0) })
            try s.write(5, to: events)
            try s.deleteTopic(of: events)
            try s.strike(.losePowerEverywhere)
            try s.pass(.seconds(5))
            try s.changeBin(.restore, of: events)
            try s.wait(forISR: (1...brokerCount).map { NodeID($0) }, of: events)
            try s.pass(.seconds(1))
            try s.write(to: events)
            #expect(s.replica(of: events, on: try s.leader(of: events))?.highWatermark == 6)
        }
    }

    @Test("A namesake begins empty, and changes places with the topic that comes back")
    func namesake() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(5, to: events)
            try s.deleteTopic(of: events)
            try s.write(2, to: s.topic("events", on: [3, 2, 1]))
            try self.waitForEnd(2, of: events, s)
            try s.changeBin(.replace, of: events)
            try self.waitForEnd(5, of: events, s)
            try s.changeBin(.replace, of: events)
            try self.waitForEnd(2, of: events, s)
        }
    }

    @Test(
        "A transaction that was open at the deletion takes no more records, and ends after the undelete",
        arguments: [true, false])
    func openTransaction(endsInBin: Bool) throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            let producer = try s.transactionalProducer(on: [1, 2, 3])
            try producer.write(to: events)
            try s.deleteTopic(of: events)
            try s.pass(.seconds(1))
            if endsInBin { try producer.end(isCommit: false, expecting: .noError) }
            try s.pass(.seconds(1))
            try s.changeBin(.restore, of: events)
            try self.waitForEnd(1, of: events, s)
            #expect(try s.result(of: producer.beginWrite(to: events)) == .invalidTxnState)
            if !endsInBin { try producer.commit() }
            for _ in 0..<(endsInBin ? 15 : 1) { try s.pass(.seconds(5)) }
            // The record and its marker.
            #expect(try s.lastStableOffset(of: events) == 2)
            try producer.write(to: events)
        }
    }

    @Test(
        "A transaction cannot commit while one of its topics is in the bin, but a later one can use a namesake",
        arguments: [true, false], [true, false])
    func refusedCommit(isModern: Bool, hasNamesake: Bool) throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            let producer = try s.transactionalProducer(on: [1, 2, 3], isModern: isModern)
            let other = try s.topic("other", on: [1, 2, 3])
            try producer.write(to: other)
            try producer.write(to: events)
            // The clocks of the nodes differ a little.
            try s.pass(.seconds(1))
            try s.deleteTopic(of: events)
            if hasNamesake { _ = try s.topic("events", on: [1, 2, 3]) }
            try s.pass(.seconds(1))
            try producer.end(isCommit: true, expecting: .transactionAbortable)
            try producer.end(isCommit: false, expecting: .noError)
            // An older producer would continue the sequence numbers of the deleted topic.
            try producer.write(to: hasNamesake && isModern ? events : other)
            try producer.commit()
        }
    }

    @Test("An entry expires, and its logs are erased, also on a broker that was down")
    func expiry() throws {
        let cluster = ClusterShape.brokers(3).with("apus.bin.ms", "10000").with("apus.log.stray.delete.delay.ms", "0")
        try Scenario.run(cluster) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(to: events)
            try s.deleteTopic(of: events)
            try s.pass(.seconds(5))
            try s.inflict(.kill(3))
            #expect(!self.binnedFiles(on: 1, s).isEmpty)
            try s.wait(until: "the bin is empty") { s.committedMetadata.bin.isEmpty }
            try s.heal()
            try s.pass(.seconds(5))
            #expect([1, 2, 3].flatMap { self.binnedFiles(on: $0, s) } == [])
        }
    }

    @Test(
        "What a lowered retention has removed comes back once, also on a replica that was down",
        arguments: [true, false])
    func loweredRetention(isDown: Bool) throws {
        try Scenario.run(.brokers(3), times: 2) { s in
            // The checks of the scenario allow what the first configs allow.
            let events = try s.topic(
                "events", on: [1, 2, 3], ["retention.bytes": "1", "internal.segment.bytes": "1000"])
            func starts() -> [Offset] { [1, 2, 3].compactMap { s.replica(of: events, on: $0)?.logStartOffset } }
            try s.configure(events, ["retention.bytes": "-1"])
            try s.pass(.seconds(1))
            try s.write(20, to: events)
            #expect(try s.deleteRecords(of: events, before: 1) == .noError)
            try s.configure(events, ["retention.bytes": "1"])
            try s.wait(until: "records are removed") { starts().allSatisfy { $0 >= 10 } }
            try s.restart(2)
            try s.wait(forISR: [1, 2, 3], of: events)
            if isDown { try s.inflict(.kill(3)) }
            try s.changeBin(.restore, of: events)
            try s.pass(.seconds(1))
            try s.write(to: events)
            try s.heal()
            try self.waitForEnd(21, of: events, s)
            try s.strike(.losePowerEverywhere)
            try self.waitForEnd(21, of: events, s)
            #expect(starts() == [1, 1, 1])
            #expect(try s.deleteRecords(of: events, before: 2) == .noError)
            try s.restart(1)
            try self.waitForEnd(21, of: events, s)
            #expect(starts() == [2, 2, 2])
        }
    }

    @Test("A leader whose file has a shorter retention deletes nothing that the others would keep")
    func longestRetention() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(5, to: events)
            try s.strike(.reconfigure(2, key: "log.retention.ms", value: "1"))
            try s.pass(.seconds(5))
            try s.wait(forISR: [1, 2, 3], of: events)
            try s.elect(2, for: events)
            try s.pass(.seconds(5))
            #expect(s.replica(of: events, on: 2)?.logStartOffset == 0)
        }
    }
}
