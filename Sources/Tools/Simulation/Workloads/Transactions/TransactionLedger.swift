package import Chaos
package import Core

/// The operations of transactional producers, and what `read_committed` consumers must see: all records of committed
/// transactions and no others.
package struct TransactionLedger {
    package typealias Number = Int

    private struct Entry {
        let owner: String
        var values: Set<WrittenValue> = []
        /// The group and the offset that are committed with the transaction.
        var offset: (group: String, offset: Offset)?
        var outcome = Outcome.open
        var seen: Set<WrittenValue> = []
    }

    private enum Outcome {
        /// The producer has not requested the commit, so the transaction cannot be committed.
        case open
        /// The producer has requested the commit, but the result is unknown.
        case undecided
        case committed
        case aborted
    }

    private var entries: [Entry] = []
    private var transactions: [WrittenValue: Number] = [:]
    private var places: [WrittenValue: String] = [:]

    package init() {}

    /// - Parameter owner: the transactional id.
    package mutating func begin(as owner: String = "") -> Number {
        self.entries.append(Entry(owner: owner))
        return self.entries.count - 1
    }

    /// The transactional id that has written a value.
    func owner(of value: WrittenValue) -> String? { self.transactions[value].map { self.entries[$0].owner } }

    /// Called before the transaction writes a value.
    package mutating func write(_ value: WrittenValue, in transaction: Number) {
        self.entries[transaction].values.insert(value)
        self.transactions[value] = transaction
    }

    /// Called before the transaction commits an offset of a group.
    package mutating func commit(_ offset: Offset, of group: String, in transaction: Number) {
        self.entries[transaction].offset = (group, offset)
    }

    /// Called before the producer requests the commit.
    package mutating func askForCommit(of transaction: Number) { self.entries[transaction].outcome = .undecided }

    /// The result of the commit is known.
    package mutating func decided(_ transaction: Number, isCommitted: Bool) {
        self.entries[transaction].outcome = isCommitted ? .committed : .aborted
    }

    /// A `read_committed` consumer has read a value.
    package mutating func saw(_ value: WrittenValue, at place: String) throws(Violation) {
        if let before = self.places[value], before != place {
            throw Violation(.atomicTransactions, "\(value) was read at \(before) and at \(place)")
        }
        self.places[value] = place
        guard let transaction = self.transactions[value] else {
            throw Violation(.atomicTransactions, "\(value) at \(place) was not written in a transaction")
        }
        self.entries[transaction].seen.insert(value)
        switch self.entries[transaction].outcome {
        case .undecided, .committed: break
        case .open, .aborted:
            throw Violation(
                .atomicTransactions,
                "\(value) at \(place) was read as committed, but transaction \(transaction) is not")
        }
    }

    /// Checks that all records and offsets of committed transactions were found. Must be called after everything was
    /// read.
    ///
    /// - Parameter offsets: the committed offset of each group; -1 if there is none.
    /// - Parameter excused: the transactional ids whose transactions are not checked.
    package func check(offsets: [String: Offset], except excused: Set<String> = []) throws(Violation) {
        var expected: [String: Offset] = [:]
        for (number, entry) in self.entries.enumerated() where !excused.contains(entry.owner) {
            let isCommitted = entry.outcome == .committed || !entry.seen.isEmpty
            guard isCommitted else { continue }
            guard entry.seen == entry.values else {
                throw Violation(
                    .atomicTransactions,
                    "transaction \(number) is committed, but \(entry.values.subtracting(entry.seen).sorted()) of "
                        + "\(entry.values.sorted()) cannot be read")
            }
            if let commit = entry.offset { expected[commit.group] = commit.offset }
        }
        for group in offsets.keys.sorted() where offsets[group] != expected[group, default: .unknown] {
            throw Violation(
                .atomicTransactions,
                "\(group) has offset \(offsets[group, default: .unknown]), its last committed transaction has "
                    + "\(expected[group, default: .unknown])")
        }
    }
}
