/// The output memory of a codec, which grows up to a limit.
struct BoundedOutput {
    private(set) var storage: ByteStorage
    /// The number of bytes written.
    private(set) var count: Int
    /// The maximum number of bytes.
    let limit: Int

    /// Starts after `reserved` bytes, which the caller writes later. They count towards the limit.
    init(storage: ByteStorage, reserved: Int = 0, limit: Int) {
        precondition(reserved <= storage.capacity && reserved <= limit)
        self.storage = storage
        self.count = reserved
        self.limit = limit
    }

    /// The number of bytes that can be written at `next`. It is one more than the limit allows, to detect output that
    /// exceeds the limit.
    var room: Int { min(self.storage.capacity, self.limit + 1) - self.count }

    /// The position of the next byte.
    var next: UnsafeMutableRawPointer { self.storage.base + self.count }

    /// The written bytes including the reserved ones.
    var slice: ByteSlice { ByteSlice(storage: self.storage, start: 0, count: self.count) }

    /// Adds bytes that were written at `next`. Throws `decompressedTooLarge` above the limit.
    mutating func advance(_ size: Int) throws(RecordError) {
        precondition(size >= 0 && size <= self.room)
        self.count += size
        guard self.count <= self.limit else { throw self.tooLarge }
    }

    /// Reserves at least `size` bytes. Throws `decompressedTooLarge` above the limit.
    mutating func reserve(_ size: Int) throws(RecordError) {
        guard size > self.room else { return }
        guard size <= self.limit + 1 - self.count else { throw self.tooLarge }
        let wanted = max(self.count + size, min(self.storage.capacity * 2, self.limit + 1))
        let larger = ByteStorage(capacity: wanted)
        larger.base.copyMemory(from: self.storage.base, byteCount: self.count)
        self.storage = larger
    }

    private var tooLarge: RecordError {
        RecordError(.decompressedTooLarge, "decompressed records exceed \(self.limit) bytes")
    }
}
