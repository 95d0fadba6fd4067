import Controller
import Core
import Messages
import Metadata
import Testing

struct DecommissionTests {
    @Test("New topics and partitions avoid decommissioned brokers")
    func placement() throws {
        var test = try TestController()
        try test.start([0, 1, 2])
        try test.setDefault("apus.brokers.decommissioned", "1,7")
        let topic = try test.placeTopic("t", partitions: 3, replicationFactor: 2)
        try test.addPartitions("t", count: 6)
        #expect(test.image.topic(id: topic)?.partitions.map { Set($0.replicas) } == Array(repeating: [0, 2], count: 6))
    }

    @Test(
        "Only a user's manual assignment may name a decommissioned broker",
        arguments: [("t", ErrorCode.noError), (InternalTopic.probe, .invalidReplicaAssignment)])
    func manualAssignment(name: String, expected: ErrorCode) throws {
        var test = try TestController()
        try test.start([0, 1, 2])
        _ = try test.placeTopic(name, partitions: 1, replicationFactor: 2)
        try test.setDefault("apus.brokers.decommissioned", "1")
        var assignment = CreatePartitionsRequest.CreatePartitionsAssignment()
        assignment.brokerIds = [0, 1]
        var topic = CreatePartitionsRequest.CreatePartitionsTopic()
        (topic.name, topic.count, topic.assignments) = (name, 2, [assignment])
        var request = CreatePartitionsRequest()
        request.topics = [topic]
        let response = try test.run { $0.createPartitions(request, context: $1) }.response
        #expect(response.results.map(\.errorCode) == [expected])
    }

    @Test("A decommissioned broker is not unregistered while it has a replica of an internal topic")
    func unregistration() throws {
        var test = try TestController()
        try test.start([0, 1, 2])
        try test.createTopic("__consumer_offsets", replicas: [[0, 1]])
        try test.setDefault("apus.brokers.decommissioned", "1,2")
        for (broker, code) in [(NodeID(1), ErrorCode.invalidRequest), (2, .noError)] {
            var request = UnregisterBrokerRequest()
            request.brokerId = broker
            let asked = request
            #expect(try test.run { $0.unregisterBroker(asked, context: $1) }.response.errorCode == code)
        }
        #expect(test.image.brokerIDs == [0, 1])
    }
}
