import Assembly
import Core
import Replicas
import SimulatedStorage
import Simulation
import System
import TestSupport
import Testing
import Wire

/// What the clients of cloud partitions wait for, and what they need not wait for.
struct CloudPauseScenarios {
    private let cluster = ClusterShape.brokers(3).withObjectStore.with("auto.leader.rebalance.enable", "false")
    private let cloud = ["apus.storage": "cloud"]

    /// A write times out before this linger has passed, but not before a quarter of it.
    private var lingering: ClusterShape { self.cluster.with("apus.cloud.linger.ms", "8000") }

    /// A partition with one record, whose takeover by broker 2 waits for its notice.
    private func beginTakeover(_ s: Scenario) throws -> (partition: TopicPartition, notice: HeldRequests) {
        let events = try s.topic("events", on: [1], self.cloud)
        try s.write(to: events)
        let notice = s.hold(.put, ObjectKeys.notices, of: 2)
        try s.move(events, to: 2)
        try s.wait(for: notice)
        return (events, notice)
    }

    @Test(
        "Requests wait for a takeover until it is complete, or until the partition moves on",
        arguments: usuallyFirst(1, of: [false, true]))
    func waitingRequests(movesOn: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let (events, notice) = try self.beginTakeover(s)
            let requests = [s.beginWrite(to: events, at: 2), s.beginRead(of: events, at: 2)]
            try s.pass(.milliseconds(200))
            #expect(requests.map(\.result) == [nil, nil])
            if movesOn { try s.move(events, to: 3) }
            try s.release(notice)
            try s.pass(.milliseconds(500))
            let expected: ErrorCode = movesOn ? .notLeaderOrFollower : .noError
            #expect(requests.map(\.result) == [expected, expected])
        }
    }

    @Test("A takeover that is stuck refuses the requests that have waited, and lets no further request wait")
    func stuckTakeover() throws {
        try Scenario.run(self.cluster) { s in
            let (events, notice) = try self.beginTakeover(s)
            for time in [Interval.milliseconds(2200), .milliseconds(200)] {
                let requests = [s.beginWrite(to: events, at: 2), s.beginRead(of: events, at: 2)]
                try s.pass(time)
                #expect(requests.map(\.result) == [.notLeaderOrFollower, .notLeaderOrFollower])
            }
            try s.release(notice)
        }
    }

    @Test("A client that asks at once after the death of an owner gets its successor, and the dead one is still listed")
    func deadOwner() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(to: events)
            try s.inflict(.kill(1))
            let told = try s.metadata(of: events, at: 3)
            #expect(try told == ([1, 2, 3], s.leader(of: events)))
        }
    }

    @Test("The connections to an owner are not closed as idle, which would make it suspected")
    func idleOwner() throws {
        try Scenario.run(self.cluster.with("connections.max.idle.ms", "2000")) { s in
            _ = try s.topic("events", on: [1], self.cloud)
            func handshakes() -> Double? {
                s.node(1).node?.metrics.samples(of: "apus_requests_total").filter { $0.labels["api"] == "ApiVersions" }
                    .reduce(0) { $0 + $1.value }
            }
            try s.pass(.seconds(1))
            let before = try #require(handshakes())
            try s.pass(.seconds(6))
            #expect(before >= 2 && handshakes() == before)
        }
    }

    @Test(
        "A write-ahead log of small objects stays short, and a successor finds all records in it",
        .enabled(if: isThorough))
    func smallObjects() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud.merging(["segment.bytes": "1048576"]) { $1 })
            try s.write(80, to: events)
            #expect(s.store.keys(prefix: s.writeAheadLog(of: 1)).count < 64)
            #expect(s.manifest(of: events)?.endOffset == 0)
            try s.inflict(.kill(1))
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == 80)
        }
    }

    @Test("The first write after a takeover does not wait for the whole linger", .enabled(if: isThorough))
    func firstWrite() throws {
        try Scenario.run(self.lingering) { s in
            try s.write(to: s.topic("other", on: [2], self.cloud))
            let (events, notice) = try self.beginTakeover(s)
            try s.release(notice)
            try s.write(to: events)
        }
    }

    @Test("An idempotent producer gets an early object when it has five requests in flight", arguments: [4, 5])
    func fullWindow(count: Int) throws {
        try Scenario.run(self.lingering) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(to: events)
            let write = s.beginWrite(s.idempotentBatch(), to: events, at: 1, copies: count)
            #expect(try s.result(of: write) == (count == 5 ? .noError : .requestTimedOut))
        }
    }
}
