import Assembly
import ControllerNode
import Core
import Metadata
import Raft
import Replicas
import Serving
import SimulatedStorage
import Simulation
import TestSupport
import Testing

/// Elections of the quorum, and the snapshots of its log.
struct QuorumScenarios {
    @Test("A killed controller has a successor within 250 ms")
    func failover() throws {
        try Scenario.run(.combined(3), times: scaled(1, thorough: 5)) { s in
            let first = try #require(s.controller)
            try s.pass(.seconds(2))
            try s.inflict(.kill(first))
            #expect(try s.wait(until: "there is a successor") { s.controller != nil } <= .milliseconds(250))
        }
    }

    @Test("A controller that shuts down hands over within 50 ms")
    func handOver() throws {
        try Scenario.run(.combined(3), times: scaled(1, thorough: 5)) { s in
            let first = try #require(s.controller)
            try s.pass(.seconds(2))
            try s.inflict(.shutDown(first))
            try s.wait(until: "the controller resigns") { s.controller != first }
            #expect(try s.wait(until: "there is a successor") { s.controller != nil } <= .milliseconds(50))
        }
    }

    @Test("A voter that was isolated does not cause an election")
    func isolatedVoter() throws {
        try Scenario.run(.combined(3)) { s in
            let leader = try #require(s.controller)
            let epoch = s.node(leader).node?.quorum.election.epoch
            try s.inflict(.isolate(leader == 1 ? 2 : 1))
            try s.pass(.seconds(20))
            try s.heal()
            try s.pass(.seconds(15))
            #expect([1, 2, 3].map { s.node($0).node?.quorum.election.epoch } == [epoch, epoch, epoch])
        }
    }

    @Test("A controller gives a final error only while a majority follows it")
    func unconfirmedController() throws {
        // An uncommitted record of an idle controller would delay the response too.
        try Scenario.run(ClusterShape.combined(3).with("metadata.max.idle.interval.ms", "0")) { s in
            try s.pass(.seconds(2))
            let leader = try #require(s.controller)
            let others = ([1, 2, 3] as [NodeID]).filter { $0 != leader }
            let missing = TopicPartition(topic: "missing", partition: 0)
            #expect(try s.result(of: s.validateGrowth(of: missing, at: leader)) == .unknownTopicOrPartition)
            try s.inflict(.cut(leader, others[0]), .cut(leader, others[1]))
            #expect(try s.result(of: s.validateGrowth(of: missing, at: leader)) == .notController)
        }
    }

    @Test("Neither half of four voters has a leader")
    func evenSplit() throws {
        try Scenario.run(.combined(4)) { s in
            try s.inflict(.cut(1, 3), .cut(1, 4), .cut(2, 3), .cut(2, 4))
            try s.pass(.seconds(6))
            #expect([1, 2, 3, 4].allSatisfy { s.node($0).node?.quorum.role != .leader })
        }
    }

    @Test("A voter that is killed right after its vote remembers the vote and the epoch")
    func killedAfterVote() throws {
        try Scenario.run(.combined(3)) { s in
            let first = try #require(s.controller)
            let epoch = try #require(s.node(first).node).quorum.election.epoch
            func voter() -> NodeID? { [1, 2, 3].first { s.node($0).node?.quorum.election.epoch ?? epoch > epoch } }
            try s.inflict(.kill(first))
            try s.wait(until: "a voter is in the next epoch") { voter() != nil }
            try s.strike(.kill(#require(voter())))
        }
    }

    @Test("A node that starts from a snapshot has the same metadata as before")
    func startFromSnapshot() throws {
        try Scenario.run(ClusterShape.combined(1).withFrequentSnapshots) { s in
            _ = try s.topic("events", on: [1], ["segment.ms": "100000"])
            try s.waitForMetadataSnapshot()
            let before = try #require(s.node(1).node).metadata.image
            try s.strike(.kill(1))
            try s.wait(until: "the node serves") { s.node(1).node?.health.isServing == true }
            // The new term is one more record.
            #expect(s.node(1).node?.metadata.image.snapshotRecords().count == before.snapshotRecords().count + 1)
        }
    }

    @Test("A broker that learns from a snapshot that a topic was deleted and created again stores the new records")
    func topicReplacedInSnapshot() throws {
        try Scenario.run(.brokers(3).with("broker.session.timeout.ms", "30000").withFrequentSnapshots) { s in
            let old = try s.topic("events", on: [1, 2, 3])
            try s.write(2, to: old)
            try s.inflict(.cut(3, ClusterShape.controller))
            try s.pass(.seconds(1))
            try s.deleteTopic(of: old)
            let new = try s.topic("events", on: [1, 2, 3])
            try s.waitForMetadataSnapshot()
            try s.heal()
            try s.wait(until: "broker 3 has the new topic") { s.replica(of: new, on: 3)?.logEndOffset == 0 }
            try s.write(to: new)
            let segment = "/logs/events-0/00000000000000000000.log"
            #expect(s.node(3).disk.content(of: segment) == s.node(1).disk.content(of: segment))
        }
    }
}
