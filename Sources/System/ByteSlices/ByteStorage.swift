/// A block of raw memory that several slices share.
///
/// Only the owner of the only reference may write to it. Once a slice of a part is handed out, that part never changes.
/// This makes sharing between threads safe; the type does not enforce it.
public final class ByteStorage: @unchecked Sendable {
    // Unchecked: `base` and `capacity` never change, and the bytes follow the rule above.
    public let base: UnsafeMutableRawPointer
    /// The size of the memory in bytes.
    public let capacity: Int

    public init(capacity: Int) {
        precondition(capacity >= 0)
        self.base = .allocate(byteCount: max(capacity, 1), alignment: 16)
        self.capacity = capacity
    }

    deinit {
        self.base.deallocate()
    }
}
