import Glibc
import Synchronization
public import System

/// An in-memory file system that records what was synchronized and loses the rest in a power loss.
///
/// It behaves like the worst real file system: any combination of a file's unsynchronized writes survives, possibly
/// torn, and a prefix of a directory's unsynchronized changes. A failed `write` leaves any prefix of its bytes. The
/// same seed has the same result. Changing operations are counted, and any of them can be made the last one.
public final class SimulatedFileSystem: FileSystemPort, @unchecked Sendable {
    // Unchecked: all state is protected by the lock.
    let disk: Mutex<SimulatedDisk>
    // Unchecked: set once, and outlives the processes.
    private weak let observer: (any DiskObserver)?

    /// - Parameter observer: notified of every operation, and provides the time. Not retained.
    public init(observer: (any DiskObserver)? = nil) {
        self.disk = Mutex(SimulatedDisk())
        self.observer = observer
    }

    var isWatched: Bool { self.observer?.isWatching ?? false }

    func announce(_ call: String, of path: String) { self.observer?.diskIsCalled(call, path: path) }

    func tell(_ operation: FileSystemError.Operation, bytes: Int) {
        guard let observer = self.observer else { return }
        let time = observer.diskWorks(operation, bytes: bytes)
        if operation == .write { self.disk.withLock { $0.time = time } }
    }

    func tell(returning bytes: UnsafeMutableRawBufferPointer, at offset: Int, of path: String) {
        self.observer?.diskReturns(bytes, at: offset, of: path)
    }

    /// The number of changing operations since the start or the last crash.
    public var operationCount: Int { self.disk.withLock { $0.operationCount } }

    /// Makes the next operation after `count` more fail, possibly half done, and all operations after it until
    /// `restart`. Nil cancels this.
    public func crash(afterOperations count: Int?) {
        self.disk.withLock { $0.operationsLeft = count }
    }

    /// Whether the last allowed operation has been reached.
    public var isCrashed: Bool { self.disk.withLock { $0.isCrashed } }

    /// Whether no data is in the page cache, as reported by files.
    public var isCold: Bool {
        get { self.disk.withLock { $0.isCold } }
        set { self.disk.withLock { $0.isCold = newValue } }
    }

    /// Small, so that short logs have many blocks.
    public override var cacheBlockBytes: Int { 1024 }

    /// Small, so that a short simulation fills and frees the files several times.
    public override var journalFileBytes: Int { 128 << 10 }

    /// The bytes that the segments in folders with the name `partition` have in the page cache.
    public func cachedByteCount(of partition: String) -> Int {
        let paths = self.files(under: "/").filter { $0.hasSuffix(".log") && $0.contains("/\(partition)/") }
        return self.disk.withLock { paths.map($0.cachedByteCount) }.reduce(0, +)
    }

    /// Restarts after the process was killed: everything survives.
    public func restartAfterKill() {
        self.disk.withLock { $0.restart() }
    }

    /// Restarts after a power loss: the seed determines which unsynchronized changes survive.
    ///
    /// - Parameter misdirecting: whether some unsynchronized writes may end up at a wrong position, behind all
    ///   synchronized data.
    public func restartAfterPowerLoss(seed: UInt64, misdirecting: Bool = false) {
        self.disk.withLock { $0.losePower(seed: seed, misdirecting: misdirecting) }
    }

    /// Replaces the disk by an empty one.
    public func restartWithNewDisk() {
        self.disk.withLock { $0.replace() }
    }

    /// Makes operations of a kind fail with `errno`, without effect; 0 ends this.
    public func fail(_ operation: FileSystemError.Operation, errno: Int32) {
        self.disk.withLock { $0.failures[operation] = errno == 0 ? nil : errno }
    }

    /// Lets a check read what the disk holds, also while reads fail for the disk's own node.
    public func inspecting<Value>(_ body: () -> Value) -> Value {
        let errno = self.disk.withLock { $0.failures.removeValue(forKey: .read) }
        defer { self.fail(.read, errno: errno ?? 0) }
        return body()
    }

    /// Limits the total size of all files. Writes beyond it fail with `ENOSPC`, half done.
    public func limit(bytes: Int64?) {
        self.disk.withLock { $0.capacity = bytes }
    }

    /// Leaves `room` free bytes.
    public func limit(room: Int64) {
        self.disk.withLock { $0.limit(room: room) }
    }

    /// Changes bytes of a file, like a failing disk.
    public func corrupt(_ path: String, at offset: Int, flipping mask: UInt8 = 0xff) {
        self.disk.withLock { $0.flip(path, at: offset, mask: mask) }
    }

    /// The contents of a file, whatever the state of the disk; nil if it does not exist.
    public func content(of path: String) -> [UInt8]? { self.disk.withLock { $0.content(of: path) } }

    /// The paths of all files in folders whose path begins with `prefix`, ascending, whatever the disk's state.
    public func files(under prefix: String) -> [String] { self.disk.withLock { $0.files(under: prefix) } }

    /// Makes reads of a file fail with `EIO`, or ends this.
    public func setUnreadable(_ path: String, _ isUnreadable: Bool = true) {
        self.disk.withLock { $0.setUnreadable(path, isUnreadable) }
    }

    // MARK: The port

    /// The root is the empty string on the disk.
    private static func folder(_ path: String) -> String { path == "/" ? "" : path }

    public override func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> OpenFile {
        self.announce("open", of: path)
        let opened = try self.disk.withLock { (disk) throws(FileSystemError) in try disk.open(path, mode) }
        return SimulatedFile(path: path, file: opened.file, life: opened.life, fileSystem: self)
    }

    public override func rename(_ source: String, to target: String) throws(FileSystemError) {
        self.announce("rename", of: source)
        try self.disk.withLock { (disk) throws(FileSystemError) in try disk.rename(source, to: target) }
    }

    public override func remove(_ path: String) throws(FileSystemError) {
        self.announce("remove", of: path)
        try self.disk.withLock { (disk) throws(FileSystemError) in try disk.remove(path) }
    }

    public override func createDirectory(_ path: String) throws(FileSystemError) {
        self.announce("createDirectory", of: path)
        try self.disk.withLock { (disk) throws(FileSystemError) in try disk.createDirectory(path) }
    }

    public override func removeDirectory(_ path: String) throws(FileSystemError) {
        self.announce("removeDirectory", of: path)
        try self.disk.withLock { (disk) throws(FileSystemError) in try disk.removeDirectory(path) }
    }

    public override func synchronizeDirectory(_ path: String) throws(FileSystemError) {
        self.announce("synchronizeDirectory", of: path)
        self.tell(.synchronizeDirectory, bytes: 0)
        try self.disk.withLock { (disk) throws(FileSystemError) in try disk.synchronizeDirectory(Self.folder(path)) }
    }

    public override func list(_ path: String) throws(FileSystemError) -> [Entry] {
        self.announce("list", of: path)
        return try self.disk.withLock { (disk) throws(FileSystemError) in try disk.list(Self.folder(path)) }
    }

    public override func attributes(_ path: String) throws(FileSystemError) -> Attributes? {
        self.announce("attributes", of: path)
        return try self.disk.withLock { (disk) throws(FileSystemError) in try disk.attributes(path) }
    }

    public override func lock(_ path: String) throws(FileSystemError) -> any AnyObject & Sendable {
        _ = try self.open(path, .createIfAbsent)
        guard let token = self.disk.withLock({ $0.lock(path) }) else {
            throw FileSystemError(.lock, errno: EWOULDBLOCK, path: path)
        }
        return token
    }

    public override func volume(of path: String) throws(FileSystemError) -> Volume {
        self.announce("volume", of: path)
        return self.disk.withLock { $0.volume }
    }
}

/// Receives the operations on a simulated disk before they are executed, for traces and to simulate their duration.
public protocol DiskObserver: AnyObject, Sendable {
    /// Whether a check is reading the disk. Its reads leave the page cache as it is.
    var isWatching: Bool { get }

    /// Precedes every call that would be a system call on a real disk.
    func diskIsCalled(_ call: String, path: String)

    /// - Returns: the wall clock time in milliseconds since 1970-01-01 UTC.
    func diskWorks(_ operation: FileSystemError.Operation, bytes: Int) -> Int64

    /// A read returns `bytes` from `offset` of a file. The observer may change them without changing the file.
    func diskReturns(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int, of path: String)
}

extension DiskObserver {
    public var isWatching: Bool { false }

    public func diskIsCalled(_ call: String, path: String) {}
}
