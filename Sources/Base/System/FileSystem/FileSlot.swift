import Glibc
import Synchronization

/// A file that is opened when it is needed and may be closed when it is not in use.
///
/// Any thread may use it. Its path changes only through `rename(to:)`.
public final class FileSlot: Sendable {
    private struct State {
        /// The path in two parts. The files of a segment share the memory of the first one.
        var parts: (stem: String, ending: String)
        var file: OpenFile?
        /// The latest deferred change of the file, by its number.
        weak var changes: FileChanges?
        var changeNumber = 0

        var path: String {
            get { self.parts.ending.isEmpty ? self.parts.stem : self.parts.stem + self.parts.ending }
            set { self.parts = (newValue, "") }
        }
    }

    private let cache: OpenFileCache
    /// Never held during a file call.
    private let state: Mutex<State>
    /// Held while the file is opened or renamed, before `state`.
    private let naming = Mutex(())
    /// Whether the file was used since the cache last checked.
    let used = Atomic(false)
    /// The index in the cache's open slots, or -1. Only changed with the cache's lock.
    let cacheIndex = Atomic(-1)

    /// Creates a slot for an existing file, or for one that `create` will create.
    ///
    /// - Parameter ending: appended to `path`.
    public init(path: String, ending: String = "", cache: OpenFileCache) {
        self.cache = cache
        self.state = Mutex(State(parts: (path, ending), file: nil))
    }

    /// The open file with all deferred changes, for reading and writing. Opened if needed, and open as long as it is
    /// referenced. Blocks on the disk.
    public func file() throws(FileSystemError) -> OpenFile {
        try self.settle()
        return try self.fileAsWritten()
    }

    /// Like `file`, but does not wait for deferred changes. For reading bytes that are known to be written.
    public func fileAsWritten() throws(FileSystemError) -> OpenFile {
        if let file = try self.fileIfPresent() { return file }
        // A change may have renamed the directory, and not yet have updated the path.
        try self.settle()
        return try self.file(.readWrite)
    }

    /// Like `fileAsWritten`, but nil if no file has the path, as before a deferred creation or during a rename.
    public func fileIfPresent() throws(FileSystemError) -> OpenFile? {
        do throws(FileSystemError) {
            return try self.file(.readWrite)
        } catch {
            guard error.errno == ENOENT else { throw error }
            return nil
        }
    }

    /// Like `fileAsWritten`, but nil if the file would have to be opened. Never sleeps.
    public var fileIfOpen: OpenFile? {
        self.used.store(true, ordering: .relaxed)
        return self.state.withLock { $0.file }
    }

    /// Creates the file if it does not exist. See `FileSystemPort.open` for its durability.
    public func create() throws(FileSystemError) -> OpenFile {
        try self.settle()
        return try self.file(.createIfAbsent)
    }

    private func file(_ mode: FileSystemPort.OpenMode) throws(FileSystemError) -> OpenFile {
        if let file = self.fileIfOpen { return file }
        let file = try self.naming.withLock { (_) throws(FileSystemError) -> OpenFile in
            if let file = self.fileIfOpen { return file }
            let file = try self.cache.fileSystem.open(self.path, mode)
            self.state.withLock { $0.file = file }
            return file
        }
        self.cache.opened(self)
        return file
    }

    func awaits(_ number: Int, of changes: FileChanges) {
        self.state.withLock { ($0.changes, $0.changeNumber) = (changes, number) }
    }

    private func settle() throws(FileSystemError) {
        let (changes, number) = self.state.withLock { ($0.changes, $0.changeNumber) }
        try changes?.settle(through: number)
    }

    /// The current path.
    public var path: String { self.state.withLock { $0.path } }

    /// Renames the file. See `FileSystemPort.rename` for its durability.
    public func rename(to path: String) throws(FileSystemError) {
        try self.settle()
        try self.naming.withLock { (_) throws(FileSystemError) in
            try self.cache.fileSystem.rename(self.path, to: path)
            self.state.withLock { $0.path = path }
        }
    }

    /// Removes the file if it exists, so that `create` makes a new one even if another thread is opening the old one. A power
    /// loss may undo it until the directory is synchronized.
    public func remove() throws(FileSystemError) {
        try self.settle()
        try self.naming.withLock { (_) throws(FileSystemError) in
            try self.cache.fileSystem.removeIfPresent(self.path)
            _ = self.takeFile()
        }
        self.cache.closed(self)
    }

    /// Updates the path after the directory of the file was renamed. Waits for a thread that is opening the file.
    public func moved(to path: String) {
        self.naming.withLock { _ in self.state.withLock { $0.path = path } }
    }

    /// Closes the file when its last user is done.
    public func close() {
        _ = self.takeFile()
        self.cache.closed(self)
    }

    /// Closes the file when its last user is done, and for good: it cannot be opened again.
    public func discard() {
        // No file has this path.
        self.moved(to: "")
        self.close()
    }

    func takeFile() -> OpenFile? { self.state.withLock { $0.file.take() } }
}
