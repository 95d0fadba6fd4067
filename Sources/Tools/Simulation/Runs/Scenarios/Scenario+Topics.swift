import Administration
import Client
import ControllerNode
package import Core
import Messages
package import Metadata
import Replicas
import Wire

/// A request that was sent and may not have its response yet. `Scenario.result(of:)` waits for it.
package final class PendingRequest<Value> {
    package fileprivate(set) var result: Value?
}

// Requests, and the steps of an operator.
extension Scenario {
    /// Sends a request once, without waiting. `read` gets the response, or nil if there is none.
    func send<Message: KafkaRequest, Value>(
        _ message: Message, newest: Int16 = Message.validVersions.upperBound, to node: NodeID,
        port: UInt16 = ClusterShape.clientPort, copies: Int = 1, prelude: Message? = nil,
        _ read: @escaping (Message.Response?) -> Value
    ) -> PendingRequest<Value> {
        let pending = PendingRequest<Value>()
        self.context.world.note(.client, "sending \(Message.self) to \(node)")
        DirectCall(message, newest: newest, copies: copies, prelude: prelude, from: self.client) {
            pending.result = .some(read($0))
        }
        .send(to: node, port: port)
        return pending
    }

    /// Waits for the response to a request, or for its failure.
    @discardableResult
    package func result<Value>(of request: PendingRequest<Value>) throws(Violation) -> Value {
        while true {
            if let result = request.result { return result }
            try self.wait(until: "a request ends") { request.result != nil }
        }
    }

    /// Repeats a request until it succeeds.
    func insist(on what: String, _ attempt: () throws(Violation) -> PendingRequest<ErrorCode>) throws(Violation) {
        var error = ErrorCode.noError
        for _ in 0..<100 {
            error = try self.result(of: attempt())
            if error == .noError { return }
            try self.pass(.milliseconds(100))
        }
        throw self.fail("\(what) fails with \(error)")
    }

    /// Asks the controller directly, so that the faults of brokers do not matter.
    func askController<Message: KafkaRequest>(
        _ message: Message, _ code: @escaping (Message.Response) -> ErrorCode?
    ) throws(Violation) {
        try self.insist(on: "\(Message.self)") { () throws(Violation) in
            try self.wait(until: "there is an active controller") { self.controller != nil }
            return self.send(message, to: self.controller ?? .none, port: ClusterShape.controllerPort) {
                $0.flatMap(code) ?? .networkException
            }
        }
    }

    /// Asks a controller once whether the topic of a partition could get a second one. That writes nothing.
    package func validateGrowth(of partition: TopicPartition, at controller: NodeID) -> PendingRequest<ErrorCode> {
        var topic = CreatePartitionsRequest.CreatePartitionsTopic()
        topic.name = partition.topic
        topic.count = 2
        topic.assignments = nil
        var request = CreatePartitionsRequest()
        request.topics = [topic]
        request.validateOnly = true
        return self.send(request, to: controller, port: ClusterShape.controllerPort) {
            $0?.results.first?.errorCode ?? .networkException
        }
    }

    /// Creates a topic with one partition, and waits until all its replicas exist. The first one is its leader.
    ///
    /// - Parameter replicas: empty for the default replication factor.
    package func topic(
        _ name: String, on replicas: [NodeID], _ settings: [String: String] = [:]
    ) throws(Violation) -> TopicPartition {
        var assignment = CreateTopicsRequest.CreatableReplicaAssignment()
        assignment.brokerIds = replicas
        var draft = CreateTopicsRequest.CreatableTopic()
        (draft.name, draft.numPartitions, draft.replicationFactor) = (name, -1, -1)
        if !replicas.isEmpty { draft.assignments = [assignment] }
        draft.configs = settings.sorted { $0.key < $1.key }.map { .init($0, $1) }
        var request = CreateTopicsRequest()
        request.topics = [draft]
        try self.askController(request) { $0.topics.first?.errorCode }
        let topic = WorkloadTopic(
            name: name, partitionCount: 1, replicationFactor: Int16(replicas.count), settings: settings,
            discipline: .idempotent)
        self.context.topics.append(topic)
        // The final reading expects all records that the script has written, and no others.
        let removesRecords = settings.keys.contains { $0.hasPrefix("retention.") || $0 == "cleanup.policy" }
        if removesRecords { self.context.doom(name) }
        self.retention[name] = RetentionCheck(topic, watch: self.context.watch)
        let partition = topic.partitions[0]
        try self.wait(until: "\(name) exists") { replicas.allSatisfy { self.replica(of: partition, on: $0) != nil } }
        return partition
    }

    /// Sets configs of a topic in one request. Brokers may not know them yet.
    package func configure(_ partition: TopicPartition, _ settings: [String: String]) throws(Violation) {
        let changes = settings.sorted { $0.key < $1.key }.map { SettingChange(.set, $0.key, $0.value) }
        try self.askController(IncrementalAlterConfigsRequest(changes, of: .topic(partition.topic))) {
            $0.responses.first?.errorCode
        }
    }

    /// Sets the brokers that are decommissioned, and so get no replicas.
    package func decommission(_ brokers: [NodeID]) throws(Violation) {
        let change = SettingChange(.set, BrokerListConfig.decommissioned.rawValue, BrokerListConfig.text(of: brokers))
        try self.askController(IncrementalAlterConfigsRequest([change], of: .allBrokers)) {
            $0.responses.first?.errorCode
        }
    }

    /// The script is about to give up records without an unclean election, and checks the partition itself from now on.
    package func expectLoss(in partition: TopicPartition) {
        let memory = self.context.watch.memory
        self.context.doom(partition.topic)
        self.context.noteLoss(of: 0..<Offset(Int64.max), in: self.id(of: partition))
        memory.committed[self.id(of: partition)] = nil
    }

    /// Deletes a topic, and waits until its leader has removed the replica.
    package func deleteTopic(of partition: TopicPartition) throws(Violation) {
        let leader = try self.leader(of: partition)
        self.context.doom(partition.topic)
        var topic = DeleteTopicsRequest.DeleteTopicState()
        topic.name = partition.topic
        var request = DeleteTopicsRequest()
        request.topics = [topic]
        try self.askController(request) { $0.responses.first?.errorCode }
        try self.wait(until: "\(partition) is removed") { self.replica(of: partition, on: leader) == nil }
    }

    /// Applies an action to the oldest entry of the bin with the topic's name, and waits until that is committed.
    package func changeBin(_ action: BinEntry.Action, of partition: TopicPartition) throws(Violation) {
        var found: BinEntry?
        try self.wait(until: "\(partition.topic) is in the bin") {
            found = self.committedMetadata.bin.values.oldestFirst.first { $0.name == partition.topic && !$0.isRestored }
            return found != nil
        }
        guard let entry = found else { return }
        try self.askController(IncrementalAlterConfigsRequest(action, of: entry)) { $0.responses.first?.errorCode }
        try self.wait(until: "the bin has changed") { self.committedMetadata.bin[entry.topicID] != entry }
    }

    /// Has the controller elect another in-sync replica, and waits until that is committed. Brokers may not know it yet.
    package func elect(_ leader: NodeID, for partition: TopicPartition) throws(Violation) {
        let memory = self.context.watch.memory
        var entry = AlterPartitionReassignmentsRequest.ReassignablePartition()
        entry.partitionIndex = partition.partition
        entry.replicas = [leader] + (memory.metadata.partition(partition)?.replicas ?? []).filter { $0 != leader }
        var topic = AlterPartitionReassignmentsRequest.ReassignableTopic()
        (topic.name, topic.partitions) = (partition.topic, [entry])
        var reordering = AlterPartitionReassignmentsRequest()
        reordering.topics = [topic]
        try self.askController(reordering) { $0.responses.first?.partitions.first?.errorCode }
        var wanted = ElectLeadersRequest.TopicPartitions()
        (wanted.topic, wanted.partitions) = (partition.topic, [partition.partition])
        var election = ElectLeadersRequest()
        election.topicPartitions = [wanted]
        try self.askController(election) { $0.errorCode }
        try self.wait(until: "\(leader) is elected") { memory.metadata.partition(partition)?.leader == leader }
    }

    /// Waits until the controller has deleted its present log, so that brokers which lack a part get a snapshot instead.
    /// The cluster must be `withFrequentSnapshots`.
    package func waitForMetadataSnapshot() throws(Violation) {
        let memory = self.context.watch.memory
        let end = memory.metadataLog.endOffset
        try self.wait(until: "a snapshot has replaced the metadata log") {
            self.controller.flatMap { memory.quorum[$0] }?.logStartOffset ?? 0 >= end
        }
    }

    /// Asks the leader to delete the records before `offset`, and returns its response.
    package func deleteRecords(of partition: TopicPartition, before offset: Offset) throws(Violation) -> ErrorCode {
        guard let check = self.retention[partition.topic] else { throw self.fail("\(partition) does not exist") }
        try self.leader(of: partition)
        self.context.doom(partition.topic)
        let pending = PendingRequest<ErrorCode>()
        check.delete(partition, before: offset, from: self.client) { pending.result = $0 }
        return try self.result(of: pending)
    }
}
