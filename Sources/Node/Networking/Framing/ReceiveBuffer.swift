import Glibc
import Wire

/// Received bytes that were not delivered yet, in a buffer that is borrowed while there are any.
///
/// Frames are slices of the buffer. Bytes are never overwritten while a slice may refer to them; new bytes are appended
/// or written to another buffer.
struct ReceiveBuffer {
    /// For frames above this size, memory is allocated as the bytes arrive, because a malicious client may send any
    /// length.
    static let trustedBytesMax = 16 * 1024 * 1024

    private var storage: ByteStorage?
    private var start = 0
    private var end = 0

    /// The number of bytes that were not delivered.
    var pending: Int { self.end - self.start }

    /// The number of bytes to read at once if less is missing of the current frame.
    private static let aheadMax = 64 * 1024

    /// The memory for the next read, which is not empty and valid until the next call. Within a large frame it ends at
    /// the end of the frame, so that the next frame does not have to be moved.
    ///
    /// - Parameters:
    ///   - total: the size of the current frame including its length field.
    ///   - size: the size of a new buffer.
    mutating func room(total: Int, size: Int, pool: BufferPool) -> UnsafeMutableRawBufferPointer {
        self.makeRoom(total: total, size: size, pool: pool)
        guard let storage = self.storage else { preconditionFailure("there is no buffer") }
        let count = min(storage.capacity - self.end, max(total - self.pending, Self.aheadMax))
        return UnsafeMutableRawBufferPointer(start: storage.base + self.end, count: count)
    }

    // No local variable refers to the buffer here: the pool reuses only buffers without other references.
    private mutating func makeRoom(total: Int, size: Int, pool: BufferPool) {
        guard let capacity = self.storage?.capacity else {
            self.storage = pool.lend(max(size, min(total, Self.trustedBytesMax)))
            (self.start, self.end) = (0, 0)
            return
        }
        let isGrowing = self.start == 0 && self.end < capacity && capacity >= Self.trustedBytesMax
        if self.start + total <= capacity || isGrowing { return }
        let pending = self.pending
        if total <= capacity, isKnownUniquelyReferenced(&self.storage) {
            if let base = self.storage?.base { memmove(base, base + self.start, pending) }
            (self.start, self.end) = (0, pending)
            return
        }
        let trusted = max(Self.trustedBytesMax, pending * 4)
        self.move(to: pool.lend(max(size, min(total, trusted))), pool: pool)
    }

    /// Exchanges a large buffer for one that just holds the pending bytes, before a long wait.
    mutating func shrink(pool: BufferPool) {
        guard let capacity = self.storage?.capacity, capacity > 2 * max(self.pending, ReceiveSize.smallest) else {
            return
        }
        self.move(to: pool.lend(self.pending), pool: pool)
    }

    private mutating func move(to fresh: ByteStorage, pool: BufferPool) {
        let pending = self.pending
        if let base = self.storage?.base { fresh.base.copyMemory(from: base + self.start, byteCount: pending) }
        self.giveBack(to: pool)
        (self.storage, self.start, self.end) = (fresh, 0, pending)
    }

    /// `count` bytes were read into the memory returned by `room`.
    mutating func received(_ count: Int) {
        self.end += count
    }

    /// Examines the pending bytes.
    func scan(limit: Int) -> FrameScan {
        guard let storage = self.storage else { return .incomplete(total: FrameScan.prefixBytes) }
        return FrameScan(UnsafeRawBufferPointer(start: storage.base + self.start, count: self.pending), limit: limit)
    }

    /// The first two bytes of the frame that `scan` found, which are the API key of a request; nil if it is shorter.
    func key(of payload: Range<Int>) -> Int16? {
        guard let storage = self.storage, payload.count >= 2 else { return nil }
        return Int16(
            bigEndian: UnsafeRawPointer(storage.base + self.start + payload.lowerBound).loadUnaligned(as: Int16.self))
    }

    /// Removes the frame that `scan` found.
    mutating func take(_ payload: Range<Int>) -> ByteSlice {
        guard let storage = self.storage else { preconditionFailure("there is no buffer") }
        let slice = ByteSlice(storage: storage, start: self.start + payload.lowerBound, count: payload.count)
        self.start += payload.upperBound
        return slice
    }

    /// Returns the buffer if no bytes are pending.
    mutating func releaseIfEmpty(to pool: BufferPool) {
        if self.start == self.end { self.giveBack(to: pool) }
    }

    /// Returns the buffer and discards pending bytes.
    mutating func giveBack(to pool: BufferPool) {
        pool.takeBack(&self.storage)
        (self.start, self.end) = (0, 0)
    }
}
