import Controller
import Core
import Messages
import Metadata
import Testing

extension TestController {
    /// Sets or deletes a default for all brokers, and returns the records.
    @discardableResult
    mutating func setDefault(_ key: String, _ value: String?, expecting code: ErrorCode = .noError) throws
        -> [MetadataRecord]
    {
        try self.setConfig(4, "", key, value, expecting: code)
    }

    @discardableResult
    mutating func setTopic(_ topic: String, _ key: String, _ value: String?) throws -> [MetadataRecord] {
        try self.setConfig(2, topic, key, value)
    }

    private mutating func setConfig(
        _ type: Int8, _ name: String, _ key: String, _ value: String?, expecting code: ErrorCode = .noError
    ) throws -> [MetadataRecord] {
        var config = IncrementalAlterConfigsRequest.AlterableConfig()
        config.name = key
        config.value = value
        config.configOperation = value == nil ? 1 : 0
        var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = type
        resource.resourceName = name
        resource.configs = [config]
        var request = IncrementalAlterConfigsRequest()
        request.resources = [resource]
        let result = try self.run { $0.alterConfigs(request, context: $1) }
        #expect(result.response.responses.map(\.errorCode) == [code])
        return result.records
    }

    /// Creates a topic with automatic placement and returns its id.
    mutating func placeTopic(
        _ name: String, partitions: Int32, replicationFactor: Int16, configs: [(String, String)] = []
    ) throws -> TopicID {
        let values: [(String, String?)] = configs.map { ($0.0, Optional($0.1)) }
        return try self.create(Self.creatable(name, partitions: partitions, factor: replicationFactor, configs: values))
    }

    mutating func addPartitions(_ name: String, count: Int32) throws {
        var addition = CreatePartitionsRequest.CreatePartitionsTopic()
        addition.name = name
        addition.count = count
        addition.assignments = nil
        var request = CreatePartitionsRequest()
        request.topics = [addition]
        let result = try self.run { $0.createPartitions(request, context: $1) }
        #expect(result.response.results.map(\.errorCode) == [.noError])
    }

    /// The leaders of a topic's partitions by index.
    func leaders(_ topic: TopicID) throws -> [NodeID] {
        try #require(self.image.topic(id: topic)).partitions.map(\.leader)
    }

    /// Requests a preferred election for one partition.
    mutating func electPreferred(_ topic: String, _ partition: PartitionIndex) throws -> ErrorCode {
        var target = ElectLeadersRequest.TopicPartitions()
        target.topic = topic
        target.partitions = [partition]
        var request = ElectLeadersRequest()
        request.topicPartitions = [target]
        let result = try self.run { $0.electLeaders(request, context: $1) }
        return try #require(result.response.replicaElectionResults.first?.partitionResult.first).errorCode
    }

    /// The leader of a partition adds a replica to the ISR.
    mutating func joinISR(_ topic: TopicID, _ replica: NodeID, partition: PartitionIndex = 0) throws {
        let isr = try self.partition(topic, partition).isr + [replica]
        let request = try self.alterPartition(topic, partition, isr: isr)
        let result = try self.run { $0.alterPartition(request, context: $1) }
        #expect(result.response.topics.flatMap(\.partitions).map(\.errorCode) == [.noError])
    }

    /// Removes a replica from the ISR of a partition, like the failure of its log directory. May elect another leader.
    mutating func removeFromISR(_ topic: TopicID, _ replica: NodeID, partition: PartitionIndex = 0) throws {
        var change = PartitionChangeRecord()
        let state = try self.partition(topic, partition)
        let isr = state.isr.filter { $0 != replica }
        change.topicId = topic
        change.partitionId = partition
        change.isr = isr
        if state.leader == replica { change.leader = try #require(isr.first) }
        try self.controller.apply(.partitionChange(change), at: Offset(Int64(self.log.count)), epoch: self.epoch)
        self.log.append(.partitionChange(change))
    }

    /// Advances the time in steps of one second, with a heartbeat of these brokers in each. Returns the records of all
    /// ticks.
    @discardableResult
    mutating func passTime(_ interval: Interval, heartbeats brokers: [NodeID]) throws -> [MetadataRecord] {
        let end = self.now + interval
        var records: [MetadataRecord] = []
        while self.now < end {
            records += try self.tick(after: .seconds(1))
            for broker in brokers { try self.heartbeat(broker) }
        }
        return records
    }
}
