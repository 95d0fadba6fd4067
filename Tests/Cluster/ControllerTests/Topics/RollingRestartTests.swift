import Controller
import Core
import Messages
import Metadata
import Testing

/// New partitions while brokers restart, and topics that must not get any.
@Suite struct RollingRestartTests {
    private func grow(_ test: inout TestController, _ name: String, validateOnly: Bool = false) throws -> [ErrorCode] {
        var topic = CreatePartitionsRequest.CreatePartitionsTopic()
        topic.name = name
        topic.count = 7
        topic.assignments = nil
        var request = CreatePartitionsRequest()
        request.topics = [topic]
        request.validateOnly = validateOnly
        return try test.run { $0.createPartitions(request, context: $1) }.response.results.map(\.errorCode)
    }

    @Test(
        "A broker that is shutting down or has shut down gets replicas, but is neither in sync nor leader",
        arguments: [1, 2], [false, true])
    func placement(heartbeats: Int, hasRacks: Bool) throws {
        var test = try TestController()
        try test.start([0, 1, 2], racks: hasRacks ? ["a", "b", "c"] : [])
        try test.createTopic("old", replicas: [[1, 0, 2]])
        for _ in 0..<heartbeats {
            try test.heartbeat(0)
            try test.heartbeat(2)
            try test.heartbeat(1, wantShutDown: true)
        }
        #expect(test.image.brokers[1]?.isInControlledShutdown == true)
        #expect(test.image.brokers[1]?.isFenced == (heartbeats == 2))
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = "new"
        topic.numPartitions = 6
        topic.replicationFactor = 3
        var request = CreateTopicsRequest()
        request.topics = [topic]
        let created = try test.run { $0.createTopics(request, context: $1) }
        #expect(created.response.topics.map(\.errorCode) == [.noError])
        #expect(try self.grow(&test, "old") == [.noError])
        try test.createTopic("manual", replicas: [[1, 0, 2]])
        let partitions = ["old", "new", "manual"].flatMap { test.image.topic(named: $0)?.partitions ?? [] }
        #expect(partitions.count == 14)
        for partition in partitions {
            #expect(partition.replicas.sorted() == [0, 1, 2])
            #expect(partition.isr.sorted() == [0, 2])
            #expect(partition.isr.contains(partition.leader))
        }
    }

    @Test(
        "The topics of coordinators get no further partitions",
        arguments: ["__consumer_offsets", "__transaction_state"])
    func internalTopics(name: String) throws {
        var test = try TestController()
        try test.start([0])
        try test.createTopic(name, replicas: [[0]])
        #expect(try self.grow(&test, name, validateOnly: true) == [.invalidPartitions])
        #expect(try self.grow(&test, name) == [.invalidPartitions])
        #expect(test.image.topic(named: name)?.partitions.count == 1)
    }
}
