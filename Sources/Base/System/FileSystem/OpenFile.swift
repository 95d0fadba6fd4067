public import Core

/// An open file with positional reads and writes. It is closed when the last reference to it is released.
///
/// It is a class because a class method is faster to call than an existential one, and `open` because the simulated
/// disk is in another module. Any thread may use it, but concurrent writes to the same bytes are a programming error.
open class OpenFile: @unchecked Sendable {
    // Unchecked: the stored properties never change; subclasses have only a descriptor or protect their state with a
    // lock.
    /// The path when the file was opened. Renaming does not change it.
    public let path: String
    /// The descriptor for `sendfile`, or -1 if there is none, as on a simulated disk.
    public let descriptor: Int32

    public init(path: String, descriptor: Int32) {
        self.path = path
        self.descriptor = descriptor
    }

    /// Reads into `buffer` from `offset` and returns the number of bytes, which is smaller than the buffer only at the
    /// end of the file.
    open func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int64) throws(FileSystemError) -> Int {
        preconditionFailure("abstract")
    }

    /// The alignment that direct reads need on all common disks.
    public static let blockBytes = 4096

    /// Fills `room` directly from the disk, if the file system can do that. `offset`, and the addresses and sizes of the pieces,
    /// must be multiples of `blockBytes`. Returns the number of bytes; the caller gets the rest from `read`.
    open func readDirectly(into room: borrowing GatheredBytes, at offset: Int64) -> Int { 0 }

    /// Writes `bytes` at `offset` and extends the file if needed.
    ///
    /// When it returns, all bytes are in the page cache: they survive `kill -9`, but not a power loss. If it throws,
    /// any prefix of them may have been written.
    open func write(_ bytes: borrowing GatheredBytes, at offset: Int64) throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// Like `write`, but keeps whole blocks out of the page cache if they are aligned in memory as in the file, and waits for the
    /// disk to take them.
    open func writeUncached(_ bytes: borrowing GatheredBytes, at offset: Int64) throws(FileSystemError) {
        try self.write(bytes, at: offset)
    }

    /// Lets later writes go directly to the disk, if the file system can do that. Their offsets, sizes and addresses must be
    /// multiples of `blockBytes`, and they still need `synchronize`.
    open func bypassCache() {}

    /// Truncates the file to `size` bytes, or extends it with zeros. Survives `kill -9`, and a power loss only after
    /// the file was synchronized.
    open func truncate(to size: Int64) throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// Waits until the data and the size of the file are on disk (`fdatasync`). When it returns, all earlier writes
    /// survive a power loss, provided that the directory entry does. If it throws, all writes since the last successful
    /// call may be lost, even if a call on another descriptor succeeds.
    open func synchronize() throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// Writes `count` bytes at `offset` from the page cache to the disk, and blocks until they are written.
    ///
    /// This prevents the system from blocking all writers because there are too many dirty pages. The bytes survive a power
    /// loss only after `synchronize`. After an error, the same applies as for `synchronize`.
    open func writeOut(at offset: Int64, count: Int64) throws(FileSystemError) {}

    /// Like `writeOut`, but does not wait for the disk. The next `synchronize` reports a failure.
    open func beginWriteOut(at offset: Int64, count: Int64) {}

    /// Sets the modification time to `milliseconds` since 1970-01-01 UTC. A power loss may undo it.
    open func setModified(_ milliseconds: Int64) throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// Length of the file in bytes.
    open func size() throws(FileSystemError) -> Int64 {
        preconditionFailure("abstract")
    }

    /// See `RegionFile.isInMemory`.
    open var isInMemory: Bool { false }

    /// See `RegionFile.forEachSlice`.
    open func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void) {}

    /// Whether most of `count` bytes at `offset` are in the page cache. Returns true if the file system does not tell.
    open func isCached(at offset: Int64, count: Int) -> Bool { true }

    /// Reads `count` bytes at `offset` into the page cache, and blocks until they are there. Ignores errors.
    open func load(at offset: Int64, count: Int64) {}

    /// Removes `count` bytes at `offset` from the page cache, except for those that were not written to the disk yet. A count
    /// of 0 means the rest of the file.
    open func evict(at offset: Int64 = 0, count: Int64 = 0) {}
}

extension OpenFile {
    /// Like `read`, but avoids loading bytes into the page cache if `offset` and the address of `buffer` are multiples of
    /// `blockBytes`.
    public func readUncached(
        into buffer: UnsafeMutableRawBufferPointer, at offset: Int64
    ) throws(FileSystemError) -> Int {
        var room = GatheredBytes()
        room.append(UnsafeRawBufferPointer(rebasing: buffer[..<(buffer.count & -Self.blockBytes)]))
        let isDirect = room.count > 0 && !self.isCached(at: offset, count: room.count)
        let done = isDirect ? self.readDirectly(into: room, at: offset) : 0
        let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[done...])
        return try done + self.read(into: rest, at: offset + Int64(done))
    }

    /// Writes one piece. See `write(_:at:)` for its durability.
    public func write(_ bytes: UnsafeRawBufferPointer, at offset: Int64) throws(FileSystemError) {
        var gathered = GatheredBytes()
        gathered.append(bytes)
        try self.write(gathered, at: offset)
    }

    /// Writes one piece. See `write(_:at:)` for its durability.
    public func write(_ bytes: [UInt8], at offset: Int64) throws(FileSystemError) {
        try ByteSlice.withBytes(of: bytes) { (buffer) throws(FileSystemError) in try self.write(buffer, at: offset) }
    }

    /// Reads `count` bytes at `offset`, or fewer at the end of the file. The caller must limit `count`.
    public func readSlice(at offset: Int64, count: Int) throws(FileSystemError) -> ByteSlice {
        let storage = ByteStorage(toFill: count)
        let length = try self.read(
            into: UnsafeMutableRawBufferPointer(start: storage.base, count: count), at: offset)
        return ByteSlice(storage: storage, start: 0, count: length)
    }
}

extension OpenFile: RegionFile {
    public func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int {
        do throws(FileSystemError) {
            return try self.read(into: room, at: offset)
        } catch {
            return -Int(error.errno)
        }
    }
}

extension ByteSlice {
    /// Calls `body` with the bytes of an array. The function of the standard library does not support typed errors.
    static func withBytes<Result, Failure: Error>(
        of bytes: [UInt8], _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let outcome = bytes.withUnsafeBytes { (buffer) -> Swift.Result<Result, Failure> in
            do throws(Failure) {
                return .success(try body(buffer))
            } catch {
                return .failure(error)
            }
        }
        return try outcome.get()
    }
}
