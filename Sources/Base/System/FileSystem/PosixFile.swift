import CFileSystem
import Glibc
import Synchronization

/// An open file of the operating system.
final class PosixFile: OpenFile, @unchecked Sendable {
    // Unchecked: its only state has a lock.

    /// The system reports a lost write only once, but no later flush may succeed. Locked during a flush.
    private let flushFailure = Mutex<FileSystemError?>(nil)

    /// The system's limit for one call (`IOV_MAX`).
    private static let piecesMax = 1024

    deinit { FileCloser.close(self.descriptor) }

    private func failure(_ operation: FileSystemError.Operation) -> FileSystemError {
        FileSystemError(operation, errno: Glibc.errno, path: self.path)
    }

    override func read(
        into buffer: UnsafeMutableRawBufferPointer, at offset: Int64
    ) throws(FileSystemError) -> Int {
        FileCalls.check()
        guard let base = buffer.baseAddress else { return 0 }
        var done = 0
        while done < buffer.count {
            let count = pread(self.descriptor, base + done, buffer.count - done, off_t(offset) + done)
            if count == 0 { break }
            if count < 0 {
                guard Glibc.errno == EINTR else { throw self.failure(.read) }
                continue
            }
            done += count
        }
        return done
    }

    override func readDirectly(into room: borrowing GatheredBytes, at offset: Int64) -> Int {
        FileCalls.check()
        return apus_read_direct(self.descriptor, room.pieces, Int32(min(room.pieces.count, Self.piecesMax)), offset)
    }

    override func write(_ bytes: borrowing GatheredBytes, at offset: Int64) throws(FileSystemError) {
        FileCalls.check()
        let pieces = bytes.pieces
        var position = off_t(offset)
        // The first piece that is not completely written, and the number of its written bytes.
        var next = 0
        var partial = 0
        while next < pieces.count {
            let written: Int
            if partial > 0 {
                let piece = pieces[next]
                let rest = piece.iov_base.map { UnsafeRawPointer($0 + partial) }
                written = pwrite(self.descriptor, rest, piece.iov_len - partial, position)
            } else {
                written = pieces.withUnsafeBufferPointer { buffer in
                    guard let base = buffer.baseAddress else { return 0 }
                    let count = Int32(min(buffer.count - next, Self.piecesMax))
                    return pwritev(self.descriptor, base + next, count, position)
                }
            }
            if written < 0 {
                guard Glibc.errno == EINTR else { throw self.failure(.write) }
                continue
            }
            position += written
            partial += written
            while next < pieces.count, partial >= pieces[next].iov_len {
                partial -= pieces[next].iov_len
                next += 1
            }
        }
    }

    // The first and the last block are shared with other writes, so they go through the page cache.
    override func writeUncached(_ bytes: borrowing GatheredBytes, at offset: Int64) throws(FileSystemError) {
        let aligned = bytes.alignedPositions(at: Int(offset))
        guard !aligned.isEmpty else { return try self.write(bytes, at: offset) }
        try self.write(bytes[0..<aligned.lowerBound], at: offset)
        let pieces = bytes[aligned].pieces
        let count = Int32(min(pieces.count, Self.piecesMax))
        let done =
            aligned.lowerBound + apus_write_direct(self.descriptor, pieces, count, offset + Int64(aligned.lowerBound))
        try self.write(bytes[done..<bytes.count], at: offset + Int64(done))
    }

    override func truncate(to size: Int64) throws(FileSystemError) {
        FileCalls.check()
        guard ftruncate(self.descriptor, off_t(size)) == 0 else { throw self.failure(.truncate) }
    }

    override func bypassCache() { apus_bypass_cache(self.descriptor) }

    override func synchronize() throws(FileSystemError) {
        try self.flush(.synchronize) { fdatasync(self.descriptor) == 0 ? 0 : Glibc.errno }
    }

    override func writeOut(at offset: Int64, count: Int64) throws(FileSystemError) {
        try self.flush(.writeOut) { -apus_write_out(self.descriptor, offset, count) }
    }

    override func beginWriteOut(at offset: Int64, count: Int64) {
        FileCalls.check()
        apus_begin_write_out(self.descriptor, offset, count)
    }

    /// - Parameter call: returns an errno, or 0.
    private func flush(_ operation: FileSystemError.Operation, _ call: () -> Int32) throws(FileSystemError) {
        FileCalls.check()
        let failure = self.flushFailure.withLock { failure -> FileSystemError? in
            guard failure == nil else { return failure }
            let errno = call()
            if errno != 0 { failure = FileSystemError(operation, errno: errno, path: self.path) }
            return failure
        }
        if let failure { throw failure }
    }

    override func setModified(_ milliseconds: Int64) throws(FileSystemError) {
        FileCalls.check()
        let result = apus_set_modified(self.descriptor, milliseconds)
        guard result == 0 else { throw FileSystemError(.attributes, errno: -result, path: self.path) }
    }

    override func size() throws(FileSystemError) -> Int64 {
        FileCalls.check()
        var status = stat()
        guard fstat(self.descriptor, &status) == 0 else { throw self.failure(.size) }
        return Int64(status.st_size)
    }

    override func isCached(at offset: Int64, count: Int) -> Bool {
        FileCalls.check()
        return apus_is_cached(self.descriptor, offset, count) != 0
    }

    override func load(at offset: Int64, count: Int64) {
        FileCalls.check()
        apus_load(self.descriptor, offset, count)
    }

    override func evict(at offset: Int64, count: Int64) {
        FileCalls.check()
        // This is only a hint, so errors can be ignored.
        _ = posix_fadvise(self.descriptor, off_t(offset), off_t(count), POSIX_FADV_DONTNEED)
    }
}
