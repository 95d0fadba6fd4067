import CSystem
import Glibc
import Wire

/// Reusable memory of a thread that combines the output of a connection into one system call. Its content is not kept
/// after the call; unsent bytes are collected again. It reads no files.
final class GatherScratch {
    /// The maximum number of pieces in one call.
    static let pieceCountMax = 256
    /// Pieces of at least this size (one TLS record) are encrypted without copying them.
    private static let directBytesMin = 16 * 1024

    let pieces = UnsafeMutablePointer<iovec>.allocate(capacity: GatherScratch.pieceCountMax)
    private let prefixes = UnsafeMutablePointer<UInt32>.allocate(capacity: GatherScratch.pieceCountMax)
    private var copies: ByteStorage?
    /// The number and the size of the pieces.
    private var count = 0
    private var bytes = 0

    deinit {
        self.pieces.deallocate()
        self.prefixes.deallocate()
    }

    enum Step {
        /// The first `count` pieces have `bytes` bytes. If `more` is true, a file region follows.
        case pieces(count: Int, bytes: Int, more: Bool)
        /// A region that is not in memory.
        case file(FileRegion)
    }

    /// Collects the next output of a non-empty queue. The pieces are valid until the queue changes.
    func gather(_ queue: borrowing OutputQueue) -> Step {
        self.count = 0
        self.bytes = 0
        if let staged = queue.staged {
            self.add(staged.pointer, staged.count)
            return self.gathered(more: false)
        }
        var cursor = queue.start
        while self.count < Self.pieceCountMax, let piece = queue.next(&cursor) {
            switch piece {
            case .prefix(let word, let skip):
                self.prefixes[self.count] = word
                self.add(UnsafeRawPointer(self.prefixes + self.count) + skip, piece.count)
            case .bytes(let slice):
                self.add(slice.pointer, slice.count)
            case .file(let region) where region.owner.isInMemory:
                region.owner.forEachSlice(at: region.offset, count: region.count) { self.add($0.pointer, $0.count) }
            case .file(let region):
                return self.count == 0 ? .file(region) : self.gathered(more: true)
            }
        }
        return self.gathered(more: false)
    }

    private func add(_ address: UnsafeRawPointer, _ size: Int) {
        guard self.count < Self.pieceCountMax else { return }
        self.pieces[self.count] = iovec(iov_base: UnsafeMutableRawPointer(mutating: address), iov_len: size)
        self.count += 1
        self.bytes += size
    }

    private func gathered(more: Bool) -> Step { .pieces(count: self.count, bytes: self.bytes, more: more) }

    /// Up to `limit` bytes of the first `count` pieces in contiguous memory, for TLS. Valid until the next call or until the
    /// queue changes.
    func flatten(_ count: Int, limit: Int) -> UnsafeRawBufferPointer {
        let first = self.pieces[0]
        if count > 0, first.iov_len >= Self.directBytesMin {
            return UnsafeRawBufferPointer(start: first.iov_base, count: min(first.iov_len, limit))
        }
        let copies = self.copies ?? ByteStorage(capacity: limit)
        precondition(limit <= copies.capacity)
        self.copies = copies
        var filled = 0
        for piece in UnsafeBufferPointer(start: self.pieces, count: count) where filled < limit {
            let size = min(piece.iov_len, limit - filled)
            (copies.base + filled).copyMemory(from: piece.iov_base, byteCount: size)
            filled += size
        }
        return UnsafeRawBufferPointer(start: copies.base, count: filled)
    }
}
