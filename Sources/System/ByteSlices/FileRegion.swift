/// A part of an open file that is sent with `sendfile`.
public struct FileRegion: Sendable {
    /// Keeps `descriptor` open.
    public let owner: any AnyObject & Sendable
    /// The descriptor, or -1 if there is none; `owner` is a `RegionFile` then.
    public let descriptor: Int32
    /// The position in the file in bytes.
    public let offset: Int64
    /// The length in bytes.
    public let count: Int

    public init(owner: any AnyObject & Sendable, descriptor: Int32, offset: Int64, count: Int) {
        self.owner = owner
        self.descriptor = descriptor
        self.offset = offset
        self.count = count
    }
}

/// A file without a descriptor, as on a simulated disk. The region is read with these functions.
public protocol RegionFile: AnyObject, Sendable {
    /// Fills `room` from `offset`. Returns the number of bytes, which is smaller only at the end of the file, or a
    /// negative errno.
    func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int

    /// Whether the data at `offset` is in the page cache.
    func isResident(at offset: Int64) -> Bool
}

extension FileRegion: Equatable {
    /// Whether both are the same part of the same open file.
    public static func == (lhs: FileRegion, rhs: FileRegion) -> Bool {
        lhs.owner === rhs.owner && lhs.descriptor == rhs.descriptor && lhs.offset == rhs.offset
            && lhs.count == rhs.count
    }
}
