import ApusCore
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
        let shape = Self.shape.with("transaction.state.log.num.partitions", "1")
            .with("group.share.record.lock.duration.ms", "1000").with("group.share.min.record.lock.duration.ms", "1000")
        try Scenario.run(shape, times: isThorough ? 4 : 1, hasTasks: true) { s in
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
}
