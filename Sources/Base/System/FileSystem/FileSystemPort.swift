/// A file system: the real one, or a simulated one that loses unsynchronized data.
///
/// It is an open class for the reasons described in `OpenFile`. Paths are absolute or relative to the working
/// directory, with `/` as separator. Any thread may use it.
open class FileSystemPort: @unchecked Sendable {
    // Unchecked: no stored properties; subclasses have none or protect them with a lock.

    /// The unit in which files are written out and evicted from the page cache. Linux caches files in aligned pieces of up to this
    /// size, and evicts only whole ones.
    open var cacheBlockBytes: Int { 2 << 20 }

    /// The size at which a file of a journal is full. A start after a crash reads two of them.
    open var journalFileBytes: Int { 32 << 20 }

    public enum OpenMode: Sendable {
        /// The file must exist and is only read.
        case readOnly
        /// The file must exist.
        case readWrite
        /// The file is created empty if it does not exist.
        case createIfAbsent
        /// The file must not exist.
        case createNew
        /// The file is created, or emptied. A symbolic link is replaced, and its target is not changed.
        case createOrTruncate
    }

    public struct Entry: Hashable, Sendable {
        public var name: String
        public var isDirectory: Bool
        /// True only for a regular file. False for a link, and if the directory does not tell.
        public var isPlainFile: Bool

        public init(name: String, isDirectory: Bool, isPlainFile: Bool? = nil) {
            self.isPlainFile = isPlainFile ?? !isDirectory
            self.name = name
            self.isDirectory = isDirectory
        }
    }

    public struct Attributes: Hashable, Sendable {
        /// Length in bytes.
        public var size: Int64
        /// The modification time in milliseconds since 1970-01-01 UTC.
        public var modified: Int64
        public var isDirectory: Bool
        /// False for a directory, a named pipe, a socket or a device.
        public var isRegularFile: Bool

        public init(size: Int64, modified: Int64, isDirectory: Bool, isRegularFile: Bool? = nil) {
            self.isRegularFile = isRegularFile ?? !isDirectory
            self.size = size
            self.modified = modified
            self.isDirectory = isDirectory
        }
    }

    /// The size and free space of a volume, in bytes.
    public struct Volume: Hashable, Sendable {
        public var total: Int64
        public var usable: Int64

        public init(total: Int64, usable: Int64) {
            self.total = total
            self.usable = usable
        }
    }

    public init() {}

    /// Opens a file. A new file survives `kill -9`, and a power loss only after its directory was synchronized.
    open func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> OpenFile {
        preconditionFailure("abstract")
    }

    /// Renames `source` to `target` atomically and replaces an existing file. Survives `kill -9`, and a power loss only
    /// after the directory was synchronized (both directories, if they differ).
    open func rename(_ source: String, to target: String) throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// Removes a file. Open files can still be used. A power loss may undo it until the directory is synchronized.
    open func remove(_ path: String) throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// Creates a directory in an existing parent. A power loss may undo it until the parent is synchronized.
    open func createDirectory(_ path: String) throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// Removes an empty directory. A power loss may undo it until the parent is synchronized.
    open func removeDirectory(_ path: String) throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// Waits until the entries of the directory are on disk. All earlier creations, renames and removals in it survive
    /// a power loss when this returns.
    open func synchronizeDirectory(_ path: String) throws(FileSystemError) {
        preconditionFailure("abstract")
    }

    /// The entries of a directory, sorted by name.
    open func list(_ path: String) throws(FileSystemError) -> [Entry] {
        preconditionFailure("abstract")
    }

    /// The attributes of a path, or nil if it does not exist.
    open func attributes(_ path: String) throws(FileSystemError) -> Attributes? {
        preconditionFailure("abstract")
    }

    /// Whether the last component of `path` is a symbolic link. `list` and `attributes` describe its target.
    open func isLink(_ path: String) throws(FileSystemError) -> Bool { false }

    /// The one spelling of an existing path: absolute, and without symbolic links, `.`, `..` and extra slashes.
    open func resolved(_ path: String) throws(FileSystemError) -> String { path }

    /// Locks a file against other processes and creates it if needed. The lock is released when the result is released.
    /// Throws `EWOULDBLOCK` if another process has the lock.
    open func lock(_ path: String) throws(FileSystemError) -> any AnyObject & Sendable {
        preconditionFailure("abstract")
    }

    open func volume(of path: String) throws(FileSystemError) -> Volume {
        preconditionFailure("abstract")
    }
}
