import Glibc
import Synchronization

/// Reads the small files that a user names, such as configurations and key stores. They may be pipes or have no size.
package enum InputFile {
    /// What was read from pipes and terminals, which cannot be read again.
    private static let streams = Mutex<[String: [UInt8]]>([:])
    /// More pipes than a command line has.
    private static let streamCountMax = 64

    /// The bytes up to the end of the file. Later calls for a pipe return the same bytes. Blocks until the writer of a pipe
    /// closes it.
    ///
    /// - Throws: `EFBIG` if there are more than `bytesMax` bytes, or the error of the system.
    package static func contents(of path: String, bytesMax: Int) throws(SystemError) -> [UInt8] {
        var status = stat()
        guard stat(path, &status) == 0 else { throw SystemError(number: errno, operation: "cannot open \(path)") }
        guard status.st_mode & S_IFMT != S_IFREG else { return try self.read(path, bytesMax: bytesMax) }
        // `/dev/stdin` and `/dev/fd/0` are one pipe. The path tells a new pipe from a deleted one with its inode.
        let name = path.hasPrefix("/dev/") ? "\(status.st_dev):\(status.st_ino)" : path
        return try self.streams.withLock { streams throws(SystemError) in
            let bytes = if let known = streams[name] { known } else { try self.read(path, bytesMax: bytesMax) }
            if streams.count < self.streamCountMax { streams[name] = bytes }
            return bytes
        }
    }

    private static func read(_ path: String, bytesMax: Int) throws(SystemError) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY)
        guard descriptor >= 0 else { throw SystemError(number: errno, operation: "cannot open \(path)") }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16 * 1024)
        while bytes.count <= bytesMax {
            let count = chunk.withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress, $0.count) }
            if count == 0 { return bytes }
            if count > 0 {
                bytes += chunk[..<count]
            } else if errno != EINTR {
                throw SystemError(number: errno, operation: "cannot read \(path)")
            }
        }
        throw SystemError(number: EFBIG, operation: "cannot read more than \(bytesMax) bytes of \(path)")
    }
}
