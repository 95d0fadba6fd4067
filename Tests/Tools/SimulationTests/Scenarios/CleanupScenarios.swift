import Core
import Replicas
import Simulation
import TestSupport
import Testing

/// Compaction, retention and DeleteRecords remove only what they may. A segment holds four or five records.
struct CleanupScenarios {
    static let table = [
        "cleanup.policy": "compact", "internal.segment.bytes": "1000", "min.cleanable.dirty.ratio": "0.01",
    ]

    @Test("Compaction keeps a tombstone for delete.retention.ms")
    func tombstone() throws {
        try Scenario.run(.brokers(1)) { s in
            let table = try s.topic("table", on: [1], Self.table)
            try s.write(key: "deleted", to: table)
            try s.writeTombstone(of: "deleted", to: table)
            for end in [5, 15] as [Offset] {
                try s.write(10, key: "other", to: table)
                try s.wait(until: "the log is compacted") { s.replica(of: table, on: 1)?.compactedEnd ?? 0 > end }
            }
        }
    }

    @Test("Compaction does not drop a record for a newer one that is not committed")
    func uncommittedUpdate() throws {
        try Scenario.run(.brokers(3)) { s in
            let table = try s.topic("table", on: [1, 2, 3], Self.table)
            try s.write(key: "a", to: table)
            try s.write(6, key: "b", to: table)
            try s.inflict(.cut(1, 2), .cut(1, 3))
            try s.append(10, key: "a", to: table)
            try s.pass(.seconds(1))
            try s.elect(2, for: table)
            try s.pass(.milliseconds(100))
            try s.heal()
            try s.write(key: "b", to: table)
            try s.elect(1, for: table)
        }
    }

    @Test("A crash in the middle of a compaction loses no record")
    func crashWhileCompacting() throws {
        try Scenario.run(.brokers(1)) { s in
            let table = try s.topic("table", on: [1], Self.table)
            for operations in stride(from: 0, to: 90, by: scaled(9, thorough: 3)) {
                try s.write(key: "key \(operations)", to: table)
                try s.write(4, key: "other", to: table)
                try s.inflict(.killWithinWrite(1, operations: operations))
                try s.pass(.milliseconds(500))
                s.node(1).cancelCrash()
            }
            #expect(s.node(1).starts > scaled(3, thorough: 10))
        }
    }

    @Test("Retention by age removes the old records on all replicas, and keeps the new ones")
    func retentionByAge() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic(
                "events", on: [1, 2, 3], ["retention.ms": "2000", "internal.segment.bytes": "1000"])
            try s.write(7, to: events)
            try s.pass(.seconds(1))
            try s.write(7, to: events)
            try s.wait(until: "the old records are gone") { s.replica(of: events, on: 3)?.logStartOffset ?? 0 > 0 }
            #expect(s.replica(of: events, on: 3)?.logStartOffset ?? 0 <= 7)
            try s.wait(until: "all records are gone") { s.replica(of: events, on: 3)?.logStartOffset == 14 }
        }
    }

    @Test("Retention by size keeps retention.bytes, and a follower that has missed the removed records starts anew")
    func retentionBySize() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic(
                "events", on: [1, 2, 3], ["retention.bytes": "1500", "internal.segment.bytes": "1000"])
            try s.inflict(.kill(3))
            try s.write(20, to: events)
            try s.wait(until: "records are removed") { s.replica(of: events, on: 1)?.logStartOffset ?? 0 >= 8 }
            try s.heal()
            try s.wait(until: "broker 3 has caught up") { s.replica(of: events, on: 3)?.highWatermark == 20 }
        }
    }

    @Test("Retention does not remove records before they are committed")
    func retentionOfUncommitted() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic(
                "events", on: [1, 2, 3], ["retention.ms": "500", "internal.segment.bytes": "1000"])
            try s.write(to: events)
            try s.inflict(.cut(1, 2), .cut(1, 3))
            try s.append(7, to: events)
            try s.pass(.seconds(2))
            #expect(s.replica(of: events, on: 1)?.logStartOffset == 0)
        }
    }

    @Test("DeleteRecords is acknowledged only when every in-sync replica has deleted exactly those records")
    func deleteRecords() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3], ["internal.segment.bytes": "1000"])
            try s.write(12, to: events)
            try s.inflict(.cut(1, 3))
            #expect(try s.deleteRecords(of: events, before: 7) == .requestTimedOut)
            try s.heal()
            try s.write(to: events)
            #expect(try s.deleteRecords(of: events, before: 7) == .noError)
            try s.elect(3, for: events)
            try s.pass(.seconds(1))
            #expect([1, 2, 3].map { s.replica(of: events, on: $0)?.logStartOffset } == [7, 7, 7])
        }
    }

    @Test(
        "A former leader forgets an uncommitted batch, also if the records in its place are already deleted",
        arguments: [1, 2])
    func divergenceBeforeStart(tail: Int) throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(to: events)
            try s.inflict(.cut(1, 2), .cut(1, 3))
            let batch = s.idempotentBatch()
            _ = s.beginWrite(batch, to: events, at: 1)
            try s.wait(until: "broker 1 has the batch") { s.replica(of: events, on: 1)?.logEndOffset == 2 }
            try s.append(tail - 1, to: events)
            try s.inflict(.kill(1))
            try Self.expectForgotten(batch, of: events, s)
        }
    }

    /// Only the killed broker 1 has `batch`, at offset 1. The others write and delete another record there. When broker 1
    /// leads again, it must append a retry of the batch.
    static func expectForgotten(_ batch: ScenarioBatch, of events: TopicPartition, _ s: Scenario) throws {
        try s.wait(forISR: [2, 3], of: events)
        try s.write(to: events)
        #expect(try s.deleteRecords(of: events, before: 2) == .noError)
        try s.heal()
        try s.wait(forISR: [1, 2, 3], of: events)
        try s.elect(1, for: events)
        #expect(try s.result(of: s.beginWrite(batch, to: events, at: s.leader(of: events))) == .noError)
        #expect(s.replica(of: events, on: 1)?.logEndOffset == 3)
    }
}
