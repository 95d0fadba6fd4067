import Configuration
import KafkaPrimitives
import KafkaProtocol
import Replicas

/// The APIs of a broker for clients and other brokers. The table in `docs/protocol.md` is generated from it.
enum BrokerAPIs {
    static func table(
        _ services: BrokerServices, _ store: LogStore, _ coordinators: BrokerCoordinators,
        _ tokens: DelegationTokens?
    ) -> ServedAPITable {
        let interBroker = services.configuration.listeners.interBrokerName ?? ""
        let produce = ProduceHandler(services: services, gate: coordinators.transactions.gate)
        let fetch = FetchHandler(services: services, interBrokerListener: interBroker)
        let listOffsets = ListOffsetsHandler(services: services)
        let metadata = MetadataHandler(broker: services)
        let large = LargeRequests.proportional(services)
        let demanding = LargeRequests.demanding(services)
        let whole = LargeRequests.always(services)
        let rows = [
            ServedAPI(.produce, ProduceHandler.versions) { try produce.handle($0) },
            ServedAPI(.fetch, FetchHandler.versions) { try fetch.handle($0) },
            ServedAPI(.listOffsets, ListOffsetsHandler.versions, largeRequests: large) { try listOffsets.handle($0) },
            ServedAPI(.metadata, MetadataRequest.validVersions) { try metadata.handle($0) },
            // Handled by the dispatcher, which owns the table.
            ServedAPI(.apiVersions, ApiVersionsHandler.versions) { _ in },
            ServedAPI(.findCoordinator, FindCoordinatorRequest.validVersions) {
                try FindCoordinatorHandler(services: services).handle($0)
            },
            ServedAPI(.deleteRecords, DeleteRecordsRequest.validVersions) {
                try DeleteRecordsHandler(services: services).handle($0)
            },
            ServedAPI(.initProducerId, InitProducerIdHandler.versions) {
                try InitProducerIdHandler(services: services, transactions: coordinators.transactions).handle($0)
            },
            ServedAPI(.offsetForLeaderEpoch, OffsetForLeaderEpochRequest.validVersions, largeRequests: large) {
                try OffsetForLeaderEpochHandler(services: services).handle($0)
            },
            ServedAPI(.describeConfigs, DescribeConfigsRequest.validVersions, largeRequests: demanding) {
                try DescribeConfigsHandler(configuration: services.configuration, metadata: services.metadata)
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
            DescribeScramCredentialsHandler(metadata: services.metadata).api.handling(whole),
            DescribeClientQuotasHandler(metadata: services.metadata).api.handling(whole),
            ServedAPI(.describeCluster, DescribeClusterRequest.validVersions) {
                try DescribeClusterHandler(broker: services).handle($0)
            },
            ServedAPI(.describeTopicPartitions, DescribeTopicPartitionsRequest.validVersions) {
                try DescribeTopicPartitionsHandler(broker: services).handle($0)
            },
        ]
        let coordinated =
            GroupAPIs.rows(services, coordinators) + TransactionAPIs.rows(services, coordinators.transactions)
        let tokenAPIs = BrokerTokenHandlers(
            forwarded: ForwardedHandler(services: services), metadata: services.metadata, tokens: tokens
        ).apis
        return ServedAPITable(LateLoginHandlers.apis + rows + Self.forwarded(services) + coordinated + tokenAPIs)
    }

    /// The APIs that the active controller handles.
    private static func forwarded(_ services: BrokerServices) -> [ServedAPI] {
        let handler = ForwardedHandler(services: services)
        let apis: [any RefusableRequest.Type] = [
            CreateTopicsRequest.self, DeleteTopicsRequest.self, CreateAclsRequest.self, DeleteAclsRequest.self,
            CreatePartitionsRequest.self, ElectLeadersRequest.self, AlterPartitionReassignmentsRequest.self,
            ListPartitionReassignmentsRequest.self, IncrementalAlterConfigsRequest.self, AlterConfigsRequest.self,
            UpdateFeaturesRequest.self, UnregisterBrokerRequest.self, DescribeQuorumRequest.self,
            AlterUserScramCredentialsRequest.self, AlterClientQuotasRequest.self,
        ]
        return apis.map { api in ServedAPI(api.apiKey, api.validVersions) { try handler.handle($0, api) } }
    }
}
