import Controller
import Core
import Messages
import Metadata
import Testing

extension TestController {
    fileprivate mutating func accepts(_ topic: String, _ configs: [String: String]) throws -> Bool {
        var resource = AlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = 2
        resource.resourceName = topic
        for (key, value) in configs {
            var config = AlterConfigsRequest.AlterableConfig()
            config.name = key
            config.value = value
            resource.configs.append(config)
        }
        var request = AlterConfigsRequest()
        request.resources = [resource]
        let responses = try self.run { $0.alterConfigs(request, context: $1) }.response.responses
        return responses.first?.errorCode == ErrorCode.noError
    }
}

struct TableConfigTests {
    private static let features: [String] = [ReleaseFeature.previousName, CloudFeature.name]

    private static func cluster() throws -> TestController {
        var test = try TestController()
        try test.start([1])
        for name in ["a.b", "A_B", "__own"] {
            _ = try test.create(TestController.creatable(name, partitions: 1, factor: 1))
        }
        return test
    }

    @Test("A table needs Apus and a store on all brokers, and then keeps Kafka out")
    func brokers() throws {
        var test = try Self.cluster()
        var creation = CreateTopicsRequest()
        creation.topics = [
            TestController.creatable("new", partitions: 1, factor: 1, configs: [("apus.table", "append")])
        ]
        let codes = try test.run { $0.createTopics(creation, context: $1) }.response.topics.map(\.errorCode)
        #expect(codes == [.invalidConfig])
        var answers: [Bool] = []
        for features in [[CloudFeature.name], [ReleaseFeature.previousName], Self.features] {
            _ = try test.enroll(1, with: features)
            answers.append(try test.accepts("a.b", ["apus.table": "append"]))
        }
        #expect(answers == [false, false, true])
        let code = try test.enroll(2, with: [CloudFeature.name])
        #expect(code == .unsupportedVersion)
    }

    @Test(
        "A topic with more partitions than a commit can hold gets no table, and one with a table does not grow that far"
    )
    func widePartitions() throws {
        var test = try Self.cluster()
        _ = try test.enroll(1, with: Self.features)
        var partition = PartitionRecord()
        partition.topicId = try #require(test.image.topicIDs["a.b"])
        (partition.replicas, partition.isr, partition.leader) = ([1], [1], 1)
        let records = (1...Int32(TableFeature.partitionsMax)).map { index in
            partition.partitionId = PartitionIndex(index)
            return MetadataRecord.partition(partition)
        }
        _ = try test.run { _, _ in CommandResult(records: records, response: ()) }
        #expect(try ["a.b", "A_B"].map { try test.accepts($0, ["apus.table": "append"]) } == [false, true])
        var request = CreatePartitionsRequest()
        request.topics = [.init()]
        (request.topics[0].name, request.topics[0].count) = ("A_B", Int32(TableFeature.partitionsMax + 1))
        let results = try test.run { $0.createPartitions(request, context: $1) }.response.results
        #expect(results.map { $0.errorMessage?.hasPrefix("A topic with a table") } == [true])
    }

    @Test("Internal topics, case twins, another mode and configs that the mode would ignore are refused")
    func refusals() throws {
        var test = try Self.cluster()
        _ = try test.enroll(1, with: Self.features)
        let steps: [(String, [String: String], Bool)] = [
            ("__own", ["apus.table": "append"], false),
            ("a.b", ["apus.table": "upsert", "apus.table.partition.by": "region"], false),
            ("a.b", ["apus.table": "upsert", "apus.table.retention.ms": "5"], false),
            ("a.b", ["apus.table": "debezium", "apus.table.values": "bytes"], false),
            ("a.b", ["apus.table": "upsert"], true),
            ("a.b", ["apus.table": "append"], false),
            ("A_B", ["apus.table": "append"], false),
            ("a.b", ["apus.table": "off"], true),
        ]
        for (topic, configs, expected) in steps {
            let isAccepted = try test.accepts(topic, configs)
            #expect(isAccepted == expected, "\(topic): \(configs)")
        }
    }

    @Test("The metadata remembers that a table was off or had a shorter hold")
    func holdChanges() throws {
        var test = try Self.cluster()
        _ = try test.enroll(1, with: Self.features)
        let on: [String: String] = ["apus.table": "append"]
        let steps: [[String: String]] = [on, [:], on, ["apus.table": "append", "apus.table.hold.ms": "0"], on]
        var changes: [Bool] = []
        for configs in steps {
            let before: Int64 = test.image.tableConfig(ofTopic: "a.b").holdChange
            let isAccepted = try test.accepts("a.b", configs)
            #expect(isAccepted)
            changes.append(test.image.tableConfig(ofTopic: "a.b").holdChange != before)
        }
        #expect(changes == [false, true, false, true, false])
    }

    @Test("A topic with upserts keeps its partitions", arguments: ["append", "upsert", "debezium"])
    func growth(mode: String) throws {
        var test = try Self.cluster()
        _ = try test.enroll(1, with: Self.features)
        _ = try test.accepts("a.b", ["apus.table": mode])
        let codes = try Self.grow(&test)
        let expected: ErrorCode = mode == "append" ? .noError : .policyViolation
        #expect(codes == [expected])
    }

    @Test("A partition that is added after a recovery reuses no epoch of a lost one", arguments: [0, 1, 2])
    func growthAfterRecovery(leapCount: Int) throws {
        var test = try Self.cluster()
        let id: TopicID = try #require(test.image.topic(named: "a.b")?.id)
        let leap: Int32 = Int32(leapCount) * MetadataLeap.epochs
        var state = try test.partition(id)
        state.leaderEpoch = LeaderEpoch(leap + 7)
        let record = MetadataRecord.partition(state.record(topic: id, partition: 0))
        try test.run { _, _ in CommandResult<MetadataRecord, Bool>(records: [record], response: true) }
        _ = try Self.grow(&test)
        let added = try test.partition(id, 1)
        #expect(added.leaderEpoch.rawValue == leap)
    }

    private static func grow(_ test: inout TestController) throws -> [ErrorCode] {
        var assignment = CreatePartitionsRequest.CreatePartitionsAssignment()
        assignment.brokerIds = [1]
        var topic = CreatePartitionsRequest.CreatePartitionsTopic()
        topic.name = "a.b"
        topic.count = 2
        topic.assignments = [assignment]
        var request = CreatePartitionsRequest()
        request.topics = [topic]
        return try test.run { $0.createPartitions(request, context: $1) }.response.results.map(\.errorCode)
    }

    @Test("The tables of one request count for the client's share and as case twins")
    func share() throws {
        var test = try Self.cluster()
        _ = try test.enroll(1, with: Self.features)
        _ = try test.accepts("a.b", ["apus.table": "append"])
        var creation = CreateTopicsRequest()
        for name in ["x", "X", "y", "z"] {
            creation.topics.append(
                TestController.creatable(name, partitions: 1, factor: 1, configs: [("apus.table", "append")]))
        }
        let result = try test.run { (controller, given) -> CommandResult<MetadataRecord, CreateTopicsResponse> in
            var context = given
            context.tableCountMax = 3
            return controller.createTopics(creation, context: context)
        }
        let codes: [ErrorCode] = result.response.topics.map(\.errorCode)
        #expect(codes == [.noError, .invalidConfig, .noError, .invalidConfig])
    }
}
