import API
import Administration
import Client
import Core
import Metadata
import Serving

extension Call {
    /// For reads that a hanging broker must not hold up for long.
    var impatient: Admin { Admin(self.admin.cluster, timeout: .seconds(3)) }

    func mayDescribe(_ topic: String) -> Bool { self.allows(.describe, on: .topic, topic) }

    /// A registered broker.
    func broker(_ id: NodeID, field: String? = nil) throws(APIError) -> BrokerRegistration {
        let image = self.node.image
        guard let broker = image.brokers[id] else {
            let known = image.brokerIDs.map(\.description).joined(separator: ", ")
            throw .notFound("there is no broker \(id); the brokers are \(known)", field: field)
        }
        return broker
    }

    /// The id of a broker that can be asked.
    func runningBroker(_ id: NodeID, field: String? = nil) throws(APIError) -> NodeID {
        guard try !self.broker(id, field: field).isFenced else {
            throw .conflict("broker \(id) is down; start it first")
        }
        return id
    }

    /// The brokers that are not fenced, in ascending order.
    var runningBrokers: [NodeID] { self.node.image.brokers.values.filter { !$0.isFenced }.map(\.id).sorted() }

    /// Where the caller's listener of a broker can be reached.
    func endpoint(of broker: BrokerRegistration) -> Endpoint? { broker.endpoint(listener: self.caller.listener) }

    func hasListener(_ name: String) -> Bool {
        self.node.image.brokers.values.contains { $0.endpoints.contains { $0.name.lowercased() == name.lowercased() } }
    }

    func partition(_ index: PartitionIndex, of topic: String) throws(APIError) -> PartitionPlace {
        let found = try self.topic(named: topic)
        guard let state = found[index] else {
            throw APIError(.unknownTopicOrPartition, "topic '\(topic)' has \(found.partitions.count) partition(s)")
        }
        return PartitionPlace(name: TopicPartition(topic: topic, partition: index), state: state)
    }

    /// All partitions of these topics.
    func partitions(of topics: [String]) throws(APIError) -> [TopicPartition] {
        var partitions: [TopicPartition] = []
        for name in Set(topics).sorted() { partitions += try self.topic(named: name).places.map(\.name) }
        return partitions
    }

    /// The configs of one owner, with synonyms and documentation.
    func settings(of owner: SettingOwner) async throws -> [DescribedSetting] {
        try await self.impatient.settings(of: [try self.checked(owner)], isDetailed: true).first?.result.get() ?? []
    }

    func alter(_ owner: SettingOwner, _ changes: [SettingChange], validateOnly: Bool = false) async throws {
        try await self.admin.alter(try self.checked(owner), changes, validateOnly: validateOnly)
    }

    /// - Throws: 403 without the right that the Kafka request of `alter` needs.
    func requireToAlter(_ owner: SettingOwner) throws(APIError) {
        switch owner {
        case .topic(let name): try self.require(.alterConfigs, on: .topic, name)
        case .group(let id): try self.require(.alterConfigs, on: .group, id)
        case .allBrokers, .broker, .brokerLoggers, .clientMetrics: try self.require(.alterConfigs, on: .cluster)
        }
    }

    /// Adds partitions, unless the topic has that many, so that the request can be repeated.
    func grow(_ topic: String, to count: Int32, assignment: [[NodeID]]? = nil) async throws {
        try self.require(.alter, on: .topic, topic)
        guard try self.topic(named: topic).partitions.count != count else { return }
        _ = try await self.admin.alterTopic(topic, [], partitionCount: count, assignment: assignment)
    }

    private func checked(_ owner: SettingOwner) throws(APIError) -> SettingOwner {
        switch owner {
        case .broker(let id), .brokerLoggers(let id): _ = try self.runningBroker(id)
        case .topic, .allBrokers, .group, .clientMetrics: break
        }
        return owner
    }
}

extension RouteDeclaration {
    /// Names the fields of a new topic in the controller's errors.
    mutating func blameTopic(name: String, partitions: String, assignment: String) {
        self.blame(name, for: .topicAlreadyExists, .invalidTopicException)
        self.blame(partitions, for: .invalidPartitions)
        self.blame("replication_factor", for: .invalidReplicationFactor)
        self.blame(assignment, for: .invalidReplicaAssignment)
        self.blame("configs", for: .invalidConfig)
    }
}

/// Inputs of several routes.
enum Inputs {
    static let name = Input<String>.text(1...Int(Int16.max))
    static let partitionCount = Input<Int32>.int32(1...Int32.max)
    static let replicationFactor = Input<Int>.int(1...Int(Int16.max)).map { Int16($0) }
    /// The most items of a list in a request, which is what a controller takes at once.
    static let countMax = 10_000

    static let replicas = Input<NodeID>.node.list(1...1000).map { brokers throws(APIError) in
        guard Set(brokers).count == brokers.count else { throw .invalid("names a broker twice") }
        return brokers
    }

    static let partition = Input<TopicPartition>.object("PartitionChoice") { o in
        let (topic, index) = (o.field("topic", .topic), o.field("partition", .partition))
        return { TopicPartition(topic: $0[topic], partition: $0[index]) }
    }

    static let principal = Self.name.map { text throws(APIError) in
        guard let principal = Principal(text) else { throw .invalid("must be Type:name, such as User:bob") }
        return principal
    }
}
