import Core
import Messages
import Metadata
import Wire

extension AccessCase {
    private static let write = Right(operation: .write, type: .transactionalID, name: "t")
    private static let describe = Right(operation: .describe, type: .transactionalID, name: "t")

    static let transactions: [AccessCase] = [
        AccessCase("AddOffsetsToTxn", [Self.write], denial: .transactionalIDAuthorizationFailed) {
            var request = AddOffsetsToTxnRequest()
            request.transactionalId = "t"
            request.groupId = "reports"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase(
            "TxnOffsetCommit",
            [Self.write, Right(operation: .read, type: .group, name: "reports"), .topic(.read)],
            denial: .transactionalIDAuthorizationFailed
        ) {
            var topic = TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic()
            topic.name = "events"
            topic.topicId = try Self.topicID($0)
            topic.partitions = [TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition()]
            var request = TxnOffsetCommitRequest()
            request.transactionalId = "t"
            request.groupId = "reports"
            request.topics = [topic]
            return try $0.ask(request, through: $1).topics.first?.partitions.first?.errorCode
        },
        AccessCase(
            "WriteTxnMarkers", [.cluster(.clusterAction)], [.cluster(.alter)], denial: .clusterAuthorizationFailed
        ) {
            var topic = WriteTxnMarkersRequest.WritableTxnMarkerTopic()
            topic.name = "no such topic"
            topic.partitionIndexes = [0]
            var marker = WriteTxnMarkersRequest.WritableTxnMarker()
            marker.topics = [topic]
            var request = WriteTxnMarkersRequest()
            request.markers = [marker]
            return try $0.ask(request, through: $1).markers.first?.topics.first?.partitions.first?.errorCode
        },
        // The response omits transactional ids that the caller may not describe.
        AccessCase("ListTransactions", [Self.describe], denial: .transactionalIDAuthorizationFailed) { node, client in
            var search = FindCoordinatorRequest()
            search.keyType = 1
            search.coordinatorKeys = ["t"]
            _ = try node.ask(search)
            var creation = InitProducerIdRequest()
            creation.transactionalId = "t"
            creation.transactionTimeoutMs = 1000
            _ = try node.ask(creation)
            let found = try node.ask(ListTransactionsRequest(), through: client).transactionStates
            return found.contains { $0.transactionalId == "t" } ? .noError : .transactionalIDAuthorizationFailed
        },
        AccessCase("EndTxn", [Self.write], denial: .transactionalIDAuthorizationFailed) {
            var request = EndTxnRequest()
            request.transactionalId = "t"
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("DescribeTransactions", [Self.describe], denial: .transactionalIDAuthorizationFailed) {
            var request = DescribeTransactionsRequest()
            request.transactionalIds = ["t"]
            return try $0.ask(request, through: $1).transactionStates.first?.errorCode
        },
        AccessCase(
            "DescribeProducers", [Right(operation: .read, type: .topic, name: "events")],
            denial: .topicAuthorizationFailed
        ) {
            var topic = DescribeProducersRequest.TopicRequest()
            topic.name = "events"
            topic.partitionIndexes = [0]
            var request = DescribeProducersRequest()
            request.topics = [topic]
            return try $0.ask(request, through: $1).topics.first?.partitions.first?.errorCode
        },
        AccessCase(
            "AddPartitionsToTxn of a broker",
            [Right(operation: .clusterAction, type: .cluster, name: ResourceType.clusterName)],
            denial: .clusterAuthorizationFailed
        ) {
            var request = AddPartitionsToTxnRequest()
            request.transactions = []
            return try $0.ask(request, through: $1).errorCode
        },
        AccessCase("AddPartitionsToTxn", [Self.write, .topic(.write)], denial: .transactionalIDAuthorizationFailed) {
            node, _ in
            // Clients use the versions before 4.
            let peer = RawPeer(node, from: GuardedNode.stranger)
            var topic = AddPartitionsToTxnRequest.AddPartitionsToTxnTopic()
            topic.name = "events"
            topic.partitions = [0]
            var request = AddPartitionsToTxnRequest()
            request.v3AndBelowTransactionalId = "t"
            request.v3AndBelowTopics = [topic]
            peer.send(.addPartitionsToTxn, 3) { request.encode(into: &$0, version: 3) }
            guard let answer = peer.answer() else { return nil }
            var reader = ByteReader(answer)
            _ = try reader.readInt32()
            try reader.skipTaggedFields()
            let response = try AddPartitionsToTxnResponse(from: &reader, version: 3)
            return response.resultsByTopicV3AndBelow.first?.resultsByPartition.first?.partitionErrorCode
        },
    ]
}
