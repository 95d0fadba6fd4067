import Core
import Replicas
import Simulation
import TestSupport
import Testing

/// Crashes after which a log could lose records or keep wrong ones.
struct RecoveryScenarios {
    @Test("A broker that shuts down before it has opened its logs still recovers what an earlier crash has torn")
    func shutdownBeforeRecovery() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            // A segment without index files would be recovered in any case.
            try s.write(to: events)
            try s.restart(2)
            try s.write(2, to: events)
            try s.wait(until: "broker 2 has all records") { s.replica(of: events, on: 2)?.logEndOffset == 3 }
            try s.inflict(.kill(2), .isolate(2))
            try s.leave(.tornLastBatch, in: events, on: 2)
            // Without the controller, the broker does not learn which logs are its own.
            try s.undo(.kill(2))
            try s.pass(.seconds(1))
            try s.restart(2)
            try s.heal()
            try s.write(to: events)
        }
    }

    @Test("With flush.messages=1, what a killed broker had not flushed is flushed before it counts as committed")
    func unflushedAfterKill() throws {
        let shape = ClusterShape.combined(1).with("apus.durability", "memory").with("log.flush.interval.messages", "1")
        try Scenario.run(shape, times: scaled(2, thorough: 8)) { s in
            let events = try s.topic("events", on: [1])
            try s.write(to: events)
            var end: Offset = 1
            // A flush that overtakes the writer writes the record itself, and leaves no moment for the kill.
            repeat {
                try s.append(to: events)
                end += 1
            } while s.replica(of: events, on: 1)?.recoveryPoint == end && end < 20
            #expect(s.replica(of: events, on: 1)?.recoveryPoint == end - 1)
            try s.strike(.kill(1))
            try s.wait(until: "the record is committed") { s.replica(of: events, on: 1)?.highWatermark == end }
            try s.strike(.losePower(1))
        }
    }

    @Test("A batch that the disk stored at the wrong position is not taken for the start of the log")
    func misplacedBatch() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(3, to: events)
            try s.inflict(.kill(2))
            try s.leave(.misplacedLastBatch, in: events, on: 2)
            try s.heal()
            try s.write(to: events)
        }
    }

    @Test("In a compacted topic, the batches before such a batch are not taken for compacted")
    func misplacedBatchInTable() throws {
        try Scenario.run(.brokers(3)) { s in
            let table = try s.topic("table", on: [1, 2, 3], ["cleanup.policy": "compact"])
            for key in ["a", "b", "c"] { try s.write(key: key, to: table) }
            try s.inflict(.kill(2))
            try s.leave(.misplacedLastBatch, in: table, on: 2)
            try s.heal()
            try s.write(key: "d", to: table)
        }
    }

    @Test("Recovery does not cut the log at a batch or a transaction marker that was read wrongly once")
    func misreadInRecovery() throws {
        try Scenario.run(.combined(1)) { s in
            let events = try s.topic("events", on: [1])
            let producer = try s.transactionalProducer(on: [1])
            try producer.write(to: events)
            try producer.commit()
            try s.wait(until: "the marker is committed") { s.replica(of: events, on: 1)?.highWatermark == 2 }
            for reads in 0..<8 {
                s.misread(events, on: 1, afterReads: reads)
                try s.strike(.kill(1))
                try s.leader(of: events)
            }
            #expect(s.node(1).flippedReads > 1)
        }
    }

    @Test("A cluster of one node has all acknowledged records after kill -9")
    func onlyNodeKilled() throws {
        try Scenario.run(.combined(1)) { s in
            let events = try s.topic("events", on: [1])
            try s.write(3, to: events)
            try s.strike(.kill(1))
            try s.write(to: events)
            #expect(s.replica(of: events, on: 1)?.highWatermark == 4)
        }
    }

    @Test("A leader that was replaced drops the records that only it has")
    func divergingLeader() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(2, to: events)
            try s.inflict(.cut(1, 2), .cut(1, 3))
            try s.append(3, to: events)
            try s.inflict(.kill(1))
            try s.wait(until: "broker 2 leads") { s.replica(of: events, on: 2)?.role == .leader }
            try s.write(4, to: events)
        }
    }

    @Test("A crash after a clean start is recovered like any other")
    func crashAfterCleanStart() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(to: events)
            try s.restart(2)
            try s.write(2, to: events)
            try s.wait(until: "broker 2 has all records") { s.replica(of: events, on: 2)?.logEndOffset == 3 }
            try s.inflict(.kill(2))
            try s.leave(.tornLastBatch, in: events, on: 2)
            try s.heal()
            try s.write(to: events)
        }
    }

    @Test("A checkpoint does not vouch for records that were never flushed")
    func checkpointBeforeFlush() throws {
        try Scenario.run(.brokers(3).with("replica.high.watermark.checkpoint.interval.ms", "100")) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(3, to: events)
            try s.pass(.milliseconds(500))
            try s.inflict(.kill(2))
            try s.leave(.misplacedLastBatch, in: events, on: 2)
            try s.heal()
            try s.write(to: events)
        }
    }

    @Test("A batch that its producer sends again is not acknowledged before it is replicated")
    func repeatedBatch() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.inflict(.cut(1, 2), .cut(1, 3))
            try s.appendTwice(to: events)
            try s.pass(.milliseconds(100))
            try s.inflict(.kill(1))
            try s.wait(until: "broker 2 leads") { s.replica(of: events, on: 2)?.role == .leader }
        }
    }
}
