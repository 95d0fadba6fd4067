import Glibc
import Synchronization
import System

/// An open file of a simulated disk.
final class SimulatedFile: OpenFile, @unchecked Sendable {
    // Unchecked: the lock of the disk protects the state.
    private let file: DiskFile
    /// The number of restarts when the file was opened. It is invalid after the next restart.
    private let life: Int
    private let fileSystem: SimulatedFileSystem

    init(path: String, file: DiskFile, life: Int, fileSystem: SimulatedFileSystem) {
        self.file = file
        self.life = life
        self.fileSystem = fileSystem
        super.init(path: path, descriptor: -1)
    }

    private func disk<Result>(
        _ operation: FileSystemError.Operation,
        _ body: (inout SimulatedDisk) throws(FileSystemError) -> Result
    ) throws(FileSystemError) -> Result {
        self.fileSystem.announce(operation.rawValue, of: self.path)
        return try self.fileSystem.disk.withLock { (disk) throws(FileSystemError) in
            guard disk.life == self.life else { throw FileSystemError(operation, errno: EBADF, path: self.path) }
            return try body(&disk)
        }
    }

    override func read(
        into buffer: UnsafeMutableRawBufferPointer, at offset: Int64
    ) throws(FileSystemError) -> Int {
        try self.read(into: buffer, at: Int(offset), isCached: !self.fileSystem.isWatched)
    }

    // The pieces depend on the addresses that the process was given, so one read serves all of them.
    override func readDirectly(into room: borrowing GatheredBytes, at offset: Int64) -> Int {
        guard Int(offset) % Self.blockBytes == 0, room.count % Self.blockBytes == 0 else { return 0 }
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: room.count, alignment: 1)
        defer { buffer.deallocate() }
        let count: Int
        do {
            count = try self.read(into: buffer, at: Int(offset), isCached: false)
        } catch {
            // The caller's next read reports the error.
            return 0
        }
        var rest = buffer[..<count]
        for piece in room.pieces {
            UnsafeMutableRawBufferPointer(start: piece.iov_base, count: piece.iov_len)
                .copyMemory(from: UnsafeRawBufferPointer(rebasing: rest.prefix(piece.iov_len)))
            rest = rest.dropFirst(piece.iov_len)
        }
        return count
    }

    private func read(
        into buffer: UnsafeMutableRawBufferPointer, at offset: Int, isCached: Bool
    ) throws(FileSystemError) -> Int {
        let count = try self.disk(.read) { (disk) throws(FileSystemError) in
            let count = try disk.read(self.file, at: offset, into: buffer, path: self.path)
            if isCached { self.file.load(offset..<offset + count) }
            return count
        }
        self.fileSystem.tell(.read, bytes: count)
        let found = UnsafeMutableRawBufferPointer(rebasing: buffer[..<count])
        self.fileSystem.tell(returning: found, at: offset, of: self.path)
        return count
    }

    override func isCached(at offset: Int64, count: Int) -> Bool {
        self.fileSystem.announce("isCached", of: self.path)
        let range = Int(offset)..<Int(offset) + count
        return self.fileSystem.disk.withLock { !$0.isCold && 2 * self.file.evictedByteCount(in: range) < count }
    }

    override func load(at offset: Int64, count: Int64) {
        self.fileSystem.announce("load", of: self.path)
        self.fileSystem.disk.withLock { _ in self.file.load(Int(offset)..<Int(offset + count)) }
        self.fileSystem.tell(.read, bytes: Int(count))
    }

    override func evict(at offset: Int64, count: Int64) {
        self.fileSystem.announce("evict", of: self.path)
        self.fileSystem.disk.withLock { _ in self.file.evict(Int(offset)..<(count == 0 ? .max : Int(offset + count))) }
    }

    override func write(_ bytes: borrowing GatheredBytes, at offset: Int64) throws(FileSystemError) {
        self.fileSystem.tell(.write, bytes: bytes.count)
        // A closure cannot capture a borrowed value.
        let gathered = copy bytes
        try self.disk(.write) { (disk) throws(FileSystemError) in
            try disk.write(self.file, gathered, at: Int(offset), path: self.path)
        }
    }

    // The whole blocks and the two ends are separate writes, of which a power loss can keep any. The alignment in memory is
    // ignored, because addresses do not follow from the seed.
    override func writeUncached(_ bytes: borrowing GatheredBytes, at offset: Int64) throws(FileSystemError) {
        var all: [UInt8] = []
        for piece in bytes.pieces { all += UnsafeRawBufferPointer(start: piece.iov_base, count: piece.iov_len) }
        let start = Int(offset)
        let first = min(all.count, -start & (Self.blockBytes - 1))
        let end = all.count - (all.count - first) % Self.blockBytes
        for part in [0..<first, first..<end, end..<all.count] where !part.isEmpty {
            try self.write(Array(all[part]), at: Int64(start + part.lowerBound))
        }
        self.fileSystem.disk.withLock { _ in self.file.evict(start + first..<start + end) }
    }

    override func truncate(to size: Int64) throws(FileSystemError) {
        try self.disk(.truncate) { (disk) throws(FileSystemError) in
            try disk.truncate(self.file, to: Int(size), path: self.path)
        }
    }

    override func synchronize() throws(FileSystemError) {
        self.fileSystem.tell(.synchronize, bytes: 0)
        try self.disk(.synchronize) { (disk) throws(FileSystemError) in
            try disk.synchronize(self.file, path: self.path)
        }
    }

    override func writeOut(at offset: Int64, count: Int64) throws(FileSystemError) {
        // Nothing may count on it after a power loss.
        try self.disk(.writeOut) { (disk) throws(FileSystemError) in try disk.writeOut(path: self.path) }
    }

    override func setModified(_ milliseconds: Int64) throws(FileSystemError) {
        try self.disk(.attributes) { (_) throws(FileSystemError) in self.file.modified = milliseconds }
    }

    override func size() throws(FileSystemError) -> Int64 {
        try self.disk(.size) { (disk) throws(FileSystemError) in
            Int64(try disk.size(self.file, path: self.path))
        }
    }
}
