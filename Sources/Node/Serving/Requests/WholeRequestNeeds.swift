import Core
import Messages
import Metadata

extension AccessTable {
    /// Requirements of whole requests to brokers. Other requests are forwarded to the controller, which authorizes
    /// them.
    static let ofBrokers = WholeRequestNeeds([
        .init(WriteTxnMarkersRequest.self, .alter, or: .clusterAction),
        .init(EnvelopeRequest.self, .clusterAction),
        .init(AlterReplicaLogDirsRequest.self, .alter),
        .init(DescribeLogDirsRequest.self, .describe),
        .init(DescribeAclsRequest.self, .describe),
        .init(DescribeClientQuotasRequest.self, .describeConfigs),
        .init(DescribeUserScramCredentialsRequest.self, .describe),
        .init(ListConfigResourcesRequest.self, .describeConfigs),
    ])

    /// Requirements of whole requests to controllers, whether they were sent directly or forwarded by a broker.
    static let ofControllers = WholeRequestNeeds([
        .init(FetchRequest.self, .clusterAction),
        .init(VoteRequest.self, .clusterAction),
        .init(BeginQuorumEpochRequest.self, .clusterAction),
        .init(EndQuorumEpochRequest.self, .clusterAction),
        .init(FetchSnapshotRequest.self, .clusterAction),
        .init(UpdateRaftVoterRequest.self, .clusterAction),
        .init(AlterPartitionRequest.self, .clusterAction),
        .init(EnvelopeRequest.self, .clusterAction),
        .init(BrokerRegistrationRequest.self, .clusterAction),
        .init(BrokerHeartbeatRequest.self, .clusterAction),
        .init(ControllerRegistrationRequest.self, .clusterAction),
        .init(AllocateProducerIdsRequest.self, .clusterAction),
        .init(AssignReplicasToDirsRequest.self, .clusterAction),
        .init(DescribeClusterRequest.self, .alter),
        .init(DescribeAclsRequest.self, .describe),
        .init(CreateAclsRequest.self, .alter),
        .init(DeleteAclsRequest.self, .alter),
        .init(ElectLeadersRequest.self, .alter),
        .init(AlterPartitionReassignmentsRequest.self, .alter),
        .init(ListPartitionReassignmentsRequest.self, .describe),
        .init(AlterClientQuotasRequest.self, .alterConfigs),
        .init(DescribeUserScramCredentialsRequest.self, .describe),
        .init(AlterUserScramCredentialsRequest.self, .alter),
        .init(DescribeQuorumRequest.self, .describe),
        .init(UpdateFeaturesRequest.self, .alter),
        .init(UnregisterBrokerRequest.self, .alter),
        .init(UnregisterControllerRequest.self, .alter),
        .init(AddRaftVoterRequest.self, .alter),
        .init(RemoveRaftVoterRequest.self, .alter),
    ])
}

/// The cluster operations that whole requests require, by API.
struct WholeRequestNeeds: Sendable {
    struct Row: Sendable {
        let api: APIKey
        /// One of these operations is sufficient.
        let operations: [AccessOperation]
        /// Sends an error response.
        let refuse: @Sendable (Request, ErrorCode) throws -> Void

        init<Message: RefusableRequest>(
            _: Message.Type, _ operation: AccessOperation, or other: AccessOperation? = nil
        ) {
            self.api = Message.apiKey
            self.operations = [operation, other].compactMap(\.self)
            self.refuse = { try $0.refuse(Message.self, with: $1) }
        }
    }

    private let byKey: [Row?]

    init(_ rows: [Row]) {
        var byKey = [Row?](repeating: nil, count: 128)
        for row in rows { byKey[Int(row.api.rawValue)] = row }
        self.byKey = byKey
    }

    subscript(api: APIKey) -> Row? {
        let index = Int(api.rawValue)
        return self.byKey.indices.contains(index) ? self.byKey[index] : nil
    }
}
