package import Configuration
import Messages
package import Replicas
package import Serving
import Wire

/// The APIs for data and metadata. `ProduceHandler` and `ShareLeader` have state, and offer their APIs themselves.
package enum BrokerAPIs {
    /// The APIs that read, search, shorten, describe and move the logs of this broker.
    package static func ofLogs(
        source: FetchSource, store: LogStore, mover: ReplicaMover, tier: RemoteTier?, threads: RequestThreads
    ) -> ServedAPIs {
        let replication = source.replication
        let interBroker = replication.configuration.listeners.interBrokerName ?? ""
        let fetch = FetchHandler(source: source, interBrokerListener: interBroker)
        let offsets = ListOffsetsHandler(
            replication: replication, replicas: source.replicas, metadata: source.metadata, coldReads: source.coldReads,
            disks: source.disks)
        let epochs = OffsetForLeaderEpochHandler(replicas: source.replicas)
        let deletions = DeleteRecordsHandler(replicas: source.replicas, waits: replication.recordDeletions, tier: tier)
        let directories = DescribeLogDirsHandler(
            replicas: replication.replicas, store: store, turns: WorkInTurn(pool: replication.storageWork.pool))
        let large = threads.proportional
        return Self.onBroker([
            ServedAPI(.fetch, FetchHandler.versions) { try fetch.handle($0) },
            ServedAPI(.listOffsets, ListOffsetsHandler.versions, largeRequests: large) { try offsets.handle($0) },
            ServedAPI(.offsetForLeaderEpoch, OffsetForLeaderEpochRequest.validVersions, largeRequests: large) {
                try epochs.handle($0)
            },
            ServedAPI(.deleteRecords, DeleteRecordsRequest.validVersions) { try deletions.handle($0) },
            ServedAPI(.describeLogDirs, DescribeLogDirsRequest.validVersions, largeRequests: threads.always) {
                try directories.handle($0)
            },
            ServedAPI(.alterReplicaLogDirs, AlterReplicaLogDirsRequest.validVersions, largeRequests: large) {
                try AlterReplicaLogDirsHandler(mover: mover).handle($0)
            },
        ])
    }

    /// The API that gives producers their ids.
    package static func ofProducerIDs(_ blocks: ProducerIDBlocks, transactions: TransactionService) -> ServedAPIs {
        let handler = InitProducerIdHandler(producerIDs: blocks, transactions: transactions)
        return Self.onBroker([ServedAPI(.initProducerId, InitProducerIdHandler.versions) { try handler.handle($0) }])
    }

    /// The APIs with which clients find brokers and leaders.
    package static func ofMetadata(
        _ metadata: PublishedMetadata, clusterID: String, replication: ReplicaServices, steering: ClientSteering,
        topicCreation: AutoTopicCreation
    ) -> ServedAPIs {
        let topics = MetadataHandler(
            replication: replication, metadata: metadata, clusterID: clusterID, steering: steering,
            topicCreation: topicCreation)
        let cluster = DescribeClusterHandler(metadata: metadata, clusterID: clusterID, seeds: replication.seeds)
        let pages = DescribeTopicPartitionsHandler(
            metadata: metadata, suspicions: replication.suspicions,
            partitionsMax: replication.configuration.settings.int("max.request.partition.size.limit"))
        return Self.onBroker([
            ServedAPI(.metadata, MetadataRequest.validVersions) { try topics.handle($0) },
            ServedAPI(.describeCluster, DescribeClusterRequest.validVersions) { try cluster.handle($0) },
            ServedAPI(.describeTopicPartitions, DescribeTopicPartitionsRequest.validVersions) { try pages.handle($0) },
        ])
    }

    /// The APIs for configs, ACLs and quotas, and all changes that a broker forwards to the controller.
    package static func ofAdministration(
        configuration: BrokerConfiguration, metadata: PublishedMetadata, forwarded: ForwardedHandler,
        loggers: NodeLoggers, configs: ConfigChangeCheck, threads: RequestThreads
    ) -> ServedAPIs {
        let describe = DescribeConfigsHandler(configuration: configuration, metadata: metadata, loggers: loggers)
        let acls = DescribeAclsHandler(metadata: metadata)
        let whole = threads.always
        let rows: [ServedAPI] = [
            ServedAPI(.describeConfigs, DescribeConfigsRequest.validVersions, largeRequests: threads.demanding) {
                try describe.handle($0)
            },
            ServedAPI(.listConfigResources, ListConfigResourcesRequest.validVersions, largeRequests: whole) {
                try ListConfigResourcesHandler(metadata: metadata).handle($0)
            },
            ServedAPI(.describeAcls, DescribeAclsRequest.validVersions, largeRequests: whole) { try acls.handle($0) },
            DescribeClientQuotasHandler(metadata: metadata).api.handling(whole),
            loggers.api(forwarded, configs),
            ServedAPI(.alterConfigs, AlterConfigsRequest.validVersions) { request in
                try configs.handle(request, AlterConfigsRequest.self) {
                    try forwarded.handle($0, AlterConfigsRequest.self, amend: $1)
                }
            },
        ]
        return Self.onBroker(rows + Self.rows(forwarded))
    }

    /// The APIs with which controllers describe the metadata.
    package static func ofController(
        configuration: BrokerConfiguration, metadata: PublishedMetadata, clusterID: String, loggers: NodeLoggers
    ) -> ServedAPIs {
        ServedAPIs { place in
            guard place == .controller else { return [] }
            let controllers = DescribeControllersHandler(metadata: metadata, clusterID: clusterID)
            let acls = DescribeAclsHandler(metadata: metadata)
            let configs = DescribeConfigsHandler(configuration: configuration, metadata: metadata, loggers: loggers)
            return [
                ServedAPI(.describeConfigs, DescribeConfigsRequest.validVersions) { try configs.handle($0) },
                ServedAPI(.describeCluster, DescribeClusterRequest.validVersions) { try controllers.handle($0) },
                ServedAPI(.describeAcls, DescribeAclsRequest.validVersions) { try acls.handle($0) },
            ]
        }
    }

    private static func onBroker(_ rows: [ServedAPI]) -> ServedAPIs { ServedAPIs { $0 == .broker ? rows : [] } }

    /// The APIs that the active controller handles.
    private static func rows(_ handler: ForwardedHandler) -> [ServedAPI] {
        let apis: [any RefusableRequest.Type] = [
            CreateTopicsRequest.self, DeleteTopicsRequest.self, CreateAclsRequest.self, DeleteAclsRequest.self,
            CreatePartitionsRequest.self, ElectLeadersRequest.self, AlterPartitionReassignmentsRequest.self,
            ListPartitionReassignmentsRequest.self,
            UpdateFeaturesRequest.self, UnregisterBrokerRequest.self, DescribeQuorumRequest.self,
            AlterUserScramCredentialsRequest.self, AlterClientQuotasRequest.self, AddRaftVoterRequest.self,
            RemoveRaftVoterRequest.self, UnregisterControllerRequest.self,
        ]
        return apis.map { handler.api($0) }
    }
}
