package import Core
import Glibc
import System
import Wire

/// An aborted transaction, for `read_committed` consumers.
///
/// Layout in the file: version 2 (0), producer id 8, first offset 8, last offset 8, last stable offset 8: 34 bytes.
package struct AbortedTransaction: Hashable, Sendable {
    package var producerID: ProducerID
    package var firstOffset: Offset
    /// The offset of the abort marker, inclusive.
    package var lastOffset: Offset
    /// The last stable offset after the abort. Transactions that end later begin at or after it.
    package var lastStableOffset: Offset

    package static let size = 34
    static let version: Int16 = 0

    package init(producerID: ProducerID, firstOffset: Offset, lastOffset: Offset, lastStableOffset: Offset) {
        self.producerID = producerID
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.lastStableOffset = lastStableOffset
    }

    init?(reading reader: inout ByteReader) throws(DecodeError) {
        guard try reader.readInt16() == Self.version else { return nil }
        self.producerID = ProducerID(try reader.readInt64())
        self.firstOffset = Offset(try reader.readInt64())
        self.lastOffset = Offset(try reader.readInt64())
        self.lastStableOffset = Offset(try reader.readInt64())
    }

    func write(to writer: inout ByteWriter) {
        writer.writeInt16(Self.version)
        writer.writeInt64(self.producerID.rawValue)
        writer.writeInt64(self.firstOffset.rawValue)
        writer.writeInt64(self.lastOffset.rawValue)
        writer.writeInt64(self.lastStableOffset.rawValue)
    }
}

/// The aborted transactions that end in a segment, in order. The file exists only if there are any. Entries are written
/// immediately, because aborts are rare.
struct TransactionIndex: Sendable {
    let slot: FileSlot
    private(set) var entries = AbortedTransactionList()

    init(empty slot: FileSlot) {
        self.slot = slot
    }

    /// An empty index. Truncates the file, which may have damaged entries.
    init(emptying slot: FileSlot) throws(FileSystemError) {
        self.slot = slot
        do {
            try slot.file().truncate(to: 0)
        } catch {
            guard error.errno == ENOENT else { throw error }
        }
    }

    /// Reads the index in a file of `size` bytes. Throws `corruptFile` if it is invalid.
    init(in slot: FileSlot, size: Int64) throws(LogError) {
        self.slot = slot
        guard let size = Int(exactly: size), size % AbortedTransaction.size == 0 else {
            throw LogError(.corruptFile, "\(slot.path) has \(size) bytes, not a multiple of \(AbortedTransaction.size)")
        }
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try slot.file().readSlice(at: 0, count: size)
        }
        var reader = ByteReader(bytes)
        while reader.remaining > 0 {
            guard let entry = try Self.entry(&reader), entry.lastOffset > self.entries.last?.lastOffset ?? .unknown
            else { throw LogError(.corruptFile, "\(slot.path) has an entry of another version or out of order") }
            self.entries.append(entry)
        }
    }

    private static func entry(_ reader: inout ByteReader) throws(LogError) -> AbortedTransaction? {
        do {
            return try AbortedTransaction(reading: &reader)
        } catch {
            throw LogError(.corruptFile, "an entry is incomplete")
        }
    }

    /// Adds a transaction. Its entry is in the page cache once `changes` are settled.
    mutating func append(_ transaction: AbortedTransaction, through changes: FileChanges = .immediate)
        throws(FileSystemError)
    {
        precondition(
            transaction.lastOffset > self.entries.last?.lastOffset ?? .unknown,
            "aborted transactions must be in ascending order")
        var writer = ByteWriter(capacity: AbortedTransaction.size)
        transaction.write(to: &writer)
        try changes.create(self.slot)
        try changes.write([writer.finish()], to: self.slot, at: self.entries.count * AbortedTransaction.size)
        self.entries.append(transaction)
    }

    /// Removes the transactions that end at or after `offset`. The file in the page cache is updated when this returns.
    mutating func truncate(to offset: Offset) throws(FileSystemError) {
        guard let first = self.entries.firstIndex(where: { $0.lastOffset >= offset }) else { return }
        self.entries.removeAll(from: first)
        try self.slot.create().truncate(to: Int64(first * AbortedTransaction.size))
    }

    /// Adds the transactions with records from `offset` to `endOffset` to `found`. Returns whether later segments may
    /// have more.
    func collect(from offset: Offset, to endOffset: Offset, into found: inout [AbortedTransaction]) -> Bool {
        for entry in self.entries[self.firstIndex(endingFrom: offset)...] {
            if entry.firstOffset < endOffset { found.append(entry) }
            if entry.lastStableOffset >= endOffset { return false }
        }
        return true
    }

    /// The index of the first transaction that ends at or after `offset`, or the end index.
    private func firstIndex(endingFrom offset: Offset) -> Int {
        self.entries.partitioningIndex { $0.lastOffset >= offset }
    }
}
