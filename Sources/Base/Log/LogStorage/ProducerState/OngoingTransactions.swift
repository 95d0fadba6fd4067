import Core

/// The transactions of a log that have no marker. On average, a change takes constant time.
struct OngoingTransactions: Hashable, Sendable {
    struct Transaction: Hashable, Sendable {
        var producerID: ProducerID
        var firstOffset: Offset
    }

    private var open: Set<Transaction> = []
    /// Ordered by first offset. The first element is open. Others may have ended, but not more than half of all.
    private var queue: ArraySlice<Transaction> = []

    /// The transaction with the lowest first offset.
    var first: Transaction? { self.queue.first }

    /// The producers of all transactions, by first offset.
    var producerIDs: [ProducerID] { self.queue.compactMap { self.open.contains($0) ? $0.producerID : nil } }

    init() {}

    init(of producers: [ProducerID: ProducerEntry]) {
        self.open = Set(
            producers.compactMap { id, entry in
                entry.transactionFirstOffset.map { Transaction(producerID: id, firstOffset: $0) }
            })
        self.queue = self.open.sorted { ($0.firstOffset, $0.producerID) < ($1.firstOffset, $1.producerID) }[...]
    }

    mutating func insert(_ transaction: Transaction) {
        self.open.insert(transaction)
        // A new transaction is the last one, unless a damaged snapshot has offsets beyond the log.
        let previous = self.queue.lastIndex { $0.firstOffset < transaction.firstOffset }
        self.queue.insert(transaction, at: previous.map { $0 + 1 } ?? self.queue.startIndex)
    }

    /// Returns whether the transaction was open.
    mutating func remove(_ transaction: Transaction) -> Bool {
        guard self.open.remove(transaction) != nil else { return false }
        while let first = self.queue.first, !self.open.contains(first) { self.queue.removeFirst() }
        if self.queue.count > 2 * self.open.count {
            let open = self.open
            self.queue.removeAll { !open.contains($0) }
        }
        return true
    }

    static func == (left: Self, right: Self) -> Bool { left.open == right.open }

    func hash(into hasher: inout Hasher) { hasher.combine(self.open) }
}
