/// A part of an open file that is sent with `sendfile`.
public struct FileRegion: Sendable {
    /// Keeps `descriptor` open.
    public let owner: any RegionFile
    /// The descriptor, or -1 if there is none.
    public let descriptor: Int32
    /// The position in the file in bytes.
    public let offset: Int64
    /// The length in bytes.
    public let count: Int

    public init(owner: any RegionFile, descriptor: Int32, offset: Int64, count: Int) {
        self.owner = owner
        self.descriptor = descriptor
        self.offset = offset
        self.count = count
    }

    /// Regions of at least this size are worth a call of `sendfile`. For smaller regions, copying was measured to be faster.
    public static let sendfileBytesMin = 64 * 1024
}

/// The bytes of regions: a file, or memory that stands for a file.
public protocol RegionFile: AnyObject, Sendable {
    /// Fills `room` from `offset`. Returns the number of bytes, which is smaller only at the end of the file, or a
    /// negative errno.
    func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int

    /// Whether the bytes are in the memory of this process. Otherwise any read may sleep, even of cached pages.
    var isInMemory: Bool { get }

    /// Calls `body` with each slice of the `count` bytes at `offset`, as far as they are in memory. The slices live as long as
    /// the file.
    func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void)
}

extension FileRegion: Equatable {
    /// Whether both are the same part of the same open file.
    public static func == (lhs: FileRegion, rhs: FileRegion) -> Bool {
        lhs.owner === rhs.owner && lhs.descriptor == rhs.descriptor && lhs.offset == rhs.offset
            && lhs.count == rhs.count
    }
}
