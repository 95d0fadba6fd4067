import Controller
import Core
import Messages
import Metadata
import Testing

extension TestController {
    /// Registers and unfences brokers with an object store.
    fileprivate mutating func startWithStore(
        _ brokers: [NodeID], racks: [String] = [], incarnation: UInt64 = 1
    ) throws {
        for (index, broker) in brokers.enumerated() {
            var request = Self.registration(broker, incarnation: incarnation, rack: racks.isEmpty ? nil : racks[index])
            var feature = BrokerRegistrationRequest.Feature()
            (feature.name, feature.maxSupportedVersion) = (CloudFeature.name, CloudFeature.range.max)
            request.features.append(feature)
            try self.run { $0.registerBroker(request, context: $1) }
            try self.heartbeat(broker)
        }
    }

    fileprivate mutating func cloudTopic(_ name: String = "t", partitions: Int32) throws -> TopicID {
        try self.placeTopic(name, partitions: partitions, replicationFactor: 3, configs: [("apus.storage", "cloud")])
    }

    /// The number of partitions that each broker leads.
    fileprivate func counts(_ topics: TopicID...) throws -> [NodeID: Int] {
        Dictionary(try topics.flatMap(self.leaders).map { ($0, 1) }, uniquingKeysWith: +)
    }

    fileprivate mutating func refusal(toCreate name: String, _ key: String, _ value: String) throws -> ErrorCode? {
        var config = CreateTopicsRequest.CreatableTopicConfig()
        (config.name, config.value) = (key, value)
        var topic = CreateTopicsRequest.CreatableTopic()
        (topic.name, topic.numPartitions, topic.replicationFactor, topic.configs) = (name, 1, 2, [config])
        var request = CreateTopicsRequest()
        request.topics = [topic]
        return try self.run { $0.createTopics(request, context: $1) }.response.topics.first?.errorCode
    }

    fileprivate mutating func refusal(toSet key: String, _ value: String?, of topic: String) throws -> ErrorCode? {
        var config = IncrementalAlterConfigsRequest.AlterableConfig()
        (config.name, config.value, config.configOperation) = (key, value, value == nil ? 1 : 0)
        var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
        (resource.resourceType, resource.resourceName, resource.configs) = (2, topic, [config])
        var request = IncrementalAlterConfigsRequest()
        request.resources = [resource]
        return try self.run { $0.alterConfigs(request, context: $1) }.response.responses.first?.errorCode
    }

    fileprivate mutating func refusal(toMove name: String, to replicas: [NodeID]) throws -> ErrorCode? {
        var partition = AlterPartitionReassignmentsRequest.ReassignablePartition()
        partition.replicas = replicas
        var topic = AlterPartitionReassignmentsRequest.ReassignableTopic()
        (topic.name, topic.partitions) = (name, [partition])
        var request = AlterPartitionReassignmentsRequest()
        request.topics = [topic]
        let response = try self.run { $0.alterPartitionReassignments(request, context: $1) }.response
        return response.responses.first?.partitions.first?.errorCode
    }
}

struct CloudTopicTests {
    @Test("Any replication factor gives one replica, evenly on the brokers with a store")
    func placement() throws {
        var test = try TestController()
        try test.startWithStore([1, 2])
        try test.start([0])
        let (first, second) = (try test.cloudTopic("a", partitions: 3), try test.cloudTopic("b", partitions: 1))
        try test.addPartitions("a", count: 5)
        let manual = try test.createTopic("c", replicas: [[2, 1]], configs: [("apus.storage", "cloud")])
        let replicas = [first, second, manual].map { test.image.topic(id: $0)?.partitions.map(\.replicas) }
        #expect(replicas == [[[1], [2], [1], [2], [1]], [[2]], [[2]]])
    }

    @Test("The default is written into new topics, except internal ones and those that choose")
    func defaultStorage() throws {
        var test = try TestController { $0.defaultStorage = "cloud" }
        try test.startWithStore([0, 1, 2])
        let names = ["t", "__consumer_offsets", "__apus_alerts"]
        for name in names { _ = try test.placeTopic(name, partitions: 1, replicationFactor: 3) }
        _ = try test.placeTopic("own", partitions: 1, replicationFactor: 3, configs: [("apus.storage", "local")])
        try test.setDefault("apus.log.storage", "local")
        _ = try test.placeTopic("later", partitions: 1, replicationFactor: 3)
        #expect((names + ["own", "later"]).filter(test.image.isCloudTopic) == ["t"])
    }

    @Test("Topics that need a store are refused without enough brokers that have one, and the kind of a topic stays")
    func refusals() throws {
        var test = try TestController()
        try test.start([0, 1])
        #expect(try test.refusal(toCreate: "t", "apus.storage", "cloud") == .invalidConfig)
        try test.startWithStore([2])
        _ = try test.cloudTopic(partitions: 1)
        try test.createTopic("local", replicas: [[0, 2]])
        try test.createTopic("tiered", replicas: [[2]], configs: [("remote.storage.enable", "true")])
        let errors = [
            try test.refusal(toCreate: "__consumer_offsets", "apus.storage", "cloud"),
            try test.refusal(toCreate: "u", "remote.storage.enable", "true"),
            try test.refusal(toSet: "apus.storage", "local", of: "t"),
            try test.refusal(toSet: "apus.storage", nil, of: "t"),
            try test.refusal(toSet: "apus.storage", "cloud", of: "local"),
            try test.refusal(toSet: "remote.storage.enable", "true", of: "local"),
            try test.refusal(toMove: "t", to: [0]), try test.refusal(toMove: "tiered", to: [2, 0]),
        ]
        let expected: [ErrorCode?] = [
            .invalidConfig, .invalidReplicationFactor, .invalidConfig, .invalidConfig, .invalidConfig, .invalidConfig,
            .invalidReplicaAssignment, .invalidReplicaAssignment,
        ]
        #expect(errors == expected)
    }

    @Test("AlterConfigs keeps the kind of a topic if it does not name it")
    func replacedConfigs() throws {
        var test = try TestController()
        try test.startWithStore([0])
        _ = try test.cloudTopic(partitions: 1)
        var resource = AlterConfigsRequest.AlterConfigsResource()
        (resource.resourceType, resource.resourceName) = (2, "t")
        var request = AlterConfigsRequest()
        request.resources = [resource]
        #expect(
            try test.run { $0.alterConfigs(request, context: $1) }.response.responses.map(\.errorCode) == [.noError])
        #expect(test.image.isCloudTopic("t"))
    }

    @Test(
        "One record replaces replica, ISR and leader",
        arguments: ["fencing", "shutdown", "directory", "reassignment", "decommission", "drain"])
    func newOwner(cause: String) throws {
        var test = try TestController { $0.isLeaderBalancingEnabled = false }
        try test.startWithStore([0, 1], racks: ["a", "b"])
        let topic = try test.cloudTopic(partitions: 1)
        let start = test.log.count
        switch cause {
        case "fencing": try test.heartbeat(0, wantFence: true)
        case "shutdown": try test.heartbeat(0, wantShutDown: true)
        case "directory": try test.heartbeat(0) { $0.offlineLogDirs = [TestController.directory(of: 0)] }
        case "reassignment": _ = try test.refusal(toMove: "t", to: [1])
        case "decommission": try test.setDefault("apus.brokers.decommissioned", "0")
        default: try test.setDefault("apus.zones.drained", "a")
        }
        try test.tick()
        var record = PartitionChangeRecord()
        (record.topicId, record.leader, record.isr, record.replicas) = (topic, 1, [1], [1])
        record.partitionId = 0
        record.directories = [TestController.directory(of: 1)]
        let changes = test.log[start...].filter { if case .partitionChange = $0 { true } else { false } }
        #expect(changes == [.partitionChange(record)])
    }

    @Test("A decommissioned or drained broker that gets a partition back loses it again", arguments: [false, true])
    func leavingOwner(isDrained: Bool) throws {
        var test = try TestController { configuration in
            configuration.isLeaderBalancingEnabled = false
            configuration.sessionTimeout = .seconds(600)
        }
        try test.startWithStore([0, 1], racks: ["a", "b"])
        let topic = try test.cloudTopic(partitions: 1)
        try test.setDefault(isDrained ? "apus.zones.drained" : "apus.brokers.decommissioned", isDrained ? "a" : "0")
        for _ in 0..<4 { try test.tick() }
        #expect(try test.refusal(toMove: "t", to: [0]) == .noError)
        try test.tick()
        #expect(try test.leaders(topic) == [0])
        for _ in 0..<4 { try test.tick(after: .seconds(10)) }
        #expect(try test.leaders(topic) == [1])
    }

    @Test("After all brokers were down, the first with a store takes every partition cleanly, in a new epoch")
    func returningBroker() throws {
        var test = try TestController()
        try test.startWithStore([0])
        let topic = try test.cloudTopic(partitions: 1)
        try test.tick(after: .seconds(10))
        try test.register(0, incarnation: 2)
        try test.heartbeat(0)
        try test.tick()
        #expect(try test.leaders(topic) == [.none])
        try test.startWithStore([1])
        let state = try test.partition(topic)
        let expected = PartitionState(
            replicas: [1], directories: [TestController.directory(of: 1)], isr: [1], leader: 1, leaderEpoch: 2,
            partitionEpoch: state.partitionEpoch)
        #expect(state == expected)
    }

    @Test("A new broker gets its share at once with the fewest moves, also of topics with one partition")
    func newBroker() throws {
        var test = try TestController()
        try test.startWithStore([0, 1])
        let wide = try test.cloudTopic("wide", partitions: 12)
        let (a, b) = (try test.cloudTopic("a", partitions: 1), try test.cloudTopic("b", partitions: 1))
        let c = try test.cloudTopic("c", partitions: 1)
        try test.startWithStore([2])
        let moves = try test.tick()
        #expect(try test.counts(wide) == [0: 4, 1: 4, 2: 4])
        #expect(try test.counts(a, b, c) == [0: 1, 1: 1, 2: 1])
        #expect(moves.count == 5)
    }

    @Test("Partitions leave their preferred zone only while it has no broker")
    func preferredZone() throws {
        var test = try TestController()
        try test.startWithStore([0, 1, 2], racks: ["a", "b", "c"])
        let topic = try test.cloudTopic(partitions: 4)
        try test.setTopic("t", "apus.leader.zones", "b")
        try test.tick()
        #expect(try test.counts(topic) == [1: 4])
        try test.heartbeat(1, wantFence: true)
        #expect(try test.counts(topic) == [0: 2, 2: 2])
        try test.heartbeat(1)
        try test.tick()
        #expect(try test.counts(topic) == [1: 4])
    }

    @Test("A broker that was paused gets no partition back until it knows that it has lost it")
    func returnWithOldMetadata() throws {
        var test = try TestController()
        try test.startWithStore([0, 1])
        let topic = try test.cloudTopic(partitions: 2)
        let known = test.image.lastOffset
        try test.heartbeat(1, wantFence: true)
        #expect(try test.heartbeat(1, metadataOffset: known).response.isFenced)
        #expect(try test.counts(topic) == [0: 2])
        #expect(try !test.heartbeat(1).response.isFenced)
    }
}
