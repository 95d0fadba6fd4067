import Core
import Replicas
import SimulatedStorage
import Simulation
import Testing

/// A byte changes on the disk of a replica.
struct DamageScenarios {
    /// Every batch gets a segment, so that none but the last is in memory.
    private static let small = ["internal.segment.bytes": "300"]

    /// Changes the last byte of the first segment, and returns whether it is right again.
    private func damage(_ partition: TopicPartition, on id: NodeID, _ s: Scenario) throws -> () -> Bool {
        let disk = s.node(id).disk
        let path = "/logs/\(partition.topic)-\(partition.partition)/00000000000000000000.log"
        let whole = try #require(disk.content(of: path))
        s.node(id).rot(path, at: StoredBit(offset: whole.count - 1, mask: 1))
        return { disk.content(of: path) == whole }
    }

    @Test("A consumer gets a damaged batch from another replica, without an error", arguments: [false, true])
    func consumer(isSecured: Bool) throws {
        var shape = ClusterShape.brokers(3)
        shape.isSecured = isSecured
        try Scenario.run(shape) { s in
            let events = try s.topic("events", on: [1, 2, 3], Self.small)
            try s.write(3, to: events)
            // The first replica that is asked has no good copy either.
            let isRepaired = try [1, 2].map { try self.damage(events, on: $0, s) }
            #expect(try s.result(of: s.beginCheckedRead(of: events, at: 1)) == (.noError, true))
            #expect(isRepaired[0]())
            try s.wait(until: "the other replica is repaired", isRepaired[1])
        }
    }

    @Test("Without a good copy a consumer gets an error, until a replica with one is back")
    func noCopy() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2], Self.small)
            try s.write(3, to: events)
            try s.inflict(.kill(2))
            let isRepaired = try self.damage(events, on: 1, s)
            #expect(try s.result(of: s.beginCheckedRead(of: events, at: 1)) == (.corruptMessage, false))
            try s.heal()
            try s.wait(until: "the batch is repaired", isRepaired)
            #expect(try s.result(of: s.beginCheckedRead(of: events, at: 1)) == (.noError, true))
        }
    }

    @Test("A new follower gets a damaged batch of its leader from another replica")
    func follower() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2], Self.small)
            try s.write(3, to: events)
            let isRepaired = try self.damage(events, on: 1, s)
            try s.reassign(events, to: [1, 2, 3])
            try s.wait(forISR: [1, 2, 3], of: events)
            #expect(isRepaired())
        }
    }

    @Test("A new coordinator loads offsets that are damaged on its disk")
    func coordinator() throws {
        try Scenario.run(.brokers(3)) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(10)
            // It forgets the batches in its memory.
            try s.restart(2)
            try s.wait(forISR: [1, 2, 3], of: group.log)
            let isRepaired = try self.damage(group.log, on: 2, s)
            try s.elect(2, for: group.log)
            #expect(try group.offset() == 10)
            #expect(isRepaired() && s.node(2).hasFailedLog == false)
        }
    }

    @Test("Compaction has a damaged batch repaired")
    func compaction() throws {
        try Scenario.run(.brokers(3).with("log.cleaner.backoff.ms", "100")) { s in
            let settings = Self.small.merging(["cleanup.policy": "compact", "min.compaction.lag.ms": "5000"]) { $1 }
            let events = try s.topic("events", on: [1, 2, 3], settings)
            for key in ["a", "b", "c"] { try s.write(key: key, to: events) }
            _ = try self.damage(events, on: 2, s)
            try s.wait(until: "broker 2 has compacted its log") { s.replica(of: events, on: 2)?.compactedEnd == 2 }
        }
    }

    @Test("The scrub repairs a batch that no client reads, also one that is still in memory")
    func scrub() throws {
        try Scenario.run(.brokers(3).with("apus.log.scrub.interval.ms", "5000")) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(3, to: events)
            try s.wait(until: "the batch is repaired", try self.damage(events, on: 3, s))
        }
    }
}
