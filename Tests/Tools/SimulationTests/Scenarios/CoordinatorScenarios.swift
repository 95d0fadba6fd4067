import Core
import Replicas
import Simulation
import Testing

/// A coordinator loses its followers or its partition. What a client was told must stay true.
struct CoordinatorScenarios {
    @Test("A commit that the followers do not get in time is not acknowledged")
    func commitTimesOut() throws {
        try Scenario.run(.brokers(3)) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(10)
            try s.inflict(.cut(1, 2), .cut(1, 3))
            try s.result(of: group.beginCommit(20))
            try s.inflict(.kill(1))
            try s.wait(until: "broker 2 leads") { s.replica(of: group.log, on: 2)?.role == .leader }
            #expect(try group.offset() == 10)
        }
    }

    @Test("A coordinator does not tell an offset before it is replicated")
    func readBehindCommit() throws {
        try Scenario.run(.brokers(3)) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(10)
            try s.inflict(.cut(1, 2))
            try group.beginCommit(20)
            try group.askForOffset(at: 1)
            try s.inflict(.kill(1))
            try s.wait(until: "broker 2 leads") { s.replica(of: group.log, on: 2)?.role == .leader }
            #expect(try group.offset() == 10)
        }
    }

    @Test("A coordinator that is replaced does not acknowledge the commits that were waiting")
    func replacedWhileWaiting() throws {
        try Scenario.run(.brokers(3)) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(10)
            try s.inflict(.cut(1, 2), .cut(1, 3))
            let commit = try group.beginCommit(20)
            try s.elect(2, for: group.log)
            try s.result(of: commit)
            try s.pass(.milliseconds(100))
            try s.heal()
            #expect(try group.offset() == 10)
        }
    }

    @Test("A coordinator that is replaced no longer tells the offsets that it knows")
    func replacedCoordinator() throws {
        try Scenario.run(.brokers(3)) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(10)
            try s.elect(2, for: group.log)
            try group.commit(20)
            #expect(try s.result(of: group.askForOffset(at: 1)) == .notCoordinator)
            #expect(try !group.isListed(by: 1))
        }
    }

    /// Broker 1 stands still until broker 2 leads `log` and `meanwhile` has run. It wakes up without the controller.
    private func replaceUnnoticed(_ log: TopicPartition, _ s: Scenario, meanwhile: () throws -> Void) throws {
        try s.inflict(.cut(1, ClusterShape.controller), .pause(1))
        try s.wait(until: "broker 2 leads") { s.replica(of: log, on: 2)?.role == .leader }
        try meanwhile()
        try s.undo(.pause(1))
    }

    @Test("A coordinator that wakes up replaced does not tell its old offsets")
    func wokenGroupCoordinator() throws {
        try Scenario.run(.brokers(3)) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(10)
            try self.replaceUnnoticed(group.log, s) { try group.commit(20) }
            #expect(try s.result(of: group.askForOffset(at: 1)) == .notCoordinator)
        }
    }

    @Test("A coordinator that wakes up replaced neither acknowledges a commit nor fences its producer")
    func wokenTransactionCoordinator() throws {
        for isModern in [false, true] {
            try Scenario.run(.brokers(3)) { s in
                let events = try s.topic("events", on: [3])
                let producer = try s.transactionalProducer(on: [1, 2, 3], isModern: isModern)
                try producer.write(to: events)
                try producer.commit()
                try s.pass(.seconds(1))
                try self.replaceUnnoticed(producer.log, s) {
                    try producer.write(to: events)
                    try producer.commit()
                    try producer.write(to: events)
                }
                #expect(try producer.commit(at: 1) == .notCoordinator)
                try producer.commit()
            }
        }
    }

    @Test("A coordinator tells offsets without a write while one follower is unreachable")
    func confirmedByOneFollower() throws {
        try Scenario.run(.brokers(3)) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(10)
            let end = s.replica(of: group.log, on: 1)?.logEndOffset
            try s.inflict(.cut(1, 2))
            #expect(try s.result(of: group.askForOffset(at: 1)) == .noError)
            #expect(s.replica(of: group.log, on: 1)?.logEndOffset == end)
        }
    }

    @Test("A new coordinator does not tell an offset from its log before that is replicated")
    func takeoverWithUncommittedOffset() throws {
        try Scenario.run(.brokers(3)) { s in
            let group = try s.group(on: [1, 2, 3])
            try group.commit(10)
            try s.inflict(.cut(1, 3), .cut(2, 3))
            try group.beginCommit(20)
            try s.pass(.milliseconds(100))
            try s.elect(2, for: group.log)
            try s.pass(.milliseconds(100))
            try group.askForOffset(at: 2)
            try s.elect(3, for: group.log)
            try s.pass(.milliseconds(100))
            try s.heal()
            #expect(try group.offset() == 10)
        }
    }

    @Test("A transaction coordinator that has missed its replacement and its return writes markers in the new epoch")
    func missedEpoch() throws {
        let shape = ClusterShape.brokers(4).with("min.insync.replicas", "1").with("broker.session.timeout.ms", "30000")
        try Scenario.run(shape.withFrequentSnapshots) { s in
            let events = try s.topic("events", on: [4])
            let producer = try s.transactionalProducer(on: [1, 2, 3])
            try producer.write(to: events)
            try s.inflict(.cut(1, 4), .cut(1, ClusterShape.controller))
            try producer.commit()
            try s.pass(.seconds(1))
            try s.elect(2, for: producer.log)
            try s.wait(until: "broker 2 has written the marker") { s.replica(of: events, on: 4)?.logEndOffset == 2 }
            try s.elect(1, for: producer.log)
            try s.waitForMetadataSnapshot()
            try s.heal()
            try producer.write(to: events)
        }
    }

    @Test("A broker takes no records of a transaction while the previous one still lacks a marker")
    func previousTransactionIsEnding() throws {
        try Scenario.run(.brokers(2)) { s in
            let (far, near) = (try s.topic("far", on: [2]), try s.topic("near", on: [1]))
            let producer = try s.transactionalProducer(on: [1], isModern: true)
            try producer.write(to: far)
            try s.inflict(.cut(1, 2))
            try producer.commit()
            #expect(try s.result(of: producer.beginWrite(to: near)) != .noError)
            try s.heal()
            try producer.write(to: near)
            try producer.commit()
            try s.wait(until: "the marker is written") { s.replica(of: near, on: 1)?.highWatermark == 2 }
        }
    }

    @Test("A group has its coordinator and its offsets although their log was read wrongly once")
    func misreadWhileLoading() throws {
        try Scenario.run(.combined(1)) { s in
            let group = try s.group(on: [1])
            try group.commit(10)
            for reads in 0..<6 {
                s.misread(group.log, on: 1, afterReads: reads)
                try s.strike(.kill(1))
                #expect(try group.offset() == 10)
            }
            #expect(s.node(1).flippedReads > 1)
        }
    }
}
