import Assembly
import Core
import Metadata
import Replicas
import Simulation
import Testing

/// Partitions whose replicas with all records are gone.
struct UncleanRecoveryScenarios {
    private static let shape = ClusterShape.brokers(3).with("replica.high.watermark.checkpoint.interval.ms", "100")
    private static let deleting = ClusterShape.promptRetention.reduce(Self.shape) { $0.with($1.key, $1.value) }
    private static let lossy = ["unclean.leader.election.enable": "true", "min.insync.replicas": "1"]

    /// Leaves broker 2 with 2 records, broker 3 with 5, and the leader 1 with 9. Only the leader runs.
    private func stagger(_ events: TopicPartition, _ s: Scenario) throws {
        try s.write(2, to: events)
        try s.inflict(.kill(2))
        try s.write(3, to: events)
        try s.inflict(.kill(3))
        try s.write(4, to: events)
        // The leader writes the checkpoint of its high watermark.
        try s.pass(.seconds(1))
    }

    /// Lets the followers run without a way to the leader, and then kills the leader.
    private func failLeader(_ s: Scenario) throws {
        try s.inflict(.cut(1, 2), .cut(1, 3))
        for id: NodeID in [2, 3] { try s.undo(.kill(id)) }
        try s.wait(until: "the followers serve") { [2, 3].allSatisfy { s.node($0).node?.health.isServing == true } }
        try s.inflict(.kill(1))
    }

    @Test("The longest log leads, and the old leader sets the rest aside and completes the report")
    func longestLog() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2, 3], Self.lossy)
            try self.stagger(events, s)
            try self.failLeader(s)
            try s.wait(until: "there is a report") { !s.lossReports(of: events).isEmpty }
            #expect(try s.leader(of: events) == 3)
            #expect(s.lossReports(of: events).map(\.possible) == [LossReport.Span(firstOffset: 5, endOffset: nil)])
            try s.write(6, to: events)
            try s.strike(.kill(ClusterShape.controller))
            try s.heal()
            try s.wait(until: "the report is complete") { s.lossReports(of: events).first?.certain != nil }
            #expect(s.lossReports(of: events).map(\.certain) == [5..<9])
            #expect(s.lossReports(of: events).map(\.possible) == [nil])
        }
    }

    @Test("The report names acknowledged records in whose place the new leader has others")
    func replacedRecords() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2], Self.lossy)
            try s.write(2, to: events)
            // The leader writes the checkpoint of its high watermark.
            try s.pass(.milliseconds(300))
            try s.inflict(.cut(1, 2))
            try s.append(to: events)
            try s.inflict(.kill(1))
            try s.wait(forISR: [2], of: events)
            try s.write(to: events)
            try s.inflict(.kill(2))
            try s.undo(.kill(1))
            try s.wait(forISR: [1], of: events)
            #expect(s.lossReports(of: events).map(\.possible?.firstOffset) == [2])
        }
    }

    @Test("A leader that has missed an unclean election reports the records of that election's leader")
    func missedElection() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2], Self.lossy)
            try s.write(2, to: events)
            try s.inflict(.kill(2))
            for (leader, next): (NodeID, NodeID) in [(1, 2), (2, 1)] {
                try s.write(3, to: events)
                try s.pass(.milliseconds(300))
                try s.inflict(.kill(leader))
                try s.undo(.kill(next))
                try s.wait(forISR: [next], of: events)
            }
            #expect(s.lossReports(of: events).map(\.possible?.firstOffset) == [2, 2])
        }
    }

    @Test("A replica that has compacted the leader's last records in favour of lost ones copies them again")
    func compactedForLostRecords() throws {
        try Scenario.run(Self.shape) { s in
            let table = try s.topic("table", on: [1, 2], Self.lossy.merging(CleanupScenarios.table) { $1 })
            try s.write(key: "a", to: table)
            try s.write(6, key: "b", to: table)
            try s.inflict(.kill(2))
            try s.write(12, key: "b", to: table)
            try s.wait(until: "the log is compacted") { s.replica(of: table, on: 1)?.compactedEnd ?? 0 > 7 }
            // The leader writes the checkpoint of its high watermark.
            try s.pass(.milliseconds(300))
            try s.inflict(.kill(1))
            try s.undo(.kill(2))
            try s.wait(forISR: [2], of: table)
            try s.heal()
            try s.wait(forISR: [1, 2], of: table)
            let replica = try #require(s.node(1).node?.replicas.first { $0.topicPartition == table })
            let records = try KeyedLog.records(in: replica.storedBatches(from: 6, to: 7, bytesMax: 1 << 20))
            #expect(records.map(\.offset) == [6])
            try s.wait(until: "the report is complete") { s.lossReports(of: table).map(\.certain) == [7..<19] }
        }
    }

    @Test("If an elected broker dies before it leads, the report of that election names the loss")
    func electedButNeverLed() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2], ["min.insync.replicas": "1"])
            try s.write(2, to: events)
            try s.inflict(.kill(2))
            try s.write(3, to: events)
            try s.inflict(.kill(1))
            try s.undo(.kill(2))
            try s.wait(until: "broker 2 serves") { s.node(2).node?.health.isServing == true }
            try s.wait(forISR: [], of: events)
            // Broker 2 states its log, but does not hear of its election.
            try s.pass(.seconds(1))
            try s.inflict(.cut(2, ClusterShape.controller))
            try s.electUncleanly(events)
            #expect(s.replica(of: events, on: 2)?.role != .leader)
            try s.inflict(.kill(2))
            try s.wait(forISR: [], of: events)
            // The second election finds no trace of the records.
            try s.undo(.kill(1))
            try s.strike(.replaceDisk(1))
            try s.wait(until: "broker 1 serves") { s.node(1).node?.health.isServing == true }
            try s.heal()
            try s.wait(forISR: [1, 2], of: events)
            #expect(s.lossReports(of: events).map(\.possible?.firstOffset) == [nil, 2])
        }
    }

    @Test("A former leader forgets a lost batch, also if the records in its place are already deleted")
    func lostBeforeStart() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2, 3], Self.lossy)
            try s.write(to: events)
            try s.inflict(.kill(2), .kill(3))
            let batch = s.idempotentBatch()
            #expect(try s.result(of: s.beginWrite(batch, to: events, at: 1)) == .noError)
            // The leader writes the checkpoint of its high watermark.
            try s.pass(.seconds(1))
            try self.failLeader(s)
            try CleanupScenarios.expectForgotten(batch, of: events, s)
        }
    }

    @Test("A shorter log of a later epoch wins over the unacknowledged records of an earlier leader")
    func laterEpoch() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2, 3], Self.lossy)
            try s.write(2, to: events)
            try s.inflict(.cut(1, 2), .cut(1, 3))
            try s.append(5, to: events)
            try s.inflict(.kill(1))
            try s.wait(forISR: [2, 3], of: events)
            try s.write(to: events)
            try s.inflict(.kill(3))
            try s.write(to: events)
            try s.inflict(.cut(2, 3))
            for id: NodeID in [1, 3] { try s.undo(.kill(id)) }
            try s.wait(until: "the others serve") { [1, 3].allSatisfy { s.node($0).node?.health.isServing == true } }
            try s.inflict(.kill(2))
            try s.wait(until: "there is a report") { !s.lossReports(of: events).isEmpty }
            #expect(s.lossReports(of: events).map(\.leader) == [3])
            #expect(s.lossReports(of: events).first?.replicas.map { $0.answer?.endOffset } == [7, nil, 3])
        }
    }

    @Test("A controller that starts during the outage gets the answers again for Kafka's request")
    func newController() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2, 3], ["min.insync.replicas": "1"])
            try self.stagger(events, s)
            try self.failLeader(s)
            try s.wait(forISR: [], of: events)
            try s.pass(.seconds(1))
            try s.strike(.kill(ClusterShape.controller))
            try s.electUncleanly(events)
            #expect(try s.leader(of: events) == 3)
            #expect(s.lossReports(of: events).map(\.trigger) == [.request])
        }
    }

    @Test("Empty logs are alarming only if the last leader has lost its own", arguments: [false, true])
    func emptyLogs(isReplaced: Bool) throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2], ["min.insync.replicas": "1"])
            try s.pass(.milliseconds(100))
            try s.inflict(.kill(2))
            try s.wait(forISR: [1], of: events)
            if isReplaced { try s.write(to: events) }
            try s.strike(isReplaced ? .replaceDisk(1) : .kill(1))
            if isReplaced { try s.undo(.kill(2)) }
            try s.wait(until: "there is a report") { !s.lossReports(of: events).isEmpty }
            #expect(s.lossReports(of: events).map(\.isAlarming) == [isReplaced])
        }
    }

    @Test("A last leader whose records are all deleted does not give way to uncommitted ones of an earlier leader")
    func emptiedLastLeader() throws {
        try Scenario.run(Self.deleting) { s in
            let events = try s.topic("events", on: [1, 2], ["min.insync.replicas": "1", "retention.ms": "-1"])
            try s.write(2, to: events)
            try s.inflict(.cut(1, 2))
            try s.append(4, to: events)
            try s.inflict(.kill(1))
            try s.wait(forISR: [2], of: events)
            try s.write(3, to: events)
            #expect(try s.deleteRecords(of: events, before: 5) == .noError)
            try s.pass(.seconds(1))
            try s.inflict(.kill(2))
            try s.undo(.kill(1))
            try s.wait(until: "broker 1 serves") { s.node(1).node?.health.isServing == true }
            try s.undo(.kill(2))
            try s.wait(until: "there is a report") { !s.lossReports(of: events).isEmpty }
            #expect(s.lossReports(of: events).map(\.leader) == [2])
        }
    }

    @Test("A log that has deleted or skipped all records wins over one that ends earlier", arguments: [false, true])
    func emptiedFollower(skips: Bool) throws {
        try Scenario.run(Self.deleting) { s in
            let events = try s.topic("events", on: [1, 2, 3], Self.lossy)
            try s.write(2, to: events)
            try s.inflict(.kill(2))
            if skips { try s.inflict(.kill(3)) }
            try s.write(3, to: events)
            #expect(try s.deleteRecords(of: events, before: 5) == .noError)
            if skips { try s.undo(.kill(3)) }
            try s.wait(forISR: [1, 3], of: events)
            try s.pass(.seconds(1))
            try s.inflict(.kill(3))
            try s.wait(forISR: [1], of: events)
            try self.failLeader(s)
            try s.wait(until: "there is a report") { !s.lossReports(of: events).isEmpty }
            #expect(s.lossReports(of: events).map(\.leader) == [3])
            #expect(s.lossReports(of: events).first?.replicas.last?.answer?.lastEpoch == LeaderEpoch(skips ? -1 : 0))
        }
    }

    @Test("A last leader that returns with an empty disk gives way to a replica with records")
    func emptyLastLeader() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2, 3], ["min.insync.replicas": "1"])
            try self.stagger(events, s)
            try self.failLeader(s)
            try s.wait(forISR: [], of: events)
            try s.undo(.kill(1))
            try s.strike(.replaceDisk(1))
            try s.wait(until: "there is a report") { !s.lossReports(of: events).isEmpty }
            #expect(s.lossReports(of: events).map(\.leader) == [3])
            #expect(s.lossReports(of: events).map(\.verdict) == [.possible])
        }
    }

    @Test("A last leader with an empty disk waits for all other replicas, also after another start")
    func emptyLastLeaderFirst() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(2, to: events)
            try s.inflict(.kill(2))
            try s.wait(forISR: [1, 3], of: events)
            try s.write(3, to: events)
            try s.inflict(.kill(3))
            try s.wait(forISR: [1], of: events)
            // Broker 3 leaves the ELR when it registers after its crash.
            try s.inflict(.kill(1))
            try s.undo(.kill(3))
            try s.wait(until: "broker 3 serves") { s.node(3).node?.health.isServing == true }
            try s.inflict(.kill(3))
            try s.undo(.kill(1))
            try s.strike(.replaceDisk(1))
            try s.pass(.seconds(10))
            try s.strike(.kill(1))
            try s.undo(.kill(2))
            try s.pass(.seconds(10))
            #expect(s.lossReports(of: events).isEmpty)
            try s.undo(.kill(3))
            try s.wait(forISR: [1, 2, 3], of: events)
            #expect(s.lossReports(of: events).map(\.leader) == [3])
            #expect(s.lossReports(of: events).map(\.endOffset) == [5])
            #expect(s.lossReports(of: events).first?.replicas.map(\.hasLostLog) == [true, false, false])
        }
    }

    @Test("A last leader's empty disk is remembered while another replica is still eligible")
    func emptyLastLeaderBesideEligible() throws {
        try Scenario.run(Self.shape) { s in
            let events = try s.topic("events", on: [1, 2])
            try s.write(2, to: events)
            try s.inflict(.kill(2))
            try s.wait(forISR: [1], of: events)
            try s.strike(.replaceDisk(1))
            try s.pass(.seconds(10))
            try s.inflict(.kill(1))
            try s.undo(.kill(2))
            try s.wait(until: "broker 2 serves") { s.node(2).node?.health.isServing == true }
            try s.inflict(.kill(2))
            try s.undo(.kill(1))
            try s.pass(.seconds(10))
            try s.undo(.kill(2))
            try s.wait(forISR: [1, 2], of: events)
            #expect(s.lossReports(of: events).map(\.endOffset) == [2])
        }
    }
}
