import Glibc

/// A block of raw memory that several slices share.
///
/// Only the owner of the only reference may write to it. Once a slice of a part is handed out, that part never changes.
/// This makes sharing between threads safe; the type does not enforce it.
public final class ByteStorage: @unchecked Sendable {
    // Unchecked: `base` and `capacity` never change, and the bytes follow the rule above.
    public let base: UnsafeMutableRawPointer
    /// The size of the memory in bytes.
    public let capacity: Int

    private let isRecycled: Bool

    static let largePageBytes = 2 << 20

    public init(capacity: Int) {
        precondition(capacity >= 0)
        self.base = .allocate(byteCount: max(capacity, 1), alignment: 16)
        self.capacity = capacity
        self.isRecycled = false
    }

    /// Memory that is about to be written to its end. It gets large pages if it can: faults of small ones cost more than the
    /// copy that fills them.
    public init(toFill capacity: Int) {
        precondition(capacity >= 0)
        self.base = Self.allocate(toFill: capacity)
        self.capacity = capacity
        self.isRecycled = false
    }

    /// One of the `RecycledBlocks`. It has the bytes of its last use.
    public static func block() -> ByteStorage { ByteStorage(block: RecycledBlocks.take()) }

    private init(block: UnsafeMutableRawPointer) {
        self.base = block
        self.capacity = RecycledBlocks.blockBytes
        self.isRecycled = true
    }

    deinit {
        if self.isRecycled { RecycledBlocks.giveBack(self.base) } else { self.base.deallocate() }
    }

    static func allocate(toFill capacity: Int) -> UnsafeMutableRawPointer {
        let largeBytes = capacity - capacity % Self.largePageBytes
        let base = UnsafeMutableRawPointer.allocate(
            byteCount: max(capacity, 1), alignment: largeBytes > 0 ? Self.largePageBytes : 16)
        if largeBytes > 0 { _ = madvise(base, largeBytes, MADV_HUGEPAGE) }
        return base
    }
}
