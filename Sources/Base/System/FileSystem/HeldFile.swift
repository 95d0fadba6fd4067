public import Core
import Glibc

/// A part of a file that is in the memory of this process, so that reading it never sleeps. It cannot be changed.
public final class HeldFile: OpenFile, @unchecked Sendable {
    // Unchecked: the stored properties never change.
    private let start: Int
    private let pieces: [ByteSlice]

    /// - Parameter pieces: the adjoining bytes of the file from `start` on.
    public init(_ pieces: [ByteSlice], at start: Int) {
        self.start = start
        self.pieces = pieces
        super.init(path: "a log's records in memory", descriptor: -1)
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
