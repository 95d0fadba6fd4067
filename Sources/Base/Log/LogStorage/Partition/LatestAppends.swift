import Core
import Wire

/// The latest appends of a log, in memory. A `LogCopy` gets its last batches from here, so that appends need not pause for it.
struct LatestAppends {
    /// Limits how long `PartitionLog.replaceFiles` copies and checks batches with the log's lock.
    private static let bytesMax = 4 << 20

    /// The log's number of truncations. A later truncation makes the batches invalid.
    let truncations: Int
    /// All pieces of one append have the same offset.
    private var pieces: ArraySlice<(startOffset: Offset, bytes: ByteSlice)> = []
    private var byteCount = 0
    /// The offset of the last append that has lost a piece.
    private var droppedOffset = Offset.unknown

    init(truncations: Int) {
        self.truncations = truncations
    }

    /// - Parameter startOffset: the log end offset before the append.
    mutating func add(_ pieces: SmallArray<ByteSlice>, at startOffset: Offset) {
        for piece in pieces {
            self.pieces.append((startOffset, piece))
            self.byteCount += piece.count
        }
        while self.byteCount > Self.bytesMax, let oldest = self.pieces.first {
            // A slice keeps its removed elements alive.
            self.pieces[self.pieces.startIndex].bytes = .empty
            self.pieces.removeFirst()
            self.byteCount -= oldest.bytes.count
            self.droppedOffset = oldest.startOffset
        }
    }

    /// The batches from `offset` to the end of the log; nil unless a complete append begins at `offset`.
    func batches(from offset: Offset) -> ByteSlice? {
        let rest = self.pieces.drop { $0.startOffset < offset }
        guard offset > self.droppedOffset, rest.first?.startOffset == offset else { return nil }
        var writer = ByteWriter(capacity: rest.reduce(0) { $0 + $1.bytes.count })
        for piece in rest { piece.bytes.withUnsafeBytes { writer.writeBytes($0) } }
        return writer.finish()
    }
}
