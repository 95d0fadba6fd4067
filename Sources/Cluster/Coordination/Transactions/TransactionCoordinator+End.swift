package import Core
package import Metadata

/// An EndTxn request, which commits or aborts a transaction.
package struct TransactionDecision: Hashable, Sendable {
    package var transactionalID: String
    package var producer: TransactionalProducer
    package var isCommit: Bool
    /// With version 2 and later (EndTxn 5), the producer gets a new epoch at the end of each transaction.
    package var clientVersion: Int16
    /// An unused producer id. If it is nil, the response may be `needsProducerID`.
    package var newProducerID: ProducerID?
    /// Whether a topic of the open transaction is in the bin. An undelete aborts its records, so a commit is refused.
    package var hasBinnedTopic = false
    /// Whether a partition of the open transaction is a cloud partition. A restore has only the store, and aborts a
    /// transaction without a marker there, so the response to the commit waits for the markers.
    package var hasCloudPartition = false

    package init(
        transactionalID: String, producer: TransactionalProducer, isCommit: Bool, clientVersion: Int16,
        newProducerID: ProducerID? = nil
    ) {
        self.transactionalID = transactionalID
        self.producer = producer
        self.isCommit = isCommit
        self.clientVersion = clientVersion
        self.newProducerID = newProducerID
    }
}

/// An EndTxn request whose response waits until its commit is complete.
struct WaitingCommit: Sendable {
    var call: CallID
    var deadline: Instant
}

extension TransactionCoordinator {
    /// How long the response to a commit waits for the markers. A waiting request delays its connection, and clients give
    /// up on a request after 30 s by default.
    private static let commitWaitMax = Interval.seconds(5)

    /// Commits or aborts a transaction. The response is sent when the decision is committed in the log, before the
    /// markers are written.
    ///
    /// A commit with a cloud partition is acknowledged only when it is complete. After `commitWaitMax` the response is
    /// CONCURRENT_TRANSACTIONS, as it is for every retry until then.
    package mutating func endTransaction(
        _ call: CallID, _ request: TransactionDecision, _ context: MachineContext
    ) -> Decision {
        guard !request.transactionalID.isEmpty else { return Self.answer(call, .refused(.invalidRequest)) }
        guard let known = self[request.transactionalID] else {
            return Self.answer(call, .refused(.invalidProducerIDMapping))
        }
        return request.clientVersion >= 2
            ? self.endRaisingEpoch(call, request, known, context) : self.endKeepingEpoch(call, request, known, context)
    }

    /// EndTxn 0-4.
    private mutating func endKeepingEpoch(
        _ call: CallID, _ request: TransactionDecision, _ known: Transaction, _ context: MachineContext
    ) -> Decision {
        if known.producerID != request.producer.id { return Self.answer(call, .refused(.invalidProducerIDMapping)) }
        if known.epoch != request.producer.epoch { return Self.answer(call, .refused(.producerFenced)) }
        switch known.state {
        case .prepareCommit, .prepareAbort:
            return Self.answer(call, .refused(.concurrentTransactions))
        case .ongoing:
            if request.isCommit, request.hasBinnedTopic { return Self.answer(call, .refused(.transactionAbortable)) }
            let ended = known.ending(request.isCommit ? .prepareCommit : .prepareAbort, version: 0, at: context.time)
            return self.decided(call, request, ended, context)
        case .completeCommit where request.isCommit, .completeAbort where !request.isCommit:
            return Self.answer(call, .producer(known.producer))
        case .empty, .completeCommit, .completeAbort:
            // Clients also abort a transaction whose first addition was refused. Any other abort after a commit fails,
            // because it may mean the committed transaction.
            let isNext = known.state == .empty || self.entries[request.transactionalID]?.hasBegunNext == true
            return Self.answer(
                call, isNext && !request.isCommit ? .producer(known.producer) : .refused(.invalidTxnState))
        }
    }

    /// EndTxn 5 (KIP-890). A retry is recognized by its epoch, because the epoch increases with each transaction.
    private mutating func endRaisingEpoch(
        _ call: CallID, _ request: TransactionDecision, _ known: Transaction, _ context: MachineContext
    ) -> Decision {
        if known.isEnding { return Self.answer(call, .refused(.concurrentTransactions)) }
        let given = request.producer
        let isRetry = known.isEnded(after: given)
        if known.producerID != given.id, !isRetry { return Self.answer(call, .refused(.invalidProducerIDMapping)) }
        if known.epoch != given.epoch, !isRetry { return Self.answer(call, .refused(.producerFenced)) }
        switch known.state {
        case .ongoing:
            if request.isCommit, request.hasBinnedTopic { return Self.answer(call, .refused(.transactionAbortable)) }
        case .completeCommit where isRetry && request.isCommit, .completeAbort where isRetry && !request.isCommit:
            return self.repeatEnd(call, request, known)
        case .completeAbort where isRetry:
            // The coordinator has aborted the transaction, for example after its timeout.
            return Self.answer(call, .refused(.producerFenced))
        case .empty, .completeCommit, .completeAbort, .prepareCommit, .prepareAbort:
            // The end of a transaction without partitions only increases the epoch.
            if isRetry { return Self.answer(call, .refused(.invalidTxnState)) }
        }
        var next = ProducerID.none
        if known.isEpochExhausted {
            guard let new = request.newProducerID else { return Self.answer(call, .needsProducerID) }
            next = new
        }
        let ended = known.ending(
            request.isCommit ? .prepareCommit : .prepareAbort, version: 2, nextProducerID: next, at: context.time)
        return self.decided(call, request, ended, context)
    }

    /// Returns the producer after a transaction that has already ended. An abort by an earlier release may have left the
    /// epoch that is reserved for markers. A producer with that epoch could not be fenced, so it gets a new id.
    private func repeatEnd(_ call: CallID, _ request: TransactionDecision, _ known: Transaction) -> Decision {
        guard known.epoch > Transaction.epochMax else { return Self.answer(call, .producer(known.producer)) }
        guard let new = request.newProducerID else { return Self.answer(call, .needsProducerID) }
        var next = known
        next.previousProducerID = known.producerID
        next.producerID = new
        next.epoch = 0
        return Decision(
            records: [self.record(request.transactionalID, next)], response: [.answer(call, .producer(next.producer))])
    }

    /// Aborts a transaction for `TransactionEffect.abortWithNewProducerID`, unless it has ended meanwhile. The response is
    /// `done`.
    package mutating func abortTimedOut(
        _ call: CallID, transactionalID id: String, newProducerID: ProducerID, _ context: MachineContext
    ) -> Decision {
        var decision = Decision(records: [], response: [.answer(call, .done)])
        guard let entry = self.entries[id], entry.isTimedOut,
            let fenced = entry.transaction.fenced(
                version: self.policy.transactionVersion, newProducerID: newProducerID, at: context.time)
        else { return decision }
        self.decide(id, fenced, into: &decision, context)
        return decision
    }

    private mutating func decided(
        _ call: CallID, _ request: TransactionDecision, _ ended: Transaction, _ context: MachineContext
    ) -> Decision {
        let id = request.transactionalID
        var decision = Decision(records: [], response: [])
        if request.isCommit, request.hasCloudPartition, !ended.partitions.isEmpty {
            let deadline = context.now + Self.commitWaitMax
            self.waitingCommits[id] = WaitingCommit(call: call, deadline: deadline)
            self.commitDeadlines.insert(id, at: deadline)
        } else {
            decision.response.append(.answer(call, .producer(ended.completed(at: context.time).producer)))
        }
        self.decide(id, ended, into: &decision, context)
        return decision
    }

    /// Tells the producers whose commits have waited too long to ask again. The commits continue.
    mutating func answerOverdueCommits(_ context: MachineContext) -> Decision {
        var effects: [TransactionEffect] = []
        for _ in 0..<Self.tickMax {
            guard let due = self.commitDeadlines.popDue(context.now) else { break }
            guard let waiting = self.waitingCommits[due.id], waiting.deadline == due.deadline else { continue }
            self.waitingCommits[due.id] = nil
            effects.append(.answer(waiting.call, .refused(.concurrentTransactions)))
        }
        return .immediate(effects)
    }
}

extension Transaction {
    /// Whether a version 2 request of this producer already ended the transaction. Its response may have been lost.
    fileprivate func isEnded(after given: TransactionalProducer) -> Bool {
        guard self.clientVersion >= 2, self.state == .completeCommit || self.state == .completeAbort else {
            return false
        }
        if given.id == self.producerID { return self.epoch > 0 && self.epoch - 1 == given.epoch }
        return given.id == self.previousProducerID && given.epoch >= Self.epochMax && self.epoch == 0
    }
}
