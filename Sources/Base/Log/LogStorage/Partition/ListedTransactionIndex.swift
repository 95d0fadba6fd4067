import Core
import System
import Wire

/// Records that a segment has a transaction index.
///
/// Most segments have none, so a missing file proves nothing, and only reading the whole segment would show that aborted
/// records have become visible. The file `transaction-indexes` in the partition directory, which Kafka ignores, lists the
/// segments that have one. A line applies only while its segment has the same size, and a wrong line only causes the
/// indexes to be rebuilt, so the file may be outdated. Once it exists, the file `CompactionGaps.markName` is no longer
/// empty, so that a lost list differs from that of a log without aborts.
///
/// Format: like the checkpoints, with a line `baseOffset segmentSize entryCount` for each of these segments.
struct ListedTransactionIndex: Hashable, Sendable {
    let baseOffset: Offset
    let segmentSize: Int
    let entryCount: Int

    static let fileName = "transaction-indexes"
    /// Enough for a million segments.
    private static let bytesMax: Int64 = 64 << 20

    /// Reads the file, which has `size` bytes. Nil if it is damaged.
    static func read(
        folder: String, size: Int64, _ fileSystem: FileSystemPort
    ) throws(FileSystemError) -> [ListedTransactionIndex]? {
        guard size > 0, size <= Self.bytesMax,
            let bytes = try fileSystem.contents(of: "\(folder)/\(Self.fileName)", maxBytes: Int(Self.bytesMax))
        else { return nil }
        return CheckpointText.decode(bytes)?.compactMap { line in
            guard line.count == 3, let base = Int64(line[0]), let size = Int(line[1]), let count = Int(line[2]) else {
                return nil
            }
            return ListedTransactionIndex(baseOffset: Offset(base), segmentSize: size, entryCount: count)
        }
    }

    /// Replaces the file. It survives a power loss when this returns. If a power loss empties the mark, the first flush
    /// of the next process fills it again.
    static func write(
        _ list: [ListedTransactionIndex], to path: String, _ fileSystem: FileSystemPort
    ) throws(FileSystemError) {
        let lines = list.map { "\($0.baseOffset) \($0.segmentSize) \($0.entryCount)" }
        try fileSystem.replaceContents(of: path, with: CheckpointText.encode(lines))
        let mark = "\(FileSystemPort.parent(of: path))/\(CompactionGaps.markName)"
        guard try fileSystem.attributes(mark)?.size == 0 else { return }
        try fileSystem.replaceContents(of: mark, with: Array("\(Self.fileName)\n".utf8), durable: false)
    }
}

extension PartitionLog {
    /// Whether the next flush must rewrite the list of transaction indexes.
    package var hasUnlistedTransactionIndexes: Bool { self.transactionIndexes != self.listedTransactionIndexes }

    var transactionIndexes: [ListedTransactionIndex] {
        self.segments.filter { !$0.abortedTransactions.entries.isEmpty }.map {
            ListedTransactionIndex(
                baseOffset: $0.baseOffset, segmentSize: $0.size, entryCount: $0.abortedTransactions.entries.count)
        }
    }
}
