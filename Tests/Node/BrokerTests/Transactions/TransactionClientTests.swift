import Coordination
import Core
import Testing

@testable import Broker

/// The response to a client if the coordinator rejects its first records in a partition.
@Suite("Errors of the transaction coordinator for clients")
struct TransactionClientTests {
    struct Row: Sendable, CustomStringConvertible {
        var coordinator: ErrorCode
        /// For Produce in the versions 10, 11 and 12.
        var produce: [ErrorCode]
        /// For TxnOffsetCommit in the versions 3, 4 and 5.
        var offsetCommit: [ErrorCode]

        var description: String { "\(self.coordinator)" }
    }

    private static let table = [
        Row(
            coordinator: .transactionAbortable,
            produce: [.invalidTxnState, .transactionAbortable, .transactionAbortable],
            offsetCommit: [.invalidTxnState, .transactionAbortable, .transactionAbortable]),
        Row(
            coordinator: .concurrentTransactions,
            produce: [.notEnoughReplicas, .notEnoughReplicas, .concurrentTransactions],
            offsetCommit: [.concurrentTransactions, .concurrentTransactions, .concurrentTransactions]),
        Row(
            coordinator: .coordinatorLoadInProgress,
            produce: [.notEnoughReplicas, .notEnoughReplicas, .notEnoughReplicas],
            offsetCommit: [.coordinatorLoadInProgress, .coordinatorLoadInProgress, .coordinatorLoadInProgress]),
        Row(
            coordinator: .operationNotAttempted,
            produce: [.notEnoughReplicas, .notEnoughReplicas, .notEnoughReplicas],
            offsetCommit: [.coordinatorLoadInProgress, .coordinatorLoadInProgress, .coordinatorLoadInProgress]),
        Row(
            coordinator: .producerFenced,
            produce: [.invalidProducerEpoch, .invalidProducerEpoch, .invalidProducerEpoch],
            offsetCommit: [.invalidProducerEpoch, .invalidProducerEpoch, .invalidProducerEpoch]),
        Row(
            coordinator: .invalidProducerIDMapping,
            produce: [.invalidProducerIDMapping, .invalidProducerIDMapping, .invalidProducerIDMapping],
            offsetCommit: [.invalidProducerIDMapping, .invalidProducerIDMapping, .invalidProducerIDMapping]),
    ]

    @Test("depend on the version of the request", arguments: Self.table)
    func codes(row: Row) {
        #expect((10...12).map { TransactionClient.produce(version: $0).answer(row.coordinator) } == row.produce)
        #expect((3...5).map { TransactionClient.offsetCommit(version: $0).answer(row.coordinator) } == row.offsetCommit)
    }

    @Test(
        "If the log of the coordinator rejects a record, the client repeats the request or looks for the coordinator",
        arguments: [
            (.notEnoughReplicas, .coordinatorNotAvailable), (.notEnoughReplicasAfterAppend, .coordinatorNotAvailable),
            (.requestTimedOut, .coordinatorNotAvailable), (.notLeaderOrFollower, .notCoordinator),
            (.kafkaStorageError, .notCoordinator), (.coordinatorLoadInProgress, .coordinatorLoadInProgress),
        ] as [(ErrorCode, ErrorCode)])
    func refusedRecords(log: ErrorCode, client: ErrorCode) {
        #expect(CoordinatorReply<TransactionAnswer>.refused(log).refusal == client)
    }

    @Test("Only the newest versions let the leader add the partition")
    func additions() {
        #expect((10...12).map { TransactionClient.produce(version: $0).isAddition } == [false, false, true])
        #expect((3...5).map { TransactionClient.offsetCommit(version: $0).isAddition } == [false, false, true])
    }
}
