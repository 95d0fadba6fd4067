package import Core
package import Metadata

/// An InitProducerId request of a transactional producer.
package struct ProducerInitialization: Hashable, Sendable {
    package var transactionalID: String
    package var timeoutMilliseconds: Int32
    /// The current producer id and epoch; both are `none` for a new producer.
    package var producer: TransactionalProducer
    /// An unused producer id. If it is nil, the response may be `needsProducerID`.
    package var newProducerID: ProducerID?

    package init(
        transactionalID: String, timeoutMilliseconds: Int32,
        producer: TransactionalProducer = TransactionalProducer(id: .none, epoch: .none),
        newProducerID: ProducerID? = nil
    ) {
        self.transactionalID = transactionalID
        self.timeoutMilliseconds = timeoutMilliseconds
        self.producer = producer
        self.newProducerID = newProducerID
    }
}

extension TransactionCoordinator {
    /// Returns a producer id and epoch, and fences all other producers with the same transactional id.
    ///
    /// If a transaction is open, it is aborted first. Until then the response is CONCURRENT_TRANSACTIONS.
    package mutating func initializeProducer(
        _ call: CallID, _ request: ProducerInitialization, _ context: MachineContext
    ) -> Decision {
        let (id, given) = (request.transactionalID, request.producer)
        guard !id.isEmpty, (given.id == .none) == (given.epoch == .none) else {
            return Self.answer(call, .refused(.invalidRequest))
        }
        guard 1...self.policy.timeoutMaxMilliseconds ~= request.timeoutMilliseconds else {
            return Self.answer(call, .refused(.invalidTransactionTimeout))
        }
        guard let known = self[id] else {
            guard let new = request.newProducerID else { return Self.answer(call, .needsProducerID) }
            return self.initialized(
                call, id,
                Transaction(producerID: new, timeoutMilliseconds: request.timeoutMilliseconds, at: context.time))
        }
        guard !known.isEnding else { return Self.answer(call, .refused(.concurrentTransactions)) }
        guard given.id == .none || known.isSuccessor(of: given) else {
            return Self.answer(call, .refused(.producerFenced))
        }
        guard known.state != .ongoing else {
            let fenced = known.fenced(
                version: self.policy.transactionVersion, newProducerID: request.newProducerID, at: context.time)
            guard let fenced else { return Self.answer(call, .needsProducerID) }
            var decision = Decision(records: [], response: [.answer(call, .refused(.concurrentTransactions))])
            self.decide(id, fenced, into: &decision, context)
            return decision
        }
        return self.continueProducer(call, request, known, context)
    }

    /// Returns the next epoch, or the current one if the client has missed the response that contained it.
    private func continueProducer(
        _ call: CallID, _ request: ProducerInitialization, _ known: Transaction, _ context: MachineContext
    ) -> Decision {
        let given = request.producer.epoch
        let isNew = given == .none
        guard isNew || given == known.epoch || given == known.lastEpoch else {
            return Self.answer(call, .refused(.producerFenced))
        }
        // The epoch above the highest one is only for markers.
        let isRetry = !isNew && given != known.epoch && known.epoch <= Transaction.epochMax
        var next: Transaction
        if isRetry {
            next = known.initialized(
                epoch: known.epoch, lastEpoch: known.lastEpoch, timeoutMilliseconds: request.timeoutMilliseconds,
                at: context.time)
        } else if known.isEpochExhausted {
            guard let new = request.newProducerID else { return Self.answer(call, .needsProducerID) }
            next = known.initialized(
                epoch: 0, lastEpoch: given, timeoutMilliseconds: request.timeoutMilliseconds,
                at: context.time)
            next.producerID = new
        } else {
            next = known.initialized(
                epoch: known.epoch + 1, lastEpoch: given,
                timeoutMilliseconds: request.timeoutMilliseconds, at: context.time)
        }
        return self.initialized(call, request.transactionalID, next)
    }

    private func initialized(_ call: CallID, _ id: String, _ transaction: Transaction) -> Decision {
        Decision(
            records: [self.record(id, transaction)], response: [.answer(call, .producer(transaction.producer))])
    }
}

extension Transaction {
    /// Whether the current producer is the given one, possibly with a new producer id because its epochs were
    /// exhausted.
    fileprivate func isSuccessor(of given: TransactionalProducer) -> Bool {
        given.id == self.producerID || given.id == self.previousProducerID && given.epoch >= Self.epochMax
    }
}
