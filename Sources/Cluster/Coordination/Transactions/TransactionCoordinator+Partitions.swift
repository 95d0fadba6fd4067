package import Core
package import Metadata

/// One transaction of an AddPartitionsToTxn request.
package struct PartitionAddition: Hashable, Sendable {
    package var transactionalID: String
    package var producer: TransactionalProducer
    package var partitions: [TopicPartition]
    /// Only check whether the partitions are in the transaction.
    package var isVerification: Bool
    /// The transaction version of the client.
    package var clientVersion: Int16

    package init(
        transactionalID: String, producer: TransactionalProducer, partitions: [TopicPartition],
        isVerification: Bool = false, clientVersion: Int16 = 0
    ) {
        self.transactionalID = transactionalID
        self.producer = producer
        self.partitions = partitions
        self.isVerification = isVerification
        self.clientVersion = clientVersion
    }
}

extension TransactionCoordinator {
    /// Adds partitions to the transactions of one or more transactional ids, or verifies that they were added.
    package mutating func addPartitions(
        _ call: CallID, _ additions: [PartitionAddition], _ context: MachineContext
    ) -> Decision {
        // A transactional id may occur more than once.
        var changed: [TransactionalID: Transaction] = [:]
        var records: [TransactionRecord] = []
        var codes: [[ErrorCode]] = []
        for addition in additions {
            let known = changed[addition.transactionalID] ?? self[addition.transactionalID]
            if addition.isVerification {
                codes.append(Self.verification(addition, known))
                continue
            }
            let refusal = Self.refusal(of: addition, known)
            codes.append(Array(repeating: refusal, count: addition.partitions.count))
            if known?.state == .prepareCommit, known?.producer == addition.producer {
                self.entries[addition.transactionalID]?.hasBegunNext = true
            }
            guard refusal == .noError, let known else { continue }
            if known.state == .ongoing, addition.partitions.allSatisfy(known.includes) { continue }
            let next = known.adding(addition.partitions, clientVersion: addition.clientVersion, at: context.time)
            changed[addition.transactionalID] = next
            records.append(self.record(addition.transactionalID, next))
        }
        let effects = [TransactionEffect.answer(call, .partitions(codes))]
        let isBusy = codes.allSatisfy { $0.allSatisfy { $0 == .concurrentTransactions } }
        if records.isEmpty, isBusy { return .immediate(effects) }
        // A verification that succeeds is part of each transaction, and follows an addition that needed the leadership.
        let isVerified = additions.allSatisfy(\.isVerification) && !codes.joined().contains(where: \.isFinal)
        return Decision(records: records, response: effects, isAtomic: false).needingLeadership(if: !isVerified)
    }

    /// A version 2 producer may use its new epoch before its last transaction is complete. Therefore the check for a
    /// pending transaction comes first.
    private static func refusal(of addition: PartitionAddition, _ known: Transaction?) -> ErrorCode {
        guard !addition.transactionalID.isEmpty else { return .invalidRequest }
        guard let known else { return .invalidProducerIDMapping }
        if known.isEnding { return .concurrentTransactions }
        if known.producerID != addition.producer.id { return .invalidProducerIDMapping }
        // No marker could fence a producer that begins a transaction with the highest epoch of all.
        if known.epoch > Transaction.epochMax, known.state != .ongoing { return .producerFenced }
        return known.epoch == addition.producer.epoch ? .noError : .producerFenced
    }

    private static func verification(_ addition: PartitionAddition, _ known: Transaction?) -> [ErrorCode] {
        var refusal = ErrorCode.noError
        if addition.transactionalID.isEmpty {
            refusal = .invalidRequest
        } else if known?.producerID != addition.producer.id {
            refusal = .invalidProducerIDMapping
        } else if known?.epoch != addition.producer.epoch {
            refusal = .producerFenced
        } else if known?.isEnding == true {
            refusal = .concurrentTransactions
        }
        return addition.partitions.map { partition in
            refusal != .noError ? refusal : known?.includes(partition) == true ? .noError : .transactionAbortable
        }
    }
}
