import Core
package import Wire

/// Determines which records of a part of a log belong to aborted transactions.
package struct AbortedRecords: Sendable {
    /// The aborted transactions of each producer, in order.
    private var transactions: [ProducerID: [AbortedTransaction]] = [:]

    package init(_ aborted: [AbortedTransaction]) {
        for transaction in aborted.sorted(by: { $0.lastOffset < $1.lastOffset }) {
            self.transactions[transaction.producerID, default: []].append(transaction)
        }
    }

    /// The aborted transaction of a batch or marker; nil if there is none.
    package func transaction(of header: RecordBatchHeader) -> AbortedTransaction? {
        guard header.isTransactional, let candidates = self.transactions[header.producerID] else { return nil }
        let index = candidates.partitioningIndex { $0.lastOffset >= header.baseOffset }
        guard index < candidates.count, candidates[index].firstOffset <= header.baseOffset else { return nil }
        return candidates[index]
    }
}
