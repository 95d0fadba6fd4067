import Controller
import Core
import Messages
import Metadata
import Synchronization
import Testing

struct CreateTopicsTests {
    private func request(_ topics: [CreateTopicsRequest.CreatableTopic]) -> CreateTopicsRequest {
        var request = CreateTopicsRequest()
        request.topics = topics
        return request
    }

    @Test("What topics do not set themselves is worked out once, however many are created together")
    func describedOnce() throws {
        var test = try TestController()
        try test.start([0])
        var topics = (0..<50).map { TestController.creatable("plain-\($0)") }
        topics.append(TestController.creatable("own", configs: [("min.insync.replicas", "1")]))
        let asked = self.request(topics)
        let result = try test.run { $0.createTopics(asked, context: $1) }
        let values = result.response.topics.compactMap { $0.configs?.first?.value }
        #expect(values == Array(repeating: "default", count: 50) + ["1"])
        #expect(test.rules.describedKeys.withLock { $0 } == 2)
    }

    @Test("A topic consists of its record, its configuration and its partitions, as in the log of Kafka 4.3.1")
    func records() throws {
        var test = try TestController()
        try test.start([0, 1, 2])
        let asked = self.request([
            TestController.creatable("beta", assignments: [[2, 0], [0, 1]], configs: [("min.insync.replicas", "1")])
        ])
        let result = try test.run { $0.createTopics(asked, context: $1) }
        let id = result.response.topics[0].topicId
        var topic = TopicRecord()
        topic.name = "beta"
        topic.topicId = id
        var clear = ClearElrRecord()
        clear.topicName = "beta"
        func partition(_ index: PartitionIndex, _ replicas: [NodeID]) -> MetadataRecord {
            let state = PartitionState(
                replicas: replicas, directories: replicas.map { TestController.directory(of: $0) }, isr: replicas,
                leader: replicas[0])
            return .partition(state.record(topic: id, partition: index))
        }
        var config = CreateTopicsResponse.CreatableTopicConfigs()
        config.name = "min.insync.replicas"
        config.value = "1"
        config.configSource = 1
        var created = CreateTopicsResponse.CreatableTopicResult()
        created.name = "beta"
        created.topicId = id
        created.errorMessage = nil
        created.numPartitions = 2
        created.replicationFactor = 2
        created.configs = [config]
        var response = CreateTopicsResponse()
        response.topics = [created]
        #expect(
            result
                == CommandResult(
                    records: [
                        .topic(topic), ClusterConfig.topic("beta", "min.insync.replicas", "1"), .clearElr(clear),
                        partition(0, [2, 0]), partition(1, [0, 1]),
                    ], response: response))
        #expect(try test.replay() == test.image)
    }

    private enum ClusterConfig {
        static func topic(_ name: String, _ key: String, _ value: String) -> MetadataRecord {
            config(2, name, key, value)
        }
    }

    @Test("Invalid topics are rejected with Kafka's error messages, and the others are created")
    func refusals() throws {
        var test = try TestController()
        try test.start([0, 1])
        try test.createTopic("old.topic", replicas: [[0]])
        let long = String(repeating: "x", count: 250)
        let cases: [(CreateTopicsRequest.CreatableTopic, ErrorCode, String)] = [
            (
                TestController.creatable(""), .invalidTopicException,
                "Topic name is invalid: the empty string is not allowed"
            ),
            (TestController.creatable(".."), .invalidTopicException, "Topic name is invalid: '..' is not allowed"),
            (
                TestController.creatable(long), .invalidTopicException,
                "Topic name is invalid: the length of '\(long)' is longer than the max allowed length 249"
            ),
            (
                TestController.creatable("a b"), .invalidTopicException,
                "Topic name is invalid: 'a b' contains one or more characters other than ASCII alphanumerics, '.', "
                    + "'_' and '-'"
            ),
            (TestController.creatable("old.topic"), .topicAlreadyExists, "Topic 'old.topic' already exists."),
            (
                TestController.creatable("old_topic"), .invalidTopicException,
                "Topic 'old_topic' collides with existing topic: old.topic"
            ),
            (
                TestController.creatable("a", partitions: 0), .invalidPartitions,
                "Number of partitions was set to an invalid non-positive value."
            ),
            (
                TestController.creatable("b", factor: 0), .invalidReplicationFactor,
                "Replication factor must be larger than 0, or -1 to use the default value."
            ),
            (
                TestController.creatable("c", factor: 3), .invalidReplicationFactor,
                "Unable to replicate the partition 3 time(s): The target replication factor of 3 cannot be reached "
                    + "because only 2 broker(s) are registered or some brokers have all their log directories cordoned."
            ),
            (
                TestController.creatable("d", assignments: [[0], [0, 1]]), .invalidReplicaAssignment,
                "The manual partition assignment includes a partition with 2 replica(s), but this is not consistent "
                    + "with previous partitions, which have 1 replica(s)."
            ),
            (
                TestController.creatable("e", assignments: [[0, 0]]), .invalidReplicaAssignment,
                "The manual partition assignment includes the broker 0 more than once."
            ),
            (
                TestController.creatable("f", assignments: [[9]]), .invalidReplicaAssignment,
                "The manual partition assignment includes broker 9, but no such broker is registered."
            ),
            (
                TestController.creatable("g", configs: [("unknown.key", "1")]), .invalidConfig,
                "Unknown topic config name: unknown.key"
            ),
            (
                TestController.creatable("h", configs: [("retention.ms", nil)]), .invalidConfig,
                "Null value not supported for topic configs: retention.ms"
            ),
        ]
        let asked = self.request(
            cases.map(\.0) + [
                TestController.creatable("fine"), TestController.creatable("twice"), TestController.creatable("twice"),
            ])
        let result = try test.run { $0.createTopics(asked, context: $1) }
        var answers = result.response.topics
        #expect(answers.removeLast().errorMessage == "Duplicate topic name.")
        #expect(answers.removeLast().errorCode == .noError)
        for (answer, (topic, code, message)) in zip(answers, cases) {
            #expect(answer.name == topic.name)
            #expect(answer.errorCode == code)
            #expect(answer.errorMessage == message)
        }
        #expect(result.records.count == 2)
        #expect(test.image.topics.count == 2)
    }

    @Test("-1 selects the defaults, and validateOnly writes nothing")
    func defaults() throws {
        var test = try TestController { $0.defaultPartitionCount = 4 }
        try test.start([0, 1, 2])
        var asked = self.request([TestController.creatable("t", partitions: -1, factor: -1)])
        asked.validateOnly = true
        let validation = asked
        let validated = try test.run { $0.createTopics(validation, context: $1) }
        #expect(validated.records == [])
        #expect(validated.response.topics.map(\.errorCode) == [.noError])
        asked.validateOnly = false
        let creation = asked
        let created = try test.run { $0.createTopics(creation, context: $1) }
        #expect(created.response.topics.map(\.numPartitions) == [4])
        #expect(created.response.topics.map(\.replicationFactor) == [3])
    }

    @Test("A request for too many partitions is rejected as a whole")
    func tooMany() throws {
        var test = try TestController()
        try test.start([0])
        let asked = self.request([
            TestController.creatable("a", partitions: 9999), TestController.creatable("b", partitions: 2),
        ])
        let result = try test.run { $0.createTopics(asked, context: $1) }
        #expect(result.records == [])
        #expect(result.response.topics.map(\.errorCode) == [.policyViolation, .policyViolation])
        let inTwo = self.request([TestController.creatable("a", partitions: 9999)])
        #expect(try test.run { $0.createTopics(inTwo, context: $1) }.records.count == 10_000)
    }
}
