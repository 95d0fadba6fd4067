import Core
import System
import Wire

/// The end of a segment in memory: the batches that are not written yet, and the latest small batches before them.
struct HeldBatches: Sendable {
    private struct Piece {
        let position: Int
        let bytes: ByteSlice
        /// Whether it may stay after it is written.
        let isKept: Bool

        var end: Int { self.position + self.bytes.count }
    }

    /// Appends up to this size are copied, or they would keep a much larger receive buffer in use.
    static let copiedBytesMax = 32 << 10
    private static let keptBytesMax = 64 << 10
    private static let keptCountMax = 32

    private var pieces: [Piece] = []

    var isEmpty: Bool { self.pieces.isEmpty }

    mutating func append(_ bytes: ByteSlice, at position: Int, isKept: Bool) {
        precondition(self.pieces.last?.end ?? position == position, "the held batches have no gap")
        self.pieces.append(Piece(position: position, bytes: bytes, isKept: isKept))
    }

    /// Releases the bytes below `writtenSize`, except for the latest small batches if `keepsLatest`.
    mutating func release(below writtenSize: Int, keepsLatest: Bool) {
        var count = self.pieces.partitioningIndex { $0.end > writtenSize }
        let countMin = keepsLatest ? max(0, count - Self.keptCountMax) : count
        while count > countMin, self.pieces[count - 1].isKept,
            writtenSize - self.pieces[count - 1].position <= Self.keptBytesMax
        {
            count -= 1
        }
        if count == self.pieces.count { self.pieces = [] } else { self.pieces.removeFirst(count) }
    }

    /// The `count` bytes at `position`; nil if that position is not held.
    func region(at position: Int, count: Int) -> FileRegion? {
        let first = self.pieces.partitioningIndex { $0.end > position }
        guard first < self.pieces.count, self.pieces[first].position <= position else { return nil }
        let slices = self.pieces[first...].prefix { $0.position < position + count }.map(\.bytes)
        let file = HeldFile(slices, at: self.pieces[first].position)
        return FileRegion(owner: file, descriptor: file.descriptor, offset: Int64(position), count: count)
    }
}
