import Core
import Replicas
import SimulatedStorage
import Simulation
import TestSupport
import Testing

/// The simulated disks show what is in the page cache. The end of each scenario reads all acknowledged records.
struct PageCacheScenarios {
    /// Writes three batches, each of which is large enough for a direct write.
    private func write(to partition: TopicPartition, _ s: Scenario) throws {
        for _ in 0..<3 { try s.write(byteCount: 300_000, to: partition) }
    }

    /// Whether each broker has more in the page cache than the ends of the writes and the headers that were read.
    private func areCached(on brokers: [NodeID], _ s: Scenario) -> [Bool] {
        brokers.map { s.node($0).disk.cachedByteCount(of: "events-0") > 200_000 }
    }

    @Test("Without a consumer, large batches are replicated past the page cache, and survive a power loss")
    func withoutConsumer() throws {
        try Scenario.run(.brokers(3), times: scaled(1, thorough: 4)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try self.write(to: events, s)
            #expect(self.areCached(on: [1, 2, 3], s) == [false, false, false])
            #expect(try s.result(of: s.beginCheckedRead(of: events, at: 1)) == (.noError, true))
            #expect(self.areCached(on: [1], s) == [false])
            try s.inflict(.losePowerEverywhere)
        }
    }

    @Test("Only the replica that a consumer reads writes through the page cache")
    func withConsumer() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(to: events)
            #expect(try s.result(of: s.beginRead(of: events, at: 1)) == .noError)
            try self.write(to: events, s)
            #expect(self.areCached(on: [1, 2, 3], s) == [true, false, false])
        }
    }

    @Test("A new follower catches up past the page cache of its leader")
    func newFollower() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2])
            try self.write(to: events, s)
            try s.reassign(events, to: [1, 2, 3])
            try s.wait(forISR: [1, 2, 3], of: events)
            #expect(self.areCached(on: [1, 3], s) == [false, false])
        }
    }

    @Test("A direct read that meets damage waits for the repair")
    func damage() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try self.write(to: events, s)
            let disk = s.node(1).disk
            let path = "/logs/events-0/00000000000000000000.log"
            let whole = disk.content(of: path)
            s.node(1).rot(path, at: StoredBit(offset: 150_000, mask: 1))
            #expect(try s.result(of: s.beginCheckedRead(of: events, at: 1)) == (.noError, true))
            let isRepaired = disk.content(of: path) == whole
            #expect(isRepaired)
        }
    }
}
