public import Core
import Glibc

/// Small files that are read and replaced as a whole, such as checkpoints.
extension FileSystemPort {
    /// The contents of a file, or nil if it does not exist. Throws `EFBIG` if it is larger than `maxBytes`, before
    /// allocating memory.
    public func contents(of path: String, maxBytes: Int) throws(FileSystemError) -> ByteSlice? {
        guard let attributes = try self.attributes(path) else { return nil }
        guard !attributes.isDirectory else { throw FileSystemError(.read, errno: EISDIR, path: path) }
        guard attributes.size <= maxBytes else { throw FileSystemError(.read, errno: EFBIG, path: path) }
        // Opening a named pipe would block.
        guard attributes.size > 0 else { return ByteSlice([]) }
        return try self.open(path, .readOnly).readSlice(at: 0, count: Int(attributes.size))
    }

    /// Replaces the contents of `path` atomically, through a temporary file `path` plus `.tmp`.
    ///
    /// With `durable`, the new contents survive a power loss when this returns. Otherwise they survive `kill -9`, and a
    /// power loss leaves the old or the new contents, or an empty or truncated file (on file systems that do not write
    /// data before names), which the reader must tolerate. If it throws, the file has the old or the new contents.
    public func replaceContents(
        of path: String, with bytes: [UInt8], durable: Bool = true
    ) throws(FileSystemError) {
        let temporary = path + ".tmp"
        let file = try self.open(temporary, .createOrTruncate)
        try file.write(bytes, at: 0)
        if durable { try file.synchronize() }
        try self.rename(temporary, to: path)
        if durable { try self.synchronizeDirectory(Self.parent(of: path)) }
    }

    /// Removes a file if it exists.
    public func removeIfPresent(_ path: String) throws(FileSystemError) {
        do {
            try self.remove(path)
        } catch {
            guard error.errno == ENOENT else { throw error }
        }
    }

    /// Removes a directory with its contents. After a power loss during the call, some of them may remain.
    ///
    /// Never follows a symbolic link: it removes only the link, also if `path` itself is one.
    public func removeTree(_ path: String) throws(FileSystemError) {
        if try self.isLink(path) { return try self.remove(path) }
        for entry in try self.list(path) {
            let child = "\(path)/\(entry.name)"
            if entry.isDirectory {
                try self.removeTree(child)
            } else {
                try self.remove(child)
            }
        }
        try self.removeDirectory(path)
    }

    /// Whether `path` is a symbolic link whose target does not exist, for example on a disk that is not mounted.
    public func isBrokenLink(_ path: String) throws(FileSystemError) -> Bool {
        guard try self.isLink(path) else { return false }
        return try self.attributes(path) == nil
    }

    /// The parent directory of `path`.
    public static func parent(of path: String) -> String {
        var path = Substring(path)
        while path.utf8.count > 1, path.hasSuffix("/") { path.removeLast() }
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }
}
