package import Core
package import Metadata

/// The filters of ListTransactions.
package struct TransactionFilter: Hashable, Sendable {
    /// Nil matches all states.
    package var states: Set<Transaction.State>?
    /// Nil matches all producer ids.
    package var producerIDs: Set<ProducerID>?
    /// The minimum duration of a transaction. Ids without a transaction match, too. A negative value matches all.
    package var durationMilliseconds: Int64

    package init(
        states: Set<Transaction.State>? = nil, producerIDs: Set<ProducerID>? = nil, durationMilliseconds: Int64 = -1
    ) {
        self.states = states
        self.producerIDs = producerIDs
        self.durationMilliseconds = durationMilliseconds
    }

    func passes(_ transaction: Transaction, at time: Timestamp) -> Bool {
        if let states = self.states, !states.contains(transaction.state) { return false }
        if let producerIDs = self.producerIDs, !producerIDs.contains(transaction.producerID) { return false }
        guard self.durationMilliseconds >= 0 else { return true }
        let (duration, overflow) = time.rawValue.subtractingReportingOverflow(transaction.startedAt.rawValue)
        return overflow || duration > self.durationMilliseconds
    }
}

extension TransactionCoordinator {
    package func describe(_ call: CallID, _ transactionalID: String) -> Decision {
        guard !transactionalID.isEmpty else { return Self.answer(call, .refused(.invalidRequest)) }
        guard let transaction = self[transactionalID] else {
            return Self.answer(call, .refused(.transactionalIDNotFound))
        }
        return Self.answer(call, .transaction(transaction))
    }

    package func list(_ call: CallID, _ filter: TransactionFilter, _ context: MachineContext) -> Decision {
        let found = self.entries.filter { filter.passes($0.value.transaction, at: context.time) }
        let listing = found.sorted { $0.key.text < $1.key.text }.map { id, entry in
            TransactionListing(
                transactionalID: id.text, producerID: entry.transaction.producerID, state: entry.transaction.state)
        }
        return Self.answer(call, .listing(listing))
    }
}
