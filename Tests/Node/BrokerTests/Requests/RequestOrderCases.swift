import Core
import Messages
import Wire

func made<Value>(_ value: Value, _ change: (inout Value) -> Void) -> Value {
    var value = value
    change(&value)
    return value
}

/// A request in one version, with the means to read its response.
struct OrderedRequest {
    let key: APIKey
    let version: Int16
    /// Whether the work goes on after the response, in Kafka too, so that a later request races with it.
    var hasAfterEffects = false
    let encode: (inout ByteWriter) -> Void
    let decode: (ByteSlice) throws -> Any

    init<Message: KafkaRequest>(
        _: Message.Type, _ version: Int16, hasAfterEffects: Bool = false, _ fill: (inout Message) -> Void = { _ in }
    ) {
        let message = made(Message(), fill)
        self.key = Message.apiKey
        self.version = version
        self.hasAfterEffects = hasAfterEffects
        self.encode = { message.encode(into: &$0, version: version) }
        self.decode = { frame in
            var reader = ByteReader(frame)
            _ = try reader.readInt32()
            if APITable.responseHeaderVersion(for: Message.apiKey, version: version) >= 1 {
                try reader.skipTaggedFields()
            }
            return try Message.Response(from: &reader, version: version)
        }
    }
}

/// Requests of all APIs about the same few things, so that they affect each other.
struct OrderCases {
    var topic = "a"
    /// An offset, a count or a limit.
    var number = 1
    var producerID = ProducerID.none
    var producerEpoch = ProducerEpoch.none
    var memberID = ""
    var generation: Int32 = 0

    /// Requests within a subject are the most likely to affect each other.
    var subjects: [[OrderedRequest]] {
        [self.records + self.transactions, self.topics + self.records, self.groups, self.settings, self.others]
    }

    /// Reads everything that the others change.
    var reads: [OrderedRequest] {
        let keys: Set<APIKey> = [
            .fetch, .listOffsets, .describeProducers, .describeTransactions, .offsetFetch, .describeGroups,
            .consumerGroupDescribe, .describeTopicPartitions, .describeAcls, .describeClientQuotas,
            .describeUserScramCredentials, .describeConfigs,
        ]
        var seen: Set<APIKey> = []
        return self.subjects.joined().filter { keys.contains($0.key) && seen.insert($0.key).inserted }
    }

    var initProducer: OrderedRequest {
        OrderedRequest(InitProducerIdRequest.self, 5, hasAfterEffects: true) {
            ($0.transactionalId, $0.transactionTimeoutMs) = ("t", 600_000)
        }
    }

    var join: OrderedRequest {
        OrderedRequest(JoinGroupRequest.self, 9) {
            ($0.groupId, $0.groupInstanceId, $0.protocolType) = ("joined", "i", "test")
            ($0.sessionTimeoutMs, $0.rebalanceTimeoutMs) = (600_000, 1000)
            $0.protocols = [made(.init()) { $0.name = "p" }]
        }
    }

    var createTopic: OrderedRequest {
        OrderedRequest(CreateTopicsRequest.self, 7) {
            $0.topics = [made(.init()) { ($0.name, $0.numPartitions, $0.replicationFactor) = (self.topic, 1, 1) }]
        }
    }

    var deleteTopic: OrderedRequest {
        OrderedRequest(DeleteTopicsRequest.self, 5) { $0.topicNames = [self.topic] }
    }

    func findCoordinator(type: Int8) -> OrderedRequest {
        OrderedRequest(FindCoordinatorRequest.self, 4) { ($0.keyType, $0.coordinatorKeys) = (type, ["t"]) }
    }

    func metadata(creates: Bool) -> OrderedRequest {
        OrderedRequest(MetadataRequest.self, 12, hasAfterEffects: creates) {
            $0.topics = [made(.init()) { $0.name = self.topic }]
            $0.allowAutoTopicCreation = creates
        }
    }

    func produce(isTransactional: Bool) -> OrderedRequest {
        var options = RecordBatchBuilder.Options()
        if isTransactional {
            (options.producerID, options.producerEpoch) = (self.producerID, self.producerEpoch)
            (options.baseSequence, options.isTransactional) = (0, true)
        }
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: 1_700_000_000_000, key: nil, value: ByteSlice([UInt8](repeating: 1, count: 900)))
        let batch = (try? builder.finish(scratch: CompressionScratch())) ?? .empty
        return OrderedRequest(ProduceRequest.self, 12) {
            ($0.acks, $0.timeoutMs, $0.transactionalId) = (-1, 5000, isTransactional ? "t" : nil)
            $0.topicData = [
                made(.init()) {
                    $0.name = self.topic
                    $0.partitionData = [made(.init()) { $0.records = .bytes(batch) }]
                }
            ]
        }
    }

    private var records: [OrderedRequest] {
        [
            self.produce(isTransactional: false), self.produce(isTransactional: true),
            OrderedRequest(FetchRequest.self, 12) {
                $0.topics = [
                    made(.init()) {
                        $0.topic = self.topic
                        $0.partitions = [made(.init()) { $0.partitionMaxBytes = 1 << 20 }]
                    }
                ]
                ($0.maxWaitMs, $0.minBytes) = (10, 1)
            },
            OrderedRequest(ListOffsetsRequest.self, 9) {
                $0.topics = [
                    made(.init()) {
                        $0.name = self.topic
                        $0.partitions = [made(.init()) { $0.timestamp = -1 }]
                    }
                ]
            },
            OrderedRequest(DeleteRecordsRequest.self, 2) {
                $0.topics = [
                    made(.init()) {
                        $0.name = self.topic
                        $0.partitions = [made(.init()) { $0.offset = -1 }]
                    }
                ]
            },
            OrderedRequest(OffsetForLeaderEpochRequest.self, 4) {
                $0.topics = [made(.init()) { ($0.topic, $0.partitions) = (self.topic, [.init()]) }]
            },
            OrderedRequest(DescribeProducersRequest.self, 0) {
                $0.topics = [made(.init()) { ($0.name, $0.partitionIndexes) = (self.topic, [0]) }]
            },
        ]
    }

    private var transactions: [OrderedRequest] {
        let (id, epoch) = (self.producerID, self.producerEpoch)
        return [
            self.initProducer,
            OrderedRequest(AddPartitionsToTxnRequest.self, 3) {
                ($0.v3AndBelowTransactionalId, $0.v3AndBelowProducerId, $0.v3AndBelowProducerEpoch) = ("t", id, epoch)
                $0.v3AndBelowTopics = [made(.init()) { ($0.name, $0.partitions) = (self.topic, [0]) }]
            },
            OrderedRequest(AddOffsetsToTxnRequest.self, 3) {
                ($0.transactionalId, $0.producerId, $0.producerEpoch, $0.groupId) = ("t", id, epoch, "g")
            },
            OrderedRequest(TxnOffsetCommitRequest.self, 5) {
                ($0.transactionalId, $0.producerId, $0.producerEpoch, $0.groupId) = ("t", id, epoch, "g")
                $0.topics = [
                    made(.init()) {
                        $0.name = self.topic
                        $0.partitions = [made(.init()) { $0.committedOffset = Offset(rawValue: Int64(self.number)) }]
                    }
                ]
            },
            OrderedRequest(EndTxnRequest.self, 5, hasAfterEffects: true) {
                ($0.transactionalId, $0.producerId, $0.producerEpoch, $0.committed) = ("t", id, epoch, true)
            },
            OrderedRequest(DescribeTransactionsRequest.self, 0) { $0.transactionalIds = ["t"] },
            OrderedRequest(ListTransactionsRequest.self, 2),
        ]
    }

    private var topics: [OrderedRequest] {
        [
            self.createTopic, self.deleteTopic, self.metadata(creates: false), self.metadata(creates: true),
            OrderedRequest(CreatePartitionsRequest.self, 3) {
                $0.topics = [
                    made(.init()) { ($0.name, $0.count, $0.assignments) = (self.topic, Int32(self.number), nil) }
                ]
            },
            OrderedRequest(DescribeTopicPartitionsRequest.self, 0),
            OrderedRequest(DescribeLogDirsRequest.self, 4) {
                $0.topics = [made(.init()) { ($0.topic, $0.partitions) = (self.topic, [0]) }]
            },
            OrderedRequest(ListConfigResourcesRequest.self, 1),
            OrderedRequest(AlterPartitionReassignmentsRequest.self, 0) {
                $0.topics = [
                    made(.init()) {
                        $0.name = self.topic
                        $0.partitions = [made(.init()) { $0.replicas = [1] }]
                    }
                ]
            },
        ]
    }

    private var groups: [OrderedRequest] {
        [
            self.join,
            OrderedRequest(SyncGroupRequest.self, 4) {
                ($0.groupId, $0.memberId, $0.generationId) = ("joined", self.memberID, self.generation)
            },
            OrderedRequest(HeartbeatRequest.self, 4) {
                ($0.groupId, $0.memberId, $0.generationId) = ("joined", self.memberID, self.generation)
            },
            OrderedRequest(LeaveGroupRequest.self, 5) {
                $0.groupId = "joined"
                $0.members = [made(.init()) { $0.groupInstanceId = "i" }]
            },
            OrderedRequest(OffsetCommitRequest.self, 9) {
                $0.groupId = "g"
                $0.topics = [
                    made(.init()) {
                        $0.name = self.topic
                        $0.partitions = [made(.init()) { $0.committedOffset = Offset(rawValue: Int64(self.number)) }]
                    }
                ]
            },
            OrderedRequest(OffsetFetchRequest.self, 7) { ($0.groupId, $0.topics) = ("g", nil) },
            OrderedRequest(OffsetDeleteRequest.self, 0) {
                $0.groupId = "g"
                $0.topics = [made(.init()) { ($0.name, $0.partitions) = (self.topic, [.init()]) }]
            },
            OrderedRequest(DeleteGroupsRequest.self, 2) { $0.groupsNames = ["g", "joined", "new"] },
            OrderedRequest(DescribeGroupsRequest.self, 5) { $0.groups = ["g", "joined"] },
            OrderedRequest(ListGroupsRequest.self, 5),
            OrderedRequest(ConsumerGroupHeartbeatRequest.self, 1) {
                ($0.groupId, $0.memberId, $0.memberEpoch) = ("new", "m", self.number % 2 == 0 ? 0 : -1)
                ($0.rebalanceTimeoutMs, $0.subscribedTopicNames, $0.topicPartitions) = (600_000, [self.topic], [])
            },
            OrderedRequest(ConsumerGroupDescribeRequest.self, 1) { $0.groupIds = ["new"] },
            OrderedRequest(StreamsGroupHeartbeatRequest.self, 1) {
                $0.groupId = "app"
                $0.memberId = "m"
                $0.memberEpoch = self.number % 2 == 0 ? 0 : -1
                $0.rebalanceTimeoutMs = 600_000
                $0.activeTasks = []
                $0.standbyTasks = []
                $0.warmupTasks = []
                guard $0.memberEpoch == 0 else { return }
                $0.topology = made(.init()) { $0.subtopologies = [made(.init()) { $0.sourceTopics = [self.topic] }] }
            },
            OrderedRequest(StreamsGroupDescribeRequest.self, 1) { $0.groupIds = ["app"] },
            OrderedRequest(StreamsGroupTopologyDescriptionUpdateRequest.self, 0) { $0.groupId = "app" },
            OrderedRequest(ShareGroupHeartbeatRequest.self, 1, hasAfterEffects: true) {
                ($0.groupId, $0.memberId, $0.memberEpoch) = ("shared", "m", self.number % 2 == 0 ? 0 : -1)
                $0.subscribedTopicNames = [self.topic]
            },
            OrderedRequest(ShareGroupDescribeRequest.self, 1) { $0.groupIds = ["shared"] },
            OrderedRequest(AlterShareGroupOffsetsRequest.self, 0) { $0 = .of("queue", topic: self.topic, offset: 0) },
            OrderedRequest(DeleteShareGroupOffsetsRequest.self, 0) { $0 = .of("queue", topic: self.topic) },
            OrderedRequest(DescribeShareGroupOffsetsRequest.self, 1) { $0 = .of("queue") },
            OrderedRequest(ShareFetchRequest.self, 2) {
                ($0.groupId, $0.memberId, $0.shareSessionEpoch) = ("queue", "m", Int32(clamping: self.number % 2))
            },
            OrderedRequest(ShareAcknowledgeRequest.self, 2) {
                ($0.groupId, $0.memberId, $0.shareSessionEpoch) = ("queue", "m", -1)
            },
            OrderedRequest(InitializeShareGroupStateRequest.self, 0),
            OrderedRequest(ReadShareGroupStateRequest.self, 0),
            OrderedRequest(WriteShareGroupStateRequest.self, 1), OrderedRequest(DeleteShareGroupStateRequest.self, 0),
            OrderedRequest(ReadShareGroupStateSummaryRequest.self, 1),
        ]
    }

    private var settings: [OrderedRequest] {
        let value = "\(self.number)000000000000"
        return [
            OrderedRequest(IncrementalAlterConfigsRequest.self, 1) {
                $0.resources = [
                    made(.init()) {
                        ($0.resourceType, $0.resourceName) = (2, self.topic)
                        $0.configs = [made(.init()) { ($0.name, $0.value) = ("retention.ms", value) }]
                    }
                ]
            },
            OrderedRequest(AlterConfigsRequest.self, 2) {
                $0.resources = [made(.init()) { ($0.resourceType, $0.resourceName) = (2, self.topic) }]
            },
            OrderedRequest(DescribeConfigsRequest.self, 4) {
                $0.resources = [
                    made(.init()) {
                        ($0.resourceType, $0.resourceName, $0.configurationKeys) = (2, self.topic, ["retention.ms"])
                    }
                ]
            },
            OrderedRequest(CreateAclsRequest.self, 3) {
                $0.creations = [
                    made(.init()) {
                        ($0.resourceType, $0.resourceName, $0.principal, $0.host) = (2, self.topic, "User:u", "*")
                        ($0.operation, $0.permissionType) = (3, 3)
                    }
                ]
            },
            OrderedRequest(DeleteAclsRequest.self, 3) {
                $0.filters = [
                    made(.init()) {
                        ($0.resourceTypeFilter, $0.operation, $0.permissionType) = (1, 1, 1)
                        ($0.resourceNameFilter, $0.principalFilter, $0.hostFilter) = (self.topic, nil, nil)
                    }
                ]
            },
            OrderedRequest(DescribeAclsRequest.self, 3) {
                ($0.resourceTypeFilter, $0.operation, $0.permissionType) = (1, 1, 1)
                ($0.resourceNameFilter, $0.principalFilter, $0.hostFilter) = (nil, nil, nil)
            },
            OrderedRequest(AlterClientQuotasRequest.self, 1) {
                $0.entries = [
                    made(.init()) {
                        $0.entity = [made(.init()) { ($0.entityType, $0.entityName) = ("user", "u") }]
                        $0.ops = [made(.init()) { ($0.key, $0.value) = ("producer_byte_rate", Double(self.number)) }]
                    }
                ]
            },
            OrderedRequest(DescribeClientQuotasRequest.self, 1),
            OrderedRequest(AlterUserScramCredentialsRequest.self, 0) {
                $0.upsertions = [
                    made(.init()) {
                        ($0.name, $0.mechanism, $0.iterations) = ("u", 1, 4096 + Int32(self.number))
                        ($0.salt, $0.saltedPassword) = (ByteSlice([1]), ByteSlice([UInt8](repeating: 2, count: 32)))
                    }
                ]
            },
            OrderedRequest(DescribeUserScramCredentialsRequest.self, 0) { $0.users = nil },
        ]
    }

    private var others: [OrderedRequest] {
        [
            self.findCoordinator(type: 0), self.createTopic, OrderedRequest(ApiVersionsRequest.self, 0),
            OrderedRequest(SaslHandshakeRequest.self, 1), OrderedRequest(SaslAuthenticateRequest.self, 2),
            OrderedRequest(WriteTxnMarkersRequest.self, 1), OrderedRequest(DescribeClusterRequest.self, 1),
            OrderedRequest(CreateDelegationTokenRequest.self, 2), OrderedRequest(RenewDelegationTokenRequest.self, 2),
            OrderedRequest(ExpireDelegationTokenRequest.self, 2),
            OrderedRequest(DescribeDelegationTokenRequest.self, 2),
            OrderedRequest(ElectLeadersRequest.self, 2) { $0.topicPartitions = nil },
            OrderedRequest(ListPartitionReassignmentsRequest.self, 0), OrderedRequest(DescribeQuorumRequest.self, 2),
            OrderedRequest(UpdateFeaturesRequest.self, 1),
            OrderedRequest(UnregisterBrokerRequest.self, 0) { $0.brokerId = 77 },
            OrderedRequest(UnregisterControllerRequest.self, 0),
            OrderedRequest(AddRaftVoterRequest.self, 1), OrderedRequest(RemoveRaftVoterRequest.self, 0),
            OrderedRequest(AlterReplicaLogDirsRequest.self, 2),
        ]
    }
}
