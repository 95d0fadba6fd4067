public import Core
public import Glibc

/// Pieces of memory to write to a file with one system call.
///
/// The owner reuses it for each write, so that no memory is allocated. It does not retain the memory: the owner must
/// retain the slices until the write has returned.
public struct GatheredBytes {
    public private(set) var pieces: [iovec] = []
    /// Length of all pieces in bytes.
    public private(set) var count = 0

    public init() {}

    /// Adds bytes, which must remain valid until the write has returned.
    @inlinable
    public mutating func append(_ slice: ByteSlice) {
        self.append(UnsafeRawBufferPointer(start: slice.pointer, count: slice.count))
    }

    /// Adds bytes, which must remain valid until the write has returned.
    public mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count > 0 else { return }
        self.pieces.append(iovec(iov_base: UnsafeMutableRawPointer(mutating: bytes.baseAddress), iov_len: bytes.count))
        self.count += bytes.count
    }

    public mutating func removeAll() {
        self.pieces.removeAll(keepingCapacity: true)
        self.count = 0
    }
}
