import Core
import Replicas
import Simulation
import TestSupport
import Testing

/// A log appends in memory, and the writer of its disk writes later. The end of each scenario reads all acknowledged records.
struct SlowWriteScenarios {
    /// A new leader may lack records with `acks=1`, so such a partition has one replica.
    static let cases: [(Int16, [NodeID])] = [(1, [1]), (-1, [1]), (-1, [1, 2, 3])]

    @Test("Acknowledged records survive a kill of every node while writes are slow", arguments: Self.cases)
    func killAfterAcknowledgement(acks: Int16, replicas: [NodeID]) throws {
        try Scenario.run(.brokers(3), times: scaled(1, thorough: 8)) { s in
            let events = try s.topic("events", on: replicas, ["min.insync.replicas": "\(replicas.count)"])
            try s.write(to: events)
            for id in replicas { try s.inflict(.slowDisk(id, factor: 500)) }
            var writes: [PendingRequest<ErrorCode>] = []
            while writes.count(where: { $0.result == .noError }) < 8 {
                try #require(writes.count < 400)
                writes.append(s.beginWrite(to: events, at: 1, acks: acks))
                try s.pass(.milliseconds(5))
            }
            try s.inflict(.killAll)
        }
    }

    /// A stop writes the queued batches of a producer, which may get no response to any of them.
    @Test("The only replica recognizes the retries of five batches after a stop with held writes")
    func retriesAfterRestart() throws {
        try Scenario.run(.brokers(1)) { s in
            let events = try s.topic("events", on: [1], ["min.insync.replicas": "1"])
            var batches = [s.idempotentBatch()]
            for index in 0..<4 { batches.append(s.batch(after: batches[index])) }
            try s.write(to: events)
            try s.inflict(.hangWrites(1))
            var writes: [PendingRequest<ErrorCode>] = []
            for batch in batches {
                writes.append(s.beginWrite(batch, to: events, at: 1))
                let end = Offset(Int64(1 + writes.count))
                try s.wait(until: "the leader has appended") { s.replica(of: events, on: 1)?.logEndOffset == end }
            }
            #expect(s.hasQueuedWrites(of: events, on: 1))
            try s.inflict(.shutDown(1))
            for write in writes { #expect(try s.result(of: write) != .noError) }
            try s.undo(.hangWrites(1))
            try s.wait(until: "the node has stopped") { !s.node(1).isRunning }
            try s.heal()
            let leader = try s.leader(of: events)
            #expect(s.replica(of: events, on: 1)?.logEndOffset == 6)
            for batch in batches {
                let error = try s.result(of: s.beginWrite(batch, to: events, at: leader))
                #expect(error == .noError)
            }
            #expect(s.replica(of: events, on: 1)?.logEndOffset == 6)
        }
    }

    @Test("A follower acknowledges a record only when it has written the record")
    func followerWritesFirst() throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: [1, 2, 3])
            try s.write(to: events)
            try s.inflict(.hangWrites(2))
            let write = s.beginWrite(to: events, at: 1)
            try s.wait(until: "the follower has appended") { s.replica(of: events, on: 2)?.logEndOffset == 2 }
            // Longer than a fetch waits, and too short for the follower to leave the ISR.
            try s.pass(.seconds(1))
            #expect(s.replica(of: events, on: 1)?.isr == [1, 2, 3])
            #expect(write.result == nil)
            try s.heal()
            try s.wait(until: "the record is acknowledged") { write.result == .noError }
        }
    }

    @Test("A follower fetches again all partitions that have waited for its disk, each time")
    func followerResumes() throws {
        try Scenario.run(.brokers(3)) { s in
            let partitions = try ["a", "b", "c"].map { try s.topic($0, on: [1, 2], ["min.insync.replicas": "2"]) }
            for partition in partitions { try s.write(to: partition) }
            for _ in 0..<2 {
                try s.inflict(.hangWrites(2))
                let writes = partitions.map { s.beginWrite(to: $0, at: 1) }
                try s.pass(.seconds(1))
                #expect(writes.allSatisfy { $0.result == nil })
                try s.undo(.hangWrites(2))
                for write in writes { #expect(try s.result(of: write) == .noError) }
            }
        }
    }

    @Test("A postponed write is acknowledged when the follower fetches or leaves the ISR", arguments: [true, false])
    func postponedWrite(followerReturns: Bool) throws {
        // The follower is fenced before the request's timeout, retention or a check for lag can begin the write.
        let cluster = ClusterShape.brokers(3).with("broker.session.timeout.ms", "3000")
            .with("broker.heartbeat.interval.ms", "500").with("log.retention.check.interval.ms", "300000")
        try Scenario.run(cluster) { s in
            let events = try s.topic("events", on: [1, 2], ["min.insync.replicas": "1"])
            try s.write(to: events)
            try s.inflict(.pause(2))
            // Longer than the follower's last fetch waits.
            try s.pass(.seconds(1))
            let write = s.beginOccasionalWrite(to: events, at: 1)
            try s.wait(until: "the leader has appended") { s.replica(of: events, on: 1)?.logEndOffset == 2 }
            try s.pass(.milliseconds(100))
            #expect(s.hasQueuedWrites(of: events, on: 1))
            #expect(write.result == nil)
            if followerReturns { try s.heal() }
            #expect(try s.result(of: write) == .noError)
            let isr: [NodeID] = followerReturns ? [1, 2] : [1]
            #expect(s.replica(of: events, on: 1)?.isr == isr)
            try s.heal()
            try s.inflict(.killAll)
        }
    }

    @Test("A kill loses a record that is appended but not written, which was not acknowledged", arguments: Self.cases)
    func killBeforeWrite(acks: Int16, replicas: [NodeID]) throws {
        try Scenario.run(.brokers(3)) { s in
            let events = try s.topic("events", on: replicas, ["min.insync.replicas": "1"])
            try s.write(to: events)
            for id in replicas { try s.inflict(.hangWrites(id)) }
            let write = s.beginWrite(to: events, at: 1, acks: acks)
            try s.wait(until: "the leader has appended") { s.replica(of: events, on: 1)?.logEndOffset == 2 }
            try s.pass(.milliseconds(50))
            #expect(try s.metadata(of: events, at: 1).brokers == [1, 2, 3])
            #expect(write.result == nil)
            try s.inflict(.killAll)
            try s.heal()
            let leader = try s.leader(of: events)
            #expect(s.replica(of: events, on: leader)?.logEndOffset == 1)
        }
    }
}
