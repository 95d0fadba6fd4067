import Core
import Messages
import Metadata

/// The operation that an API requires on the resources in its requests.
struct AccessNeed: Sendable {
    let operation: AccessOperation
    let type: ResourceType
    /// Whether the same operation on the cluster is sufficient.
    var isCoveredByCluster = false

    static func topic(_ operation: AccessOperation) -> AccessNeed { AccessNeed(operation: operation, type: .topic) }

    static func topicOrCluster(_ operation: AccessOperation) -> AccessNeed {
        AccessNeed(operation: operation, type: .topic, isCoveredByCluster: true)
    }

    static func group(_ operation: AccessOperation) -> AccessNeed { AccessNeed(operation: operation, type: .group) }

    static func transactionalID(_ operation: AccessOperation) -> AccessNeed {
        AccessNeed(operation: operation, type: .transactionalID)
    }

    static func cluster(_ operation: AccessOperation) -> AccessNeed {
        AccessNeed(operation: operation, type: .cluster)
    }

    /// The authorization error for a resource of `type`.
    static func denial(of type: ResourceType) -> ErrorCode {
        switch type {
        case .topic: .topicAuthorizationFailed
        case .group: .groupAuthorizationFailed
        case .transactionalID: .transactionalIDAuthorizationFailed
        case .delegationToken, .user: .delegationTokenAuthorizationFailed
        default: .clusterAuthorizationFailed
        }
    }
}

/// The operations that each API requires, as in Kafka 4.3.
///
/// `named` contains the requirements that handlers check for each resource with `Request.denial`. `ofBrokers` and
/// `ofControllers` contain the cluster operations that a whole request requires, which `RequestGate` checks. APIs
/// without an entry require nothing: SaslHandshake, ApiVersions, SaslAuthenticate, DescribeCluster of brokers,
/// telemetry.
enum AccessTable {
    private static let rows: [(APIKey, [AccessNeed])] = [
        (.produce, [.topic(.write), .transactionalID(.write)]),
        // A follower needs CLUSTER_ACTION instead.
        (.fetch, [.topic(.read), .cluster(.clusterAction)]),
        (.listOffsets, [.topic(.describe), .cluster(.clusterAction)]),
        (.metadata, [.topic(.describe)]),
        (.describeTopicPartitions, [.topic(.describe)]),
        (.offsetForLeaderEpoch, [.topic(.describe), .cluster(.clusterAction)]),
        (.createTopics, [.topicOrCluster(.create)]),
        (.deleteTopics, [.topicOrCluster(.delete)]),
        (.deleteRecords, [.topic(.delete)]),
        (.createPartitions, [.topic(.alter)]),
        (.describeConfigs, [.topic(.describeConfigs), .group(.describeConfigs), .cluster(.describeConfigs)]),
        (.alterConfigs, [.topic(.alterConfigs), .group(.alterConfigs), .cluster(.alterConfigs)]),
        (.incrementalAlterConfigs, [.topic(.alterConfigs), .group(.alterConfigs), .cluster(.alterConfigs)]),
        (.initProducerId, [.transactionalID(.write), .cluster(.idempotentWrite)]),
        // Groups and offsets.
        (.findCoordinator, [.group(.describe), .transactionalID(.describe), .cluster(.clusterAction)]),
        (.joinGroup, [.group(.read)]),
        (.syncGroup, [.group(.read)]),
        (.heartbeat, [.group(.read)]),
        (.leaveGroup, [.group(.read)]),
        (.offsetCommit, [.group(.read), .topic(.read)]),
        (.offsetFetch, [.group(.describe), .topic(.describe)]),
        (.offsetDelete, [.group(.delete), .topic(.read)]),
        (.listGroups, [.cluster(.describe), .group(.describe)]),
        (.describeGroups, [.group(.describe)]),
        (.deleteGroups, [.group(.delete)]),
        (.consumerGroupHeartbeat, [.group(.read), .topic(.describe)]),
        (.consumerGroupDescribe, [.group(.describe), .topic(.describe)]),
        (.shareGroupHeartbeat, [.group(.read), .topic(.describe)]),
        (.shareGroupDescribe, [.group(.describe), .topic(.describe)]),
        (.streamsGroupHeartbeat, [.group(.read), .topic(.describe)]),
        (.streamsGroupDescribe, [.group(.describe), .topic(.describe)]),
        (.streamsGroupTopologyDescriptionUpdate, [.group(.read)]),
        (.shareFetch, [.group(.read), .topic(.read)]),
        (.shareAcknowledge, [.group(.read), .topic(.read)]),
        (.describeShareGroupOffsets, [.group(.describe), .topic(.describe)]),
        (.alterShareGroupOffsets, [.group(.read), .topic(.read)]),
        (.deleteShareGroupOffsets, [.group(.delete), .topic(.read)]),
        (.initializeShareGroupState, [.cluster(.clusterAction)]),
        (.readShareGroupState, [.cluster(.clusterAction)]),
        (.writeShareGroupState, [.cluster(.clusterAction)]),
        (.deleteShareGroupState, [.cluster(.clusterAction)]),
        (.readShareGroupStateSummary, [.cluster(.clusterAction)]),
        // Transactions. AddPartitionsToTxn needs CLUSTER_ACTION from version 4 on: only brokers send it.
        (.addPartitionsToTxn, [.transactionalID(.write), .topic(.write), .cluster(.clusterAction)]),
        (.addOffsetsToTxn, [.transactionalID(.write), .group(.read)]),
        (.endTxn, [.transactionalID(.write)]),
        (.txnOffsetCommit, [.transactionalID(.write), .group(.read), .topic(.read)]),
        (.describeTransactions, [.transactionalID(.describe), .topic(.describe)]),
        (.listTransactions, [.transactionalID(.describe)]),
        (.describeProducers, [.topic(.read)]),
        // Delegation tokens of other owners.
        (.createDelegationToken, [AccessNeed(operation: .createTokens, type: .user)]),
        (
            .describeDelegationToken,
            [
                AccessNeed(operation: .describe, type: .delegationToken),
                AccessNeed(operation: .describeTokens, type: .user),
            ]
        ),
    ]

    private static let named: [[AccessNeed]] = {
        var table = [[AccessNeed]](repeating: [], count: 128)
        for (key, needs) in Self.rows { table[Int(key.rawValue)] = needs }
        return table
    }()

    /// The requirement of `api` for a resource of `type`; nil if its requests contain no such resource.
    static func need(of api: APIKey, on type: ResourceType) -> AccessNeed? {
        let index = Int(api.rawValue)
        guard Self.named.indices.contains(index) else { return nil }
        return Self.named[index].first { $0.type == type }
    }
}
