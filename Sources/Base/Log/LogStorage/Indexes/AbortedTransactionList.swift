/// Aborted transactions in order.
///
/// They are stored in blocks, so that an append copies little while a read still uses the list. A segment may have a
/// million of them.
struct AbortedTransactionList: RandomAccessCollection, Sendable {
    private static let blockSize = 1024

    /// All blocks but the last one have `blockSize` transactions. No block is empty.
    private var blocks: [[AbortedTransaction]] = []

    var startIndex: Int { 0 }

    var endIndex: Int {
        guard let last = self.blocks.last else { return 0 }
        return (self.blocks.count - 1) * Self.blockSize + last.count
    }

    subscript(position: Int) -> AbortedTransaction {
        self.blocks[position / Self.blockSize][position % Self.blockSize]
    }

    mutating func append(_ transaction: AbortedTransaction) {
        if self.endIndex % Self.blockSize == 0 { self.blocks.append([]) }
        self.blocks[self.blocks.count - 1].append(transaction)
    }

    /// Removes the transactions from `index` on.
    mutating func removeAll(from index: Int) {
        let (blockCount, rest) = index.quotientAndRemainder(dividingBy: Self.blockSize)
        if rest > 0 { self.blocks[blockCount].removeSubrange(rest...) }
        self.blocks.removeSubrange((rest > 0 ? blockCount + 1 : blockCount)...)
    }
}
