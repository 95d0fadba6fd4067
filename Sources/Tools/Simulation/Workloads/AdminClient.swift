import Administration
import Client
import Core
import Messages
import Metadata
import System

/// Admin requests of a simulated client. Must be used on the client's loop.
struct AdminClient {
    let cluster: ClusterClient
    var timeout = Interval.seconds(10)

    typealias Completion = (ErrorCode) -> Void

    func create(_ topic: WorkloadTopic, _ completion: @escaping Completion) {
        var draft = CreateTopicsRequest.CreatableTopic()
        draft.name = topic.name
        draft.numPartitions = topic.partitionCount
        draft.replicationFactor = topic.replicationFactor
        draft.configs = topic.settings.sorted { $0.key < $1.key }.map { .init($0, $1) }
        var request = CreateTopicsRequest()
        request.topics = [draft]
        request.timeoutMs = Int32(clamping: self.timeout.milliseconds)
        self.ask(request, completion) { $0.topics.first?.errorCode }
    }

    func delete(_ name: String, _ completion: @escaping Completion) {
        var state = DeleteTopicsRequest.DeleteTopicState()
        state.name = name
        var request = DeleteTopicsRequest()
        request.topics = [state]
        request.topicNames = [name]
        request.timeoutMs = Int32(clamping: self.timeout.milliseconds)
        self.ask(request, completion) { $0.responses.first?.errorCode }
    }

    /// Unregisters a broker.
    func unregister(_ broker: NodeID, _ completion: @escaping Completion) {
        var request = UnregisterBrokerRequest()
        request.brokerId = broker
        self.ask(request, completion) { $0.errorCode }
    }

    func upgrade(_ feature: String, to level: Int16, _ completion: @escaping Completion) {
        var update = UpdateFeaturesRequest.FeatureUpdateKey()
        update.feature = feature
        update.maxVersionLevel = level
        var request = UpdateFeaturesRequest()
        request.featureUpdates = [update]
        self.ask(request, completion) { $0.errorCode }
    }

    func grow(_ name: String, to count: Int32, _ completion: @escaping Completion) {
        var topic = CreatePartitionsRequest.CreatePartitionsTopic()
        topic.name = name
        topic.count = count
        topic.assignments = nil
        var request = CreatePartitionsRequest()
        request.topics = [topic]
        request.timeoutMs = Int32(clamping: self.timeout.milliseconds)
        self.ask(request, completion) { $0.results.first?.errorCode }
    }

    /// Moves the replicas of a partition to other brokers; nil cancels it.
    func reassign(_ partition: TopicPartition, to replicas: [NodeID]?, _ completion: @escaping Completion) {
        var entry = AlterPartitionReassignmentsRequest.ReassignablePartition()
        entry.partitionIndex = partition.partition
        entry.replicas = replicas
        var topic = AlterPartitionReassignmentsRequest.ReassignableTopic()
        topic.name = partition.topic
        topic.partitions = [entry]
        var request = AlterPartitionReassignmentsRequest()
        request.topics = [topic]
        request.timeoutMs = Int32(clamping: self.timeout.milliseconds)
        self.ask(request, completion) { $0.responses.first?.partitions.first?.errorCode ?? $0.errorCode }
    }

    func set(_ key: String, to value: String, of topic: String, _ completion: @escaping Completion) {
        self.change(SettingChange(.set, key, value), of: .topic(topic), completion)
    }

    func change(
        _ change: SettingChange, of owner: SettingOwner, to target: RequestTarget = .anyBroker,
        _ completion: @escaping Completion
    ) {
        self.change([change], of: owner, to: target, completion)
    }

    func change(
        _ changes: [SettingChange], of owner: SettingOwner, to target: RequestTarget = .anyBroker,
        _ completion: @escaping Completion
    ) {
        let request = IncrementalAlterConfigsRequest(changes, of: owner)
        self.ask(request, to: target, completion) { $0.responses.first?.errorCode }
    }

    /// Elects the preferred leaders of a topic, or of all topics if `topic` is nil.
    func electPreferred(_ topic: WorkloadTopic?, _ completion: @escaping Completion) {
        self.electPreferred(in: topic?.partitions, completion)
    }

    /// - Parameter partitions: at least one, and all of one topic; nil for all topics.
    func electPreferred(in partitions: [TopicPartition]?, _ completion: @escaping Completion) {
        var request = ElectLeadersRequest()
        request.electionType = 0
        request.timeoutMs = Int32(clamping: self.timeout.milliseconds)
        request.topicPartitions = partitions.map {
            var topic = ElectLeadersRequest.TopicPartitions()
            topic.topic = $0[0].topic
            topic.partitions = $0.map(\.partition)
            return [topic]
        }
        self.ask(request, completion) { $0.errorCode }
    }

    /// Denies all clients everything on a topic.
    func forbid(_ topic: String, _ completion: @escaping Completion) {
        let entry = AccessControlEntry(
            resourceType: .topic, resourceName: topic, patternType: .literal,
            principal: AccessControlEntry.everyPrincipal, host: AccessControlEntry.wildcard, operation: .all,
            permission: .deny)
        self.ask(CreateAclsRequest([entry]), completion) { $0.results.first?.errorCode }
    }

    /// Opens a topic to all but the role of the same name, and then makes anonymous clients its members.
    func forbidByRole(_ topic: String, _ completion: @escaping Completion) {
        let allowed = AccessControlEntry(
            resourceType: .topic, resourceName: topic, patternType: .literal,
            principal: AccessControlEntry.everyPrincipal, host: AccessControlEntry.wildcard, operation: .all,
            permission: .allow)
        var denied = allowed
        denied.principal = Principal(type: Principal.roleType, name: topic).description
        denied.permission = .deny
        let join: Completion = { code in
            guard code == .noError else { return completion(code) }
            self.changeMembership(.set, of: topic, completion)
        }
        self.ask(CreateAclsRequest([allowed, denied]), join) { $0.results.last?.errorCode }
    }

    /// Adds anonymous clients to a role, or removes them.
    func changeMembership(_ operation: SettingChange.Operation, of role: String, _ completion: @escaping Completion) {
        let change = SettingChange(operation, Principal.anonymous.description, operation == .set ? "" : nil)
        var request = IncrementalAlterConfigsRequest()
        request.resources = [IncrementalAlterConfigsRequest.AlterConfigsResource([change], ofRole: role)]
        self.ask(request, completion) { $0.responses.first?.errorCode }
    }

    /// Allows a principal everything on the cluster, which takes that from all others but the super users.
    func makeOperator(_ principal: String, _ completion: @escaping Completion) {
        let entry = AccessControlEntry(
            resourceType: .cluster, resourceName: ResourceType.clusterName, patternType: .literal,
            principal: principal, host: AccessControlEntry.wildcard, operation: .all, permission: .allow)
        self.ask(CreateAclsRequest([entry]), completion) { $0.results.first?.errorCode }
    }

    func limitProducers(of user: String, to rate: Int, _ completion: @escaping Completion) {
        let request = AlterClientQuotasRequest(["producer_byte_rate"], to: rate, of: "user", user)
        self.ask(request, completion) { $0.entries.first?.errorCode }
    }

    /// Deletes the ACLs of a topic.
    func permit(_ topic: String, _ completion: @escaping Completion) {
        let filter = AccessControlFilter(resourceType: .topic, resourceName: topic)
        self.ask(DeleteAclsRequest([filter]), completion) { $0.filterResults.first?.errorCode }
    }

    func ask<Message: KafkaRequest>(
        _ request: Message, to target: RequestTarget = .anyBroker, _ completion: @escaping Completion,
        code: @escaping (Message.Response) -> ErrorCode?
    ) {
        self.cluster.ask(request, of: target, deadline: self.cluster.loop.now + self.timeout) { result in
            switch result {
            case .success(let response): completion(code(response) ?? .unknownServerError)
            case .failure: completion(.networkException)
            }
        }
    }
}

extension IncrementalAlterConfigsRequest {
    init(_ changes: [SettingChange], of owner: SettingOwner) {
        self.init()
        self.resources = [AlterConfigsResource(changes, of: owner)]
    }

    init(_ action: BinEntry.Action, of entry: BinEntry) {
        self.init([SettingChange(.set, entry.topicID.description, action.rawValue)], of: .topic(entry.name))
        self.resources[0].resourceType = ConfigResource.Kind.bin.rawValue
    }
}

extension AlterClientQuotasRequest {
    /// Sets these quotas of one entity to the same rate.
    init(_ keys: [String], to rate: Int, of type: String, _ name: String) {
        var entity = EntityData()
        (entity.entityType, entity.entityName) = (type, name)
        var entry = EntryData()
        entry.entity = [entity]
        entry.ops = keys.map { key in
            var change = OpData()
            (change.key, change.value) = (key, Double(rate))
            return change
        }
        self.init()
        self.entries = [entry]
    }
}
