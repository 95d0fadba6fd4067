import Core
import Metadata
import Replicas
import Simulation
import TestSupport
import Testing

/// What a cluster with default configs has acknowledged stays. The invariants compare every acknowledgement with the logs.
struct DurabilityScenarios {
    @Test("Records, offsets and transactions survive a power loss of all nodes", arguments: [1, 3] as [Int32])
    func blackout(brokers: Int32) throws {
        try Scenario.run(.brokers(brokers), times: scaled(2, thorough: 8)) { s in
            let replicas = (1...brokers).map { NodeID($0) }
            let events = try s.topic("events", on: replicas)
            let group = try s.group(on: replicas)
            let producer = try s.transactionalProducer(on: replicas)
            for offset in 1...3 as ClosedRange<Int64> {
                try producer.write(to: events)
                try producer.commit()
                try group.commit(Offset(offset))
            }
            try s.write(3, to: events)
            #expect(try s.result(of: s.beginWrite(to: events, at: s.leader(of: events), acks: 1)) == .noError)
            try s.strike(.losePowerEverywhere)
            try s.wait(until: "all replicas are in sync") {
                replicas.contains { s.replica(of: events, on: $0)?.isr == replicas }
            }
            try s.write(to: events)
            #expect(try group.offset() == 3)
            try s.wait(until: "all records are committed") {
                replicas.allSatisfy { s.replica(of: events, on: $0)?.highWatermark ?? 0 >= 11 }
            }
            #expect(s.lossReports(of: events).allSatisfy { !$0.isAlarming })
        }
    }

    @Test("Deleted records stay deleted after a power loss of all nodes")
    func deletion() throws {
        try Scenario.run(.brokers(3), times: scaled(2, thorough: 8)) { s in
            let events = try s.topic("events", on: [1, 2, 3], ["retention.ms": "-1"])
            try s.write(5, to: events)
            #expect(try s.deleteRecords(of: events, before: 3) == .noError)
            try s.strike(.losePowerEverywhere)
            try s.wait(until: "all logs are open") { [1, 2, 3].allSatisfy { s.replica(of: events, on: $0) != nil } }
            #expect([1, 2, 3].map { s.replica(of: events, on: $0)?.logStartOffset } == [3, 3, 3])
        }
    }

    @Test("A leader that was replaced acknowledges nothing with acks=1", arguments: ["disk", "memory"])
    func replacedLeader(durability: String) throws {
        try Scenario.run(ClusterShape.brokers(3).with("apus.durability", durability)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            #expect(try s.result(of: s.beginWrite(to: events, at: 1, acks: 1)) == .noError)
            try s.wait(until: "the record is committed") { s.replica(of: events, on: 1)?.highWatermark == 1 }
            try s.inflict(.cutFromNodes(1))
            try s.wait(until: "another broker leads") {
                [2, 3].contains { s.replica(of: events, on: $0)?.role == .leader }
            }
            let write = s.beginWrite(to: events, at: 1, acks: 1)
            try s.wait(until: "the former leader has appended") { s.replica(of: events, on: 1)?.logEndOffset == 2 }
            try s.pass(.milliseconds(100))
            try s.heal()
            #expect(try s.result(of: write) != .noError)
        }
    }

    @Test(
        "A leader without followers refuses acks=1 while another replica could replace it",
        arguments: ["disk", "memory"], [("2", ErrorCode.notEnoughReplicas), ("1", .noError)])
    func belowMinimum(durability: String, expected: (minimum: String, answer: ErrorCode)) throws {
        let shape = ClusterShape.brokers(3).with("apus.durability", durability).with(
            "min.insync.replicas", expected.minimum)
        try Scenario.run(shape) { s in
            let events = try s.topic("events", on: [1, 2])
            try s.write(to: events)
            try s.inflict(.kill(2))
            try s.wait(until: "the leader is alone") { s.replica(of: events, on: 1)?.isr == [1] }
            #expect(try s.result(of: s.beginWrite(to: events, at: 1, acks: 1)) == expected.answer)
        }
    }

    @Test("A record is not acknowledged while the journal of an in-sync replica hangs", arguments: [1, 2] as [NodeID])
    func hungJournal(broker: NodeID) throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(2, to: events)
            try s.inflict(.hangFlushes(broker))
            let write = s.beginWrite(to: events, at: 1, acks: 1)
            try s.pass(.seconds(1))
            #expect(write.result == nil)
            try s.heal()
            #expect(try s.result(of: write) == .noError)
        }
    }
}
