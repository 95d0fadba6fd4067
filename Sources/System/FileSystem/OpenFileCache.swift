import Synchronization

/// Limits the number of open files, so that a broker can have more partitions than descriptors.
///
/// It closes files with the second-chance algorithm: a file that was used since the last pass stays open. A file that
/// is still referenced, for example by a response that is being sent, remains open after it was closed here, so the
/// limit can be exceeded temporarily.
public final class OpenFileCache: Sendable {
    private struct State {
        /// Slots with an open file, in no particular order. Each slot has its index.
        var open: [FileSlot] = []
        var hand = 0
    }

    public let fileSystem: FileSystemPort
    /// The maximum number of open files.
    public let capacity: Int
    private let state = Mutex(State())

    public init(fileSystem: FileSystemPort, capacity: Int) {
        precondition(capacity > 0)
        self.fileSystem = fileSystem
        self.capacity = capacity
    }

    /// The number of open files.
    public var openCount: Int { self.state.withLock { $0.open.count } }

    /// Called when `slot` has opened its file. Closes other files if there are too many.
    func opened(_ slot: FileSlot) {
        self.state.withLock { state in
            guard slot.cacheIndex.load(ordering: .relaxed) < 0 else { return }
            slot.cacheIndex.store(state.open.count, ordering: .relaxed)
            state.open.append(slot)
            while state.open.count > self.capacity {
                state.hand = (state.hand + 1) % state.open.count
                let victim = state.open[state.hand]
                if victim === slot || victim.used.exchange(false, ordering: .relaxed) && self.capacity > 1 { continue }
                victim.dropFile()
                Self.remove(victim, from: &state)
            }
        }
    }

    func closed(_ slot: FileSlot) {
        self.state.withLock { Self.remove(slot, from: &$0) }
    }

    private static func remove(_ slot: FileSlot, from state: inout State) {
        let index = slot.cacheIndex.load(ordering: .relaxed)
        guard index >= 0 else { return }
        slot.cacheIndex.store(-1, ordering: .relaxed)
        let last = state.open.removeLast()
        if last !== slot {
            state.open[index] = last
            last.cacheIndex.store(index, ordering: .relaxed)
        }
    }
}

/// A file that is opened when it is needed and may be closed when it is not in use.
///
/// Any thread may use it. Its path changes only through `rename(to:)`.
public final class FileSlot: Sendable {
    private struct State {
        /// The path in two parts. The files of a segment share the memory of the first one.
        var parts: (stem: String, ending: String)
        var file: OpenFile?

        var path: String {
            get { self.parts.ending.isEmpty ? self.parts.stem : self.parts.stem + self.parts.ending }
            set { self.parts = (newValue, "") }
        }
    }

    private let cache: OpenFileCache
    private let state: Mutex<State>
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

    /// The open file, for reading and writing. Opened if needed, and open as long as it is referenced.
    public func file() throws(FileSystemError) -> OpenFile {
        try self.file(.readWrite)
    }

    /// Creates the file if it does not exist. See `FileSystemPort.open` for its durability.
    public func create() throws(FileSystemError) -> OpenFile {
        try self.file(.createIfAbsent)
    }

    private func file(_ mode: FileSystemPort.OpenMode) throws(FileSystemError) -> OpenFile {
        self.used.store(true, ordering: .relaxed)
        var isNew = false
        let file = try self.state.withLock { (state) throws(FileSystemError) -> OpenFile in
            if let file = state.file { return file }
            let file = try self.cache.fileSystem.open(state.path, mode)
            state.file = file
            isNew = true
            return file
        }
        if isNew { self.cache.opened(self) }
        return file
    }

    /// The current path.
    public var path: String { self.state.withLock { $0.path } }

    /// Renames the file. See `FileSystemPort.rename` for its durability.
    public func rename(to path: String) throws(FileSystemError) {
        try self.state.withLock { (state) throws(FileSystemError) in
            try self.cache.fileSystem.rename(state.path, to: path)
            state.path = path
        }
    }

    /// Updates the path after the directory of the file was renamed.
    public func moved(to path: String) {
        self.state.withLock { $0.path = path }
    }

    /// Closes the file when its last user is done.
    public func close() {
        self.dropFile()
        self.cache.closed(self)
    }

    /// Closes the file when its last user is done, and for good: it cannot be opened again.
    public func discard() {
        // No file has this path.
        self.moved(to: "")
        self.close()
    }

    func dropFile() {
        // Closing is a system call, so release the file outside of the lock.
        let file = self.state.withLock { state -> OpenFile? in
            defer { state.file = nil }
            return state.file
        }
        _ = file
    }
}
