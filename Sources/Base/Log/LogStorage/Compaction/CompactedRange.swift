import Core
import System
import Wire

/// Records that compaction has written a segment for a range of offsets, and has left no batch at the end of that range.
///
/// A copy of the directory over an older copy brings back the segments that were merged. Those in the gap overlap nothing, but
/// their records would undo tombstones and aborts that compaction has removed since. The file `compacted-ranges` in the
/// partition directory, which Kafka ignores, identifies them. A line applies only while its segment is unchanged, so the file
/// may be outdated.
///
/// Format: like the checkpoints, with a line `baseOffset segmentSize batchesEnd endOffset checksum` for each of these segments.
struct CompactedRange: Hashable, Sendable {
    let baseOffset: Offset
    let segmentSize: Int
    /// The offset after the last batch.
    let batchesEnd: Offset
    /// The base offset of the next segment.
    let endOffset: Offset

    static let fileName = "compacted-ranges"
    /// Enough for a million segments.
    private static let bytesMax = 64 << 20

    private var text: String { "\(self.baseOffset) \(self.segmentSize) \(self.batchesEnd) \(self.endOffset)" }

    /// The CRC-32C of the text. A damaged end offset would take segments out of the log that belong to it.
    private var checksum: Int64 { Array(self.text.utf8).withUnsafeBytes { Int64(CRC32C.checksum(of: $0)) } }

    /// Reads the file. A missing or damaged one lists nothing.
    static func read(folder: String, _ fileSystem: FileSystemPort) throws(LogError) -> [CompactedRange] {
        let path = "\(folder)/\(Self.fileName)"
        let lines = try LogError.storage { () throws(FileSystemError) -> [[Substring]]? in
            guard let file = try fileSystem.attributes(path), file.isRegularFile, file.size <= Self.bytesMax else {
                return nil
            }
            return try fileSystem.contents(of: path, maxBytes: Self.bytesMax).flatMap(CheckpointText.decode)
        }
        return (lines ?? []).compactMap { line in
            let numbers = line.compactMap { Int64($0) }
            guard numbers.count == 5 else { return nil }
            let range = CompactedRange(
                baseOffset: Offset(numbers[0]), segmentSize: Int(numbers[1]), batchesEnd: Offset(numbers[2]),
                endOffset: Offset(numbers[3]))
            return range.checksum == numbers[4] ? range : nil
        }
    }

    /// Replaces the file. It survives `kill -9` when this returns, and a power loss with `durable`.
    static func write(
        _ ranges: [CompactedRange], folder: String, _ fileSystem: FileSystemPort, durable: Bool
    ) throws(LogError) {
        let lines = ranges.map { "\($0.text) \($0.checksum)" }
        try LogError.storage { () throws(FileSystemError) in
            try fileSystem.replaceContents(
                of: "\(folder)/\(Self.fileName)", with: CheckpointText.encode(lines), durable: durable)
        }
    }
}
