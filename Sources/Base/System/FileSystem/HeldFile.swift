public import Core
import Glibc

/// A part of a file that is in the memory of this process, so that reading it never sleeps. It cannot be changed.
public final class HeldFile: OpenFile, @unchecked Sendable {
    // Unchecked: the stored properties never change.
    private let start: Int
    private let pieces: SmallArray<ByteSlice>

    /// - Parameter pieces: the adjoining bytes of the file from `start` on.
    public init(_ pieces: SmallArray<ByteSlice>, at start: Int) {
        self.start = start
        self.pieces = pieces
        super.init(path: "a log's records in memory", descriptor: -1)
    }

    /// Copies `count` bytes at `offset` from a file; nil if it ends before them. Blocks on the disk.
    ///
    /// - Parameter sparesCache: whether to read directly from the disk.
    public convenience init?(
        copying file: OpenFile, at offset: Int, count: Int, sparesCache: Bool
    ) throws(FileSystemError) {
        guard count >= RecycledBlocks.blockBytes else {
            let bytes = try file.readSlice(at: Int64(offset), count: count)
            guard bytes.count == count else { return nil }
            self.init(SmallArray(CollectionOfOne(bytes)), at: offset)
            return
        }
        let start = sparesCache ? offset & -Self.blockBytes : offset
        var pieces = SmallArray<ByteSlice>()
        var room = GatheredBytes()
        for position in stride(from: start, to: offset + count, by: RecycledBlocks.blockBytes) {
            let piece = ByteSlice(
                storage: .block(), start: 0, count: min(RecycledBlocks.blockBytes, offset + count - position))
            pieces.append(piece)
            let wholeBytes = (piece.count + Self.blockBytes - 1) & -Self.blockBytes
            room.append(UnsafeRawBufferPointer(start: piece.pointer, count: wholeBytes))
        }
        let directEnd = start + (sparesCache ? file.readDirectly(into: room, at: Int64(start)) : 0)
        var position = start
        for piece in pieces {
            defer { position += piece.count }
            guard position + piece.count > directEnd else { continue }
            let buffer = UnsafeMutableRawBufferPointer(start: piece.storage.base, count: piece.count)
            guard try file.read(into: buffer, at: Int64(position)) == piece.count else { return nil }
        }
        self.init(pieces, at: start)
    }

    /// The bytes from `offset` to the end of their piece, which are valid as long as this file.
    public func piece(from offset: Int) -> UnsafeRawBufferPointer {
        var first = offset - self.start
        for piece in self.pieces {
            if (0..<piece.count).contains(first) {
                return UnsafeRawBufferPointer(start: piece.pointer + first, count: piece.count - first)
            }
            first -= piece.count
        }
        return UnsafeRawBufferPointer(start: nil, count: 0)
    }

    override public var isInMemory: Bool { true }

    override public func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void) {
        var first = Int(offset) - self.start
        for piece in self.pieces {
            let range = (first..<first + count).clamped(to: 0..<piece.count)
            if !range.isEmpty { body(piece[range]) }
            first -= piece.count
        }
    }

    override public func read(
        into buffer: UnsafeMutableRawBufferPointer, at offset: Int64
    ) throws(FileSystemError) -> Int {
        guard offset >= self.start else { throw FileSystemError(.read, errno: EINVAL, path: self.path) }
        var done = 0
        self.forEachSlice(at: offset, count: buffer.count) { slice in
            slice.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: buffer[done...]).copyMemory(from: $0) }
            done += slice.count
        }
        return done
    }
}
