import Core
import System
import Wire

/// The end of a segment in memory: the batches that are not written yet, and written ones that readers are about to fetch.
///
/// An append is copied once, and the write, the journal and the readers share the copy. Small appends fill a small buffer.
/// Large ones fill `RecycledBlocks`, in which they are aligned as in the file, so that they can be written directly.
struct HeldBatches: Sendable {
    /// The filled part of a buffer. It may begin and end within a batch.
    private struct Piece {
        let position: Int
        var bytes: ByteSlice
        /// The log end offset before the latest append to it.
        var appendOffset: Offset

        var end: Int { self.position + self.bytes.count }
        var room: Int { self.bytes.storage.capacity - self.bytes.start - self.bytes.count }
        var isBlock: Bool { self.bytes.storage.capacity == RecycledBlocks.blockBytes }
    }

    /// A small buffer has room for so many appends like its first one, up to `smallBytesMax`.
    private static let appendsPerBuffer = 8
    private static let smallBytesMax = 16 << 10
    /// At most so many of the latest written bytes and pieces stay for readers.
    private static let latestBytesMax = 64 << 10
    private static let latestCountMax = 4

    private var pieces: [Piece] = []

    /// The memory of the pieces that end at or below a position.
    func capacity(below size: Int) -> Int {
        self.pieces.reduce(0) { $0 + ($1.end <= size ? $1.bytes.storage.capacity : 0) }
    }

    /// Copies an append, which may be in two parts: a header and its records.
    ///
    /// - Parameter offset: the log end offset before the append.
    mutating func append(_ front: UnsafeRawBufferPointer, _ back: ByteSlice, at position: Int, offset: Offset) {
        precondition(self.pieces.last?.end ?? position == position, "the held batches have no gap")
        let count = front.count + back.count
        if self.pieces.last.map({ $0.isBlock || $0.room >= count }) != true {
            if count <= 2 * Self.smallBytesMax {
                let capacity = max(count, min(count * Self.appendsPerBuffer, Self.smallBytesMax))
                let bytes = ByteSlice(storage: ByteStorage(capacity: capacity), start: 0, count: 0)
                self.pieces.append(Piece(position: position, bytes: bytes, appendOffset: offset))
            } else {
                self.beginBlock(at: position, offset: offset)
            }
        }
        self.copy(front, offset: offset)
        back.withUnsafeBytes { self.copy($0, offset: offset) }
    }

    private mutating func beginBlock(at position: Int, offset: Offset) {
        let bytes = ByteSlice(storage: .block(), start: position % OpenFile.blockBytes, count: 0)
        self.pieces.append(Piece(position: position, bytes: bytes, appendOffset: offset))
    }

    private mutating func copy(_ bytes: UnsafeRawBufferPointer, offset: Offset) {
        var done = 0
        while let source = bytes.baseAddress, done < bytes.count {
            let last = self.pieces.count - 1
            let count = min(self.pieces[last].room, bytes.count - done)
            guard count > 0 else {
                self.beginBlock(at: self.pieces[last].end, offset: offset)
                continue
            }
            let filled = self.pieces[last].bytes
            (filled.storage.base + filled.start + filled.count).copyMemory(from: source + done, byteCount: count)
            self.pieces[last].bytes = ByteSlice(
                storage: filled.storage, start: filled.start, count: filled.count + count)
            self.pieces[last].appendOffset = offset
            done += count
        }
    }

    /// Releases the pieces that end at or below `size`.
    ///
    /// - Parameter readFrom: keeps the pieces with appends from this offset on, and the latest ones if `keepsLatest`; nil keeps none.
    mutating func release(below size: Int, readFrom: Offset? = nil, keepsLatest: Bool = true) {
        var count = 0
        while count < self.pieces.count, self.pieces[count].end <= size {
            let isLatest =
                keepsLatest && self.pieces.count - count <= Self.latestCountMax
                && size - self.pieces[count].position <= Self.latestBytesMax
            if let readFrom, isLatest || self.pieces[count].appendOffset >= readFrom { break }
            count += 1
        }
        if count == self.pieces.count { self.pieces = [] } else if count > 0 { self.pieces.removeFirst(count) }
    }

    /// The `count` bytes at `position`, as far as there are any; none if that position is not held.
    func slices(at position: Int, count: Int) -> SmallArray<ByteSlice> {
        var slices = SmallArray<ByteSlice>()
        var index = self.pieces.partitioningIndex { $0.end > position }
        guard index < self.pieces.count, self.pieces[index].position <= position else { return slices }
        while index < self.pieces.count, self.pieces[index].position < position + count {
            let piece = self.pieces[index]
            let first = position - piece.position
            slices.append(piece.bytes[(first..<first + count).clamped(to: 0..<piece.bytes.count)])
            index += 1
        }
        return slices
    }

    /// The `count` bytes at `position`; nil if that position is not held.
    func region(at position: Int, count: Int) -> FileRegion? {
        let slices = self.slices(at: position, count: count)
        guard !slices.isEmpty else { return nil }
        return FileRegion(owner: HeldFile(slices, at: position), descriptor: -1, offset: Int64(position), count: count)
    }
}
