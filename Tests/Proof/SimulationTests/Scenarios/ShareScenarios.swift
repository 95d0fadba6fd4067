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
}
