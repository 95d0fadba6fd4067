import Controller
import Core
import Messages
import Metadata
import Testing

/// The replicas and the minimum of topics for which nothing is chosen.
struct DefaultReplicationTests {
    private static let key = DefaultReplication.minimumKey
    private static let defaultMinimum = [DefaultReplication.minimumMark: "1", DefaultReplication.minimumKey: "2"]

    private static func cluster(
        _ brokers: [NodeID], change: (inout ControllerConfiguration) -> Void = { _ in }
    ) throws -> TestController {
        var test = try TestController {
            $0.minInsyncReplicas = nil
            $0.defaultReplicationFactor = nil
            $0.idleIntervalMax = .zero
            change(&$0)
        }
        for broker in brokers { try test.join(broker) }
        return test
    }

    @Test("A topic gets three replicas and a minimum of 2, or one replica on each broker", arguments: 1...4)
    func creation(brokers: Int32) throws {
        var test = try Self.cluster((0..<brokers).map { NodeID($0) })
        let topic = try test.create(TestController.creatable("t", factor: -1))
        #expect(try test.partition(topic).replicas.count == min(3, Int(brokers)))
        #expect(test.configs == (brokers < 3 ? [DefaultReplication.growingMark: "1"] : Self.defaultMinimum))
        #expect(try test.tick() == [])
    }

    @Test("Brokers that have registered and are still fenced get replicas")
    func joining() throws {
        var test = try Self.cluster([0])
        for broker in [1, 2] as [NodeID] {
            _ = try test.enroll(broker, with: [ReleaseFeature.name], level: ReleaseFeature.level)
        }
        let topic = try test.create(TestController.creatable("t", factor: -1))
        #expect(try test.partition(topic).replicas.sorted() == [0, 1, 2] && test.configs == Self.defaultMinimum)
    }

    @Test("The configs of the file win")
    func file() throws {
        var small = try Self.cluster([0, 1, 2]) { $0.defaultReplicationFactor = 1 }
        let topic = try small.create(TestController.creatable("t", factor: -1))
        #expect(try small.partition(topic).replicas.count == 1 && small.configs == [:])
        for minimum in [1, 3] {
            var test = try Self.cluster([0, 1, 2]) { $0.minInsyncReplicas = minimum }
            try test.createTopic("t", replicas: [[0, 1, 2]])
            #expect(try test.tick() == [] && test.configs == [:])
        }
    }

    @Test("The defaults do not lower the number of topics that a request can create")
    func largeRequest() throws {
        var test = try Self.cluster([0, 1, 2])
        var request = CreateTopicsRequest()
        request.topics = [TestController.creatable("t", partitions: 9999, factor: -1)]
        #expect(try test.run { $0.createTopics(request, context: $1) }.response.topics.map(\.errorCode) == [.noError])
    }

    @Test(
        "The minimum rises when the last new replica is in sync, and the leader must learn it before it shrinks the ISR"
    )
    func growth() throws {
        var test = try Self.cluster([0])
        let topic = try test.create(TestController.creatable("t", partitions: 2, factor: -1))
        try test.join(1)
        try test.join(2)
        for (index, replicas) in [(0, [0, 1]), (1, [0, 1]), (0, [0, 1, 2]), (1, [0, 1, 2])]
            as [(PartitionIndex, [NodeID])]
        {
            #expect(try test.reassign(index, to: replicas, byBalancer: true) == .noError)
            #expect(try test.tick() == [])
            try test.setISR(topic, index, replicas)
        }
        let shrink = try test.alterPartition(topic, isr: [0])
        #expect(
            try test.tick() == [
                config(2, "t", DefaultReplication.minimumMark, "1"), config(2, "t", Self.key, "2"),
                partitionChange(topic, 0), partitionChange(topic, 1),
            ])
        let response = try test.run { $0.alterPartition(shrink, context: $1) }.response
        #expect(response.topics.flatMap(\.partitions).map(\.errorCode) == [.invalidUpdateVersion])
        try test.setISR(topic, 0, [0])
        #expect(try test.partition(topic).eligibleLeaders == [1, 2])
    }

    @Test("After an upgrade, the minimum rises when the last node runs this release and is in sync again")
    func upgrade() throws {
        var test = try Self.cluster([0, 1])
        try test.start([2])
        let topic = try test.createTopic("t", replicas: [[0, 1, 2]])
        #expect(try test.tick() == [] && test.configs == [:])
        try test.setISR(topic, 0, [0, 1])
        try test.join(2)
        #expect(try test.tick() == [])
        try test.setISR(topic, 0, [0, 1, 2])
        // The next controller finds the work.
        test.controller = Controller(
            configuration: test.controller.configuration, rules: test.rules, image: test.image,
            random: SeededRandom(seed: 1), now: test.now)
        try test.tick()
        #expect(test.configs == Self.defaultMinimum)
    }

    @Test("Only the balancer adds replicas without ending the growth", arguments: ["t", InternalTopic.offsets])
    func reassignment(name: String) throws {
        var test = try Self.cluster([0])
        let topic = try test.create(TestController.creatable(name, factor: name == "t" ? -1 : 1))
        try test.join(1)
        try test.join(2)
        #expect(try test.reassign(0, of: name, to: [1, 2], byBalancer: true) == .invalidReplicationFactor)
        #expect(try test.reassign(0, of: name, to: [0, 1], byBalancer: true) == .noError)
        try test.setISR(topic, 0, [0, 1])
        #expect(test.image.mayGainReplicas(topic: name))
        #expect(try test.reassign(0, of: name, to: [1, 0], byBalancer: false) == .noError)
        #expect(try test.reassign(0, of: name, to: [1, 0, 2], byBalancer: true) == .invalidReplicationFactor)
    }

    @Test("A topic that is reassigned to two replicas loses the minimum")
    func fewerReplicas() throws {
        var test = try Self.cluster([0, 1, 2])
        try test.createTopic("t", replicas: [[0, 1, 2]])
        #expect(try test.reassign(0, to: [0, 1], byBalancer: false) == .noError)
        try test.tick()
        #expect(test.configs == [:])
    }

    @Test(
        "A value that a client sets for the cluster wins, and the eligible leaders are cleared", arguments: ["1", "3"])
    func clusterValue(value: String) throws {
        var test = try Self.cluster([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[0, 1, 2]])
        try test.set(value, of: .defaultBroker)
        // The default still holds when the ISR shrinks.
        try test.setISR(topic, 0, [0])
        #expect(try test.partition(topic).eligibleLeaders == [1, 2])
        try test.tick()
        #expect(try test.configs == [:] && test.partition(topic).eligibleLeaders == [])
        try test.setISR(topic, 0, [0, 1, 2])
        #expect(try test.tick() == [])
    }

    @Test("A value of the topic wins, and deleting it never lowers the minimum below the default")
    func topicValue() throws {
        var test = try Self.cluster([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[0, 1, 2]])
        try test.setISR(topic, 0, [0, 1])
        for value in ["2", "3"] {
            try test.set(value, of: .topic("t"))
            #expect(test.configs == [Self.key: value])
            try test.set(nil, of: .topic("t"))
            #expect(test.configs == Self.defaultMinimum)
        }
        try test.set("1", of: .topic("t"))
        try test.setISR(topic, 0, [0, 1, 2])
        #expect(try test.tick() == [] && test.configs == [Self.key: "1"])
        try test.set(nil, of: .topic("t"))
        try test.tick()
        #expect(test.configs == Self.defaultMinimum)
    }

    @Test("AlterConfigs, which repeats or omits what it does not change, keeps the defaults")
    func replacingConfigs() throws {
        var test = try Self.cluster([0, 1, 2])
        try test.createTopic("t", replicas: [[0, 1, 2]])
        var request = AlterConfigsRequest()
        for (resource, key) in [(ConfigResource.topic("t"), "retention.ms"), (.defaultBroker, Self.key)] {
            var entry = AlterConfigsRequest.AlterableConfig()
            entry.name = key
            entry.value = "1"
            var target = AlterConfigsRequest.AlterConfigsResource()
            target.resourceType = resource.kind.rawValue
            target.resourceName = resource.name
            target.configs = [entry]
            request.resources.append(target)
        }
        try test.run { $0.alterConfigs(request, context: $1) }
        #expect(try test.tick() == [] && test.configs == Self.defaultMinimum.merging(["retention.ms": "1"]) { $1 })
    }
}

extension TestController {
    fileprivate var configs: [String: String] { self.image.configuration(of: .topic("t")) }

    /// Starts a broker of this release.
    fileprivate mutating func join(_ broker: NodeID) throws {
        _ = try self.enroll(broker, with: [ReleaseFeature.name], level: ReleaseFeature.level)
        try self.heartbeat(broker)
    }

    fileprivate mutating func setISR(_ topic: TopicID, _ index: PartitionIndex, _ isr: [NodeID]) throws {
        let request = try self.alterPartition(topic, index, isr: isr)
        let response = try self.run { $0.alterPartition(request, context: $1) }.response
        #expect(response.topics.flatMap(\.partitions).map(\.errorCode) == [.noError])
    }

    fileprivate mutating func reassign(
        _ index: PartitionIndex, of name: String = "t", to replicas: [NodeID], byBalancer: Bool
    ) throws -> ErrorCode? {
        var partition = AlterPartitionReassignmentsRequest.ReassignablePartition()
        partition.partitionIndex = index
        partition.replicas = replicas
        var topic = AlterPartitionReassignmentsRequest.ReassignableTopic()
        topic.name = name
        topic.partitions = [partition]
        var request = AlterPartitionReassignmentsRequest()
        request.topics = [topic]
        request.allowReplicationFactorChange = !byBalancer
        let result = try self.run { controller, given in
            var context = given
            context.isOfBalancer = byBalancer
            return controller.alterPartitionReassignments(request, context: context)
        }
        return result.response.responses.first?.partitions.first?.errorCode
    }

    /// Sets or deletes `min.insync.replicas`.
    fileprivate mutating func set(_ value: String?, of resource: ConfigResource) throws {
        var entry = IncrementalAlterConfigsRequest.AlterableConfig()
        entry.name = DefaultReplication.minimumKey
        entry.value = value
        entry.configOperation = value == nil ? 1 : 0
        var target = IncrementalAlterConfigsRequest.AlterConfigsResource()
        target.resourceType = resource.kind.rawValue
        target.resourceName = resource.name
        target.configs = [entry]
        var request = IncrementalAlterConfigsRequest()
        request.resources = [target]
        #expect(
            try self.run { $0.alterConfigs(request, context: $1) }.response.responses.map(\.errorCode) == [.noError])
    }
}
