package import Coordination
package import Core
package import Log
package import Metadata
import Replication
import Wire

/// Transactions on the leader: admission of transactional batches, and the last stable offset.
extension Partition {
    /// Creates the guard for a producer's first batch of a transaction in this partition, which must be verified with
    /// the coordinator first. Returns nil if the transaction is already open, or if this replica is not leader and will
    /// reject the batch anyway.
    ///
    /// - Parameter isAddition: whether the coordinator adds the partition to the transaction, instead of only verifying
    ///   that it was added.
    package func transactionGuard(for producer: TransactionalProducer, isAddition: Bool) -> TransactionGuards.Token? {
        self.withState { state in
            guard state.replica.isLeader, isAddition || state.policy.verifiesTransactions,
                !state.log.producerStates.hasTransaction(of: producer.id, epoch: producer.epoch)
            else { return nil }
            return state.guards.hold(for: producer)
        }
    }

    /// Whether the log has a later epoch of the producer, so that it refuses its batches.
    package func hasFenced(_ producer: TransactionalProducer) -> Bool {
        self.withState { $0.log.producerStates[producer.id].map { $0.epoch > producer.epoch } ?? false }
    }

    package func release(_ token: TransactionGuards.Token) { self.withState { $0.guards.release(token) } }

    /// Whether no marker has ended the transaction since the verification started.
    package func isHeld(_ token: TransactionGuards.Token) -> Bool { self.withState { $0.guards.isHeld(token) } }

    /// The producers in the log's producer state, in ascending order of id.
    package var activeProducers: [(id: ProducerID, entry: ProducerEntry)] {
        // They are sorted without the lock.
        self.withState { $0.log.producerStates }.entries
    }

    /// The oldest open transaction of a leader partition, if it has exceeded the maximum timeout or was in the bin.
    package func lateTransaction(now: Timestamp, timeoutMax: Int64) -> LateTransaction? {
        self.oldestTransaction { producers, wasBinned in
            wasBinned || producers.hasLateTransaction(now: now, transactionTimeoutMaxMs: timeoutMax)
        }
    }

    /// The oldest open transaction of a leader, if it is one of another cluster: of the source of a promoted mirror, or of
    /// the cluster from which this one was restored.
    ///
    /// - Parameter first: the first producer id of this cluster.
    package func foreignTransaction(below first: ProducerID) -> LateTransaction? {
        self.oldestTransaction { producers, _ in
            producers.firstUndecidedProducer.map { $0 < first || $0 >= .firstMirrored } ?? false
        }
    }

    /// Whether a marker must commit the producer's open transaction.
    ///
    /// One from before an undelete or a restore takes no more records, and may get the marker of a later transaction. So
    /// the metadata decides, unless the marker is a commit whose epoch fits the records.
    package func commits(_ producer: TransactionalProducer, asAsked isCommit: Bool, _ image: MetadataImage) -> Bool {
        let isRestored = producer.id < image.firstRestoredProducerID ?? 0
        let entry = self.withState { state in
            isRestored || state.hasBinnedTransaction(of: producer.id) ? state.log.producerStates[producer.id] : nil
        }
        guard let entry, entry.transactionFirstOffset != nil else { return isCommit }
        if isCommit, Int(producer.epoch.rawValue) <= Int(entry.epoch.rawValue) + 1 { return true }
        return image.owesCommit(of: producer.id, epoch: entry.epoch, to: self.id.topicID)
    }

    /// The fingerprint of the records that a commit marker would commit, or 0 if there are none.
    ///
    /// - Returns: nil if this replica does not lead, or if a crash could change the result.
    package func fingerprint(of producer: TransactionalProducer, coordinatorEpoch: Int32) -> Int64? {
        self.withState { state -> Int64? in
            guard state.replica.isLeader else { return nil }
            let producers = state.log.producerStates
            guard let entry = producers[producer.id], let first = entry.transactionFirstOffset else {
                return producers.mayHaveUnreplicatedMarker(of: producer.id) ? nil : 0
            }
            // A deposed coordinator would find a later transaction.
            guard entry.epoch == producer.epoch, entry.coordinatorEpoch <= coordinatorEpoch else { return 0 }
            return first < state.replica.highWatermark ? CommitProof.fingerprint(of: self.id, firstOffset: first) : nil
        }
    }

    /// The transactions of a mirror are ended by its source.
    private func oldestTransaction(if isWanted: (ProducerStateTable, _ wasBinned: Bool) -> Bool) -> LateTransaction? {
        self.withState { state in
            let producers = state.log.producerStates
            guard state.replica.isLeader, state.policy.writers == .clients || state.policy.writers == .coordinators,
                let first = producers.firstUndecidedOffset, let id = producers.firstUndecidedProducer,
                let entry = producers[id]
            else { return nil }
            let wasBinned = state.hasBinnedTransaction(of: id)
            guard isWanted(producers, wasBinned) else { return nil }
            return LateTransaction(
                partition: self.topicPartition, producer: TransactionalProducer(id: id, epoch: entry.epoch),
                coordinatorEpoch: entry.coordinatorEpoch, firstOffset: first,
                lastWrittenAt: entry.lastTimestamp, wasBinned: wasBinned)
        }
    }
}

/// The result of the verification by the transaction coordinator.
package struct ConfirmedTransaction: Sendable {
    package var token: TransactionGuards.Token
    /// Whether the producer epoch increases with every transaction.
    var raisesEpoch: Bool

    package init(token: TransactionGuards.Token, raisesEpoch: Bool) {
        self.token = token
        self.raisesEpoch = raisesEpoch
    }
}

extension Partition.State {
    /// Whether the producer has an open transaction from before the topic was deleted. No marker reaches a topic in the
    /// bin, so its coordinator may have ended it.
    func hasBinnedTransaction(of producer: ProducerID) -> Bool {
        guard let undeleted = self.policy.undeletedEpoch,
            let first = self.log.producerStates[producer]?.transactionFirstOffset,
            let epoch = self.log.epochs.epoch(of: max(first, self.log.logStartOffset))
        else { return false }
        return epoch < undeleted
    }

    /// The transaction state that is relevant for a client's batch.
    func admission(of batch: LeaderBatch, _ confirmed: ConfirmedTransaction?) -> TransactionAdmission {
        guard batch.header.isTransactional else { return .notRequired }
        guard let confirmed else { return self.policy.verifiesTransactions ? .missing : .notRequired }
        return self.guards.isHeld(confirmed.token) ? .confirmed(raisesEpoch: confirmed.raisesEpoch) : .missing
    }

    /// The transaction state that is relevant for a transactional offset commit. The commit has a guard, unless the
    /// transaction was already open here; in that case it may have ended meanwhile.
    func admission(ofCoordinators batch: LeaderBatch) -> TransactionAdmission {
        guard batch.header.isTransactional, !batch.header.isControl, self.policy.verifiesTransactions else {
            return .notRequired
        }
        let producer = TransactionalProducer(id: batch.header.producerID, epoch: batch.header.producerEpoch)
        return self.guards.isHeld(for: producer) ? .confirmed(raisesEpoch: false) : .missing
    }
}
