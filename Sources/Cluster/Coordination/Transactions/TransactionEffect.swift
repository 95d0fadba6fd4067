package import Core
package import Metadata

/// An action that the transaction coordinator requests after the preceding records are committed.
package enum TransactionEffect: CoordinatorEffect, Hashable {
    case answer(CallID, TransactionAnswer)
    /// Write these markers, and pass the result of each to `markersAnswered`.
    case writeMarkers(TransactionMarkers)
    /// A transaction has timed out in the last epoch of its producer id. Call `abortTimedOut` with an unused one. The
    /// coordinator asks again if that does not happen.
    case abortWithNewProducerID(transactionalID: String)
    /// The leader of a partition permanently rejected a marker. The transactional id is blocked until its coordinator
    /// changes.
    case reportStuck(transactionalID: String, TopicPartition, ErrorCode)

    package var answer: (call: CallID, answer: TransactionAnswer)? {
        guard case .answer(let call, let answer) = self else { return nil }
        return (call, answer)
    }
}

/// The response to a request.
package enum TransactionAnswer: Hashable, Sendable {
    /// InitProducerId and EndTxn: the current producer id and epoch.
    case producer(TransactionalProducer)
    /// Nothing was changed. The command must be called again with an unused producer id.
    case needsProducerID
    case refused(ErrorCode)
    /// The results of markers were processed, or the producer id for an abort.
    case done
    /// AddPartitionsToTxn: the error codes of all partitions, for each transaction of the request in order.
    case partitions([[ErrorCode]])
    /// DescribeTransactions.
    case transaction(Transaction)
    /// ListTransactions, in ascending order of transactional id.
    case listing([TransactionListing])
}

/// A transactional id in the response to ListTransactions.
package struct TransactionListing: Hashable, Sendable {
    package var transactionalID: String
    package var producerID: ProducerID
    package var state: Transaction.State
}

/// The markers of a transaction, to be sent to the leaders of its partitions.
package struct TransactionMarkers: Hashable, Sendable {
    package var transactionalID: String
    package var producer: TransactionalProducer
    package var isCommit: Bool
    /// The leader epoch of the coordinator's partition. It fences earlier coordinators.
    package var coordinatorEpoch: LeaderEpoch
    /// With version 2 and later, the marker's epoch is higher than that of all records.
    package var transactionVersion: Int16
    package var partitions: [TopicPartition]
    /// The timestamp of all markers of a commit; nil for an abort.
    package var committedAt: Timestamp?
    /// When the committed transaction began; nil for an abort.
    package var startedAt: Timestamp?
}

/// The result of one marker.
package struct MarkerResult: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        /// The response of the partition's leader. It has no error if the marker is replicated.
        case answered(ErrorCode)
        /// The partition does not exist any more.
        case partitionDeleted
        /// The partition has no leader, or the leader did not respond.
        case unreachable
    }

    package var transactionalID: String
    package var producer: TransactionalProducer
    /// The coordinator epoch of the markers. Results with an earlier epoch are ignored.
    package var coordinatorEpoch: LeaderEpoch
    package var partition: TopicPartition
    package var outcome: Outcome

    package init(
        transactionalID: String, producer: TransactionalProducer, coordinatorEpoch: LeaderEpoch,
        partition: TopicPartition, outcome: Outcome
    ) {
        self.transactionalID = transactionalID
        self.producer = producer
        self.coordinatorEpoch = coordinatorEpoch
        self.partition = partition
        self.outcome = outcome
    }
}
