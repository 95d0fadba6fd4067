import Core
import Log
import Replicas
import SimulatedStorage
import Simulation
import System
import Testing

/// A node keeps a reserve on its disk. No log directory fails, and no node has to start again.
struct FullDiskScenarios {
    private static let volumeBytes: Int64 = 4 << 20
    private static let reserve = DiskReserve(volumeBytes: Self.volumeBytes)

    /// Fills the disk of a node with another file, until `free` bytes are left, and lets the node notice.
    private func leave(_ free: Int64, on id: NodeID, in s: Scenario) throws {
        let disk = s.node(id).disk
        disk.limit(bytes: Self.volumeBytes)
        let filler = try disk.open("/filler", .createOrTruncate)
        try filler.truncate(to: try disk.volume(of: "/").usable - free)
        try s.pass(.seconds(2))
    }

    /// Leaves less than `use` needs, and more than the next use needs.
    private func stop(_ use: DiskReserve.Use, on id: NodeID, in s: Scenario) throws {
        try self.leave(Self.reserve.floor(for: use) - Self.reserve.byteCount / 8, on: id, in: s)
    }

    private func write(to partition: TopicPartition, in s: Scenario) throws -> ErrorCode {
        try s.result(of: s.beginWrite(to: partition, at: s.leader(of: partition)))
    }

    @Test("A producer stops at the reserve, while reads, offset commits, a restart and a deletion go on")
    func producerFillsDisk() throws {
        try Scenario.run(.combined(1)) { s in
            let (group, other) = (try s.group(on: [1]), try s.topic("other", on: [1]))
            let events = try s.topic("events", on: [1])
            try self.leave(Self.reserve.floor(for: .records) + 30_000, on: 1, in: s)
            var written = 0
            while try self.write(to: events, in: s) == .noError {
                written += 1
                try #require(written < 500, "the records take the reserve")
            }
            #expect(written > 50)
            #expect(try self.write(to: other, in: s) == .kafkaStorageError)
            #expect(try s.result(of: s.beginRead(of: events, at: 1)) == .noError)
            try group.commit(10)
            #expect(s.node(1).starts == 1)
            try s.restart(1)
            #expect(try self.write(to: other, in: s) == .kafkaStorageError)
            try s.deleteTopic(of: events)
            try s.pass(.seconds(3))
            #expect(try self.write(to: other, in: s) == .noError)
        }
    }

    @Test("A follower copies what an equally full leader has accepted, and only deletions below the reserve")
    func followerStops() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try self.stop(.records, on: 3, in: s)
            try s.write(5, to: events)
            #expect(s.replica(of: events, on: 3)?.logEndOffset == 5)
            try self.stop(.copies, on: 3, in: s)
            try s.append(5, to: events)
            try s.wait(forISR: [1, 2], of: events)
            _ = try s.deleteRecords(of: events, before: 3)
            try s.wait(until: "the follower has deleted records") { s.replica(of: events, on: 3)?.logStartOffset == 3 }
            #expect(s.replica(of: events, on: 3)?.logEndOffset == 5)
            try self.leave(Self.volumeBytes / 2, on: 3, in: s)
            try s.wait(forISR: [1, 2, 3], of: events)
            #expect(s.node(3).starts == 1)
        }
    }

    @Test("The new owner of a cloud partition copies its write-ahead log only when the disk has room")
    func takeoverStops() throws {
        try Scenario.run(.brokers(2).withObjectStore.with("auto.leader.rebalance.enable", "false")) { s in
            let events = try s.topic("events", on: [1], ["apus.storage": "cloud"])
            try s.write(3, to: events)
            try self.stop(.copies, on: 2, in: s)
            try s.inflict(.kill(1))
            try s.wait(until: "broker 2 owns the partition") { s.replica(of: events, on: 2) != nil }
            try s.pass(.seconds(20))
            #expect(s.replica(of: events, on: 2)?.logEndOffset == 0)
            try self.leave(Self.volumeBytes / 2, on: 2, in: s)
            try s.wait(until: "broker 2 has the records") { s.replica(of: events, on: 2)?.logEndOffset == 3 }
        }
    }

    @Test("Compaction waits below the reserve, and works when only producers are refused")
    func compactionStops() throws {
        try Scenario.run(.brokers(1)) { s in
            let neverDirty = CleanupScenarios.table.merging(["min.cleanable.dirty.ratio": "1"]) { $1 }
            let table = try s.topic("table", on: [1], neverDirty)
            try s.write(20, key: "key", to: table)
            try self.stop(.copies, on: 1, in: s)
            try s.configure(table, CleanupScenarios.table)
            try s.pass(.seconds(5))
            #expect(s.replica(of: table, on: 1)?.compactedEnd == 0)
            try self.stop(.records, on: 1, in: s)
            try s.wait(until: "the log is compacted") { s.replica(of: table, on: 1)?.compactedEnd ?? 0 > 0 }
            #expect(s.node(1).starts == 1)
        }
    }
}
