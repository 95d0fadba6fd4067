import Messages
import Serving

/// The table of served APIs for transactions.
enum TransactionAPIs {
    static func rows(
        _ services: CoordinatorServices, _ transactions: TransactionService, replicas: LocalReplicas,
        topicCreation: AutoTopicCreation, threads: RequestThreads
    ) -> [ServedAPI] {
        let partitions = AddPartitionsToTxnHandler(services: services, transactions: transactions)
        let offsets = AddOffsetsToTxnHandler(
            services: services, topicCreation: topicCreation, transactions: transactions)
        let end = EndTxnHandler(services: services, transactions: transactions)
        let markers = WriteTxnMarkersHandler(services: services, writer: transactions.writer)
        let producers = DescribeProducersHandler(replicas: replicas)
        let description = DescribeTransactionsHandler(transactions: transactions)
        let listing = ListTransactionsHandler(transactions: transactions, patterns: threads.patterns)
        let large = threads.proportional
        return [
            ServedAPI(.addPartitionsToTxn, AddPartitionsToTxnRequest.validVersions, largeRequests: large) {
                try partitions.handle($0)
            },
            ServedAPI(.addOffsetsToTxn, AddOffsetsToTxnRequest.validVersions) { try offsets.handle($0) },
            ServedAPI(.endTxn, EndTxnRequest.validVersions) { try end.handle($0) },
            ServedAPI(.writeTxnMarkers, WriteTxnMarkersRequest.validVersions) { try markers.handle($0) },
            ServedAPI(.describeProducers, DescribeProducersRequest.validVersions, largeRequests: threads.always) {
                try producers.handle($0)
            },
            ServedAPI(.describeTransactions, DescribeTransactionsRequest.validVersions) {
                try description.handle($0)
            },
            ServedAPI(.listTransactions, ListTransactionsRequest.validVersions) {
                try listing.handle($0)
            },
        ]
    }
}
