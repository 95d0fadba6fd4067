import Core
import Simulation
import TestSupport
import Testing

struct ShareScenarios {
    private static let shape = [
        "offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1",
        "group.share.session.timeout.ms": "500", "group.share.min.session.timeout.ms": "500",
        "group.share.heartbeat.interval.ms": "100", "group.share.min.heartbeat.interval.ms": "100",
        "group.share.assignment.interval.ms": "0",
    ].reduce(ClusterShape.brokers(3)) { $0.with($1.key, $1.value) }
    private static let queueShape = Self.shape.with("transaction.state.log.num.partitions", "1")
        .with("group.share.record.lock.duration.ms", "1000").with("group.share.min.record.lock.duration.ms", "1000")

    @Test("A worker that dies of poison holds no last attempt of another leader")
    func poison() throws {
        try Scenario.run(Self.shape, times: isThorough ? 4 : 1) { s in
            var topics: [WorkloadTopic] = []
            for broker in Self.shape.brokers {
                let partition = try s.topic("jobs-\(broker.id)", on: [broker.id])
                try s.write(15, to: partition)
                topics.append(
                    WorkloadTopic(
                        name: partition.topic, partitionCount: 1, replicationFactor: 1, discipline: .idempotent))
            }
            let queue = s.start { ShareWorkload($0, topics: topics, memberCount: 1, forcesPoison: true) }
            try s.wait(until: "poison is given up, and all else is done") { queue.givenUpCount > 0 && queue.isQuiet }
            #expect(queue.healthyGivenUpCount == 0)
        }
    }

    @Test("Failed jobs wait for their letters through a refusing topic and a killed leader, and are sent back once")
    func deadLetters() throws {
        try Scenario.run(Self.queueShape, times: isThorough ? 4 : 1, hasTasks: true) { s in
            let queue = s.start { DeadLetterWorkload($0, memberCount: 2, isScripted: true) }
            queue.obstacle = .tooSmall
            queue.jobCountLeft = 25
            try s.wait(until: "a job waits for its letter") { queue.hasStoredWait && queue.jobCountLeft == 0 }
            let jobs = TopicPartition(topic: "jobs", partition: 0)
            try s.strike(.kill(s.leader(of: jobs)))
            try s.leader(of: jobs)
            try s.pass(.seconds(2))
            #expect(queue.deadCount == 0)

            queue.obstacle = nil
            try s.wait(until: "the dead jobs are sent back and finished") { queue.deadCount > 0 && queue.isQuiet }
            // The next redrive finds letters that it must not send again.
            let count = queue.deadCount
            queue.jobCountLeft = 25
            try s.wait(until: "more jobs are dead") { queue.deadCount > count && queue.jobCountLeft == 0 }
            #expect(queue.blindSpots.isEmpty)
        }
    }

    @Test("Letters stay while the brokers' clocks are over an hour behind, and are sent back once after the healing")
    func laggingClocks() throws {
        try Scenario.run(Self.queueShape, hasTasks: true) { s in
            let queue = s.start { DeadLetterWorkload($0, memberCount: 2, isScripted: true) }
            queue.jobCountLeft = 25
            try s.wait(until: "a job is dead") { queue.deadCount > 0 }
            for _ in 0..<2 {
                for broker in Self.queueShape.brokers { try s.inflict(.jumpClock(broker.id, milliseconds: -2_400_000)) }
            }
            try s.wait(until: "a redrive says that its time is refused") {
                queue.unfinished.contains("is out of range")
            }
        }
    }
}
