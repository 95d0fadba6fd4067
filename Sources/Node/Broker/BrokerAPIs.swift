package import Configuration
package import Coordinators
import KafkaPrimitives
import KafkaProtocol
package import Replicas
package import Serving

/// The APIs for data and metadata.
package enum BrokerAPIs {
    /// The APIs of the broker role, for clients and other brokers.
    package static func ofBroker(
        _ services: BrokerServices, _ store: LogStore, _ transactions: TransactionService,
        producerIDs: ProducerIDBlocks, forwarded: ForwardedHandler, loggers: NodeLoggers, configs: ConfigChangeCheck
    ) -> ServedAPIs {
        ServedAPIs { place in
            guard place == .broker else { return [] }
            return Self.rows(services, store, transactions, producerIDs, loggers) + Self.rows(forwarded) + [
                loggers.api(forwarded, configs),
                ServedAPI(.alterConfigs, AlterConfigsRequest.validVersions) { request in
                    try configs.handle(request, AlterConfigsRequest.self) {
                        try forwarded.handle($0, AlterConfigsRequest.self, amend: $1)
                    }
                },
            ]
        }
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

    private static func rows(
        _ services: BrokerServices, _ store: LogStore, _ transactions: TransactionService,
        _ producerIDs: ProducerIDBlocks, _ loggers: NodeLoggers
    ) -> [ServedAPI] {
        let interBroker = services.configuration.listeners.interBrokerName ?? ""
        let produce = ProduceHandler(services: services, gate: transactions.gate)
        let fetch = FetchHandler(services: services, interBrokerListener: interBroker)
        let listOffsets = ListOffsetsHandler(services: services)
        let metadata = MetadataHandler(broker: services)
        let large = services.threads.proportional
        let demanding = services.threads.demanding
        let whole = services.threads.always
        return [
            ServedAPI(.produce, ProduceHandler.versions) { try produce.handle($0) },
            ServedAPI(.fetch, FetchHandler.versions) { try fetch.handle($0) },
            ServedAPI(.listOffsets, ListOffsetsHandler.versions, largeRequests: large) { try listOffsets.handle($0) },
            ServedAPI(.metadata, MetadataRequest.validVersions) { try metadata.handle($0) },
            ServedAPI(.deleteRecords, DeleteRecordsRequest.validVersions) {
                try DeleteRecordsHandler(services: services).handle($0)
            },
            ServedAPI(.initProducerId, InitProducerIdHandler.versions) {
                try InitProducerIdHandler(producerIDs: producerIDs, transactions: transactions).handle($0)
            },
            ServedAPI(.offsetForLeaderEpoch, OffsetForLeaderEpochRequest.validVersions, largeRequests: large) {
                try OffsetForLeaderEpochHandler(services: services).handle($0)
            },
            ServedAPI(.describeConfigs, DescribeConfigsRequest.validVersions, largeRequests: demanding) {
                try DescribeConfigsHandler(
                    configuration: services.configuration, metadata: services.metadata, loggers: loggers
                )
                .handle($0)
            },
            ServedAPI(.listConfigResources, ListConfigResourcesRequest.validVersions, largeRequests: whole) {
                try ListConfigResourcesHandler(metadata: services.metadata).handle($0)
            },
            ServedAPI(.describeLogDirs, DescribeLogDirsRequest.validVersions, largeRequests: whole) {
                try DescribeLogDirsHandler(replicas: services.replicas, store: store).handle($0)
            },
            ServedAPI(.describeAcls, DescribeAclsRequest.validVersions, largeRequests: whole) {
                try DescribeAclsHandler(metadata: services.metadata).handle($0)
            },
            DescribeClientQuotasHandler(metadata: services.metadata).api.handling(whole),
            ServedAPI(.describeCluster, DescribeClusterRequest.validVersions) {
                try DescribeClusterHandler(broker: services).handle($0)
            },
            ServedAPI(.describeTopicPartitions, DescribeTopicPartitionsRequest.validVersions) {
                try DescribeTopicPartitionsHandler(broker: services).handle($0)
            },
        ]
    }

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
