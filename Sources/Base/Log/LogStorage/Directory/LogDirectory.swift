package import Core
import Glibc
package import System
import Wire

/// An entry of `log.dirs`: a directory with partition logs, locked for this process.
///
/// Any thread may use it. All calls may block on the disk; do not use it on an
/// event loop.
package final class LogDirectory: Sendable {
    package let path: String
    /// The cache of open files for all logs in the directory. Several directories may share it.
    package let cache: OpenFileCache
    let journal: DiskJournal
    private let lock: any AnyObject & Sendable

    private static let lockName = ".lock"
    private static let probeName = ".disk-probe"

    package var fileSystem: FileSystemPort { self.cache.fileSystem }

    /// Opens and locks the directory. Creates it if it does not exist. The lock is released when the result is
    /// released.
    ///
    /// Throws `locked` if another process uses it, and `storage` if it cannot be used.
    package init(path: String, cache: OpenFileCache) throws(LogError) {
        self.path = path
        self.cache = cache
        let fileSystem = cache.fileSystem
        self.journal = DiskJournal(in: path, fileSystem)
        do {
            try Self.create(path, fileSystem)
            self.lock = try fileSystem.lock("\(path)/\(Self.lockName)")
        } catch {
            guard error.operation == .lock, error.errno == EWOULDBLOCK else { throw LogError(error) }
            throw LogError(.locked, "another process uses \(path)", cause: error)
        }
    }

    private init(path: String, sharing other: LogDirectory) {
        self.path = path
        self.cache = other.cache
        self.journal = other.journal
        self.lock = other.lock
    }

    /// The same directory and lock with another spelling of the path.
    package func spelled(_ path: String) -> LogDirectory { LogDirectory(path: path, sharing: self) }

    private static func create(_ path: String, _ fileSystem: FileSystemPort) throws(FileSystemError) {
        let parent = FileSystemPort.parent(of: path)
        if try fileSystem.attributes(path) == nil {
            try Self.create(parent, fileSystem)
            try fileSystem.createDirectory(path)
        }
        do {
            // Also for an existing directory, because a crash may have occurred after its creation.
            try fileSystem.synchronizeDirectory(parent)
        } catch {
            // A parent directory that cannot be written or flushed was not created by us.
            guard [EACCES, EROFS, EINVAL].contains(error.errno) else { throw error }
        }
    }

    /// Throws `storage` if files cannot be created. A full disk passes, because retention may free it.
    package func checkWritable() throws(LogError) {
        // The next checkpoint replaces this file if a crash leaves it behind.
        let path = "\(self.path)/\(OffsetCheckpoint.recoveryPoint.rawValue).tmp"
        do throws(LogError) {
            try LogError.storage { () throws(FileSystemError) in
                _ = try self.fileSystem.open(path, .createOrTruncate)
                try self.fileSystem.remove(path)
            }
        } catch {
            guard error.isDiskFull else { throw error }
        }
    }

    /// Overwrites one byte of a file and flushes it, to find a disk that hangs. Nothing reads the file.
    package func probe() {
        do throws(FileSystemError) {
            let file = try self.fileSystem.open("\(self.path)/\(Self.probeName)", .createIfAbsent)
            try file.write([0], at: 0)
            try file.synchronize()
        } catch {
            // A disk that reports an error does not hang. The logs find out what else is wrong with it.
        }
    }

    // MARK: Whole files

    private func read<Content>(
        _ name: String, bytesMax: Int, _ decode: (ByteSlice) -> Content?
    ) throws(LogError) -> Content? {
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.contents(of: "\(self.path)/\(name)", maxBytes: bytesMax)
        }
        guard let bytes else { return nil }
        guard let content = decode(bytes) else {
            throw LogError(.corruptFile, "\(self.path)/\(name) is damaged or has an unknown version")
        }
        return content
    }

    private func replace(_ name: String, with bytes: [UInt8]) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(of: "\(self.path)/\(name)", with: bytes)
        }
    }

    /// The `meta.properties` of the directory; nil if it is not formatted. Throws `corruptFile` if they are invalid.
    package func metaProperties() throws(LogError) -> MetaProperties? {
        do {
            return try self.read(MetaProperties.name, bytesMax: MetaProperties.bytesMax) { MetaProperties($0) }
        } catch {
            guard error.code == .corruptFile else { throw error }
            throw LogError(
                .corruptFile,
                "\(error.message); restore it, or delete it and run 'apus storage format -t ID -c FILE "
                    + "--ignore-formatted' with the id of the cluster, which keeps the partitions")
        }
    }

    /// Writes `meta.properties`. They survive a power loss when this returns.
    package func write(_ properties: MetaProperties) throws(LogError) {
        try self.replace(MetaProperties.name, with: properties.encode())
    }

    /// The offsets in a checkpoint; empty if there is no file. Throws `corruptFile` if it is invalid.
    package func offsets(_ checkpoint: OffsetCheckpoint) throws(LogError) -> [TopicPartition: Offset] {
        try self.read(checkpoint.rawValue, bytesMax: OffsetCheckpoint.bytesMax) { OffsetCheckpoint.decode($0) } ?? [:]
    }

    /// Replaces a checkpoint atomically. It survives a power loss when this returns.
    package func write(_ offsets: [TopicPartition: Offset], _ checkpoint: OffsetCheckpoint) throws(LogError) {
        try self.write(offsets.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }, checkpoint)
    }

    /// Replaces a checkpoint atomically, with its lines in this order. It survives a power loss when this returns.
    package func write(
        _ offsets: [(partition: TopicPartition, offset: Offset)], _ checkpoint: OffsetCheckpoint
    ) throws(LogError) {
        try self.replace(checkpoint.rawValue, with: OffsetCheckpoint.encode(offsets))
    }

    /// The clean shutdown file, or nil if there is none. All logs must be recovered then.
    package func cleanShutdownMark() throws(LogError) -> CleanShutdownMark? {
        do {
            return try self.read(CleanShutdownMark.name, bytesMax: CleanShutdownMark.bytesMax) { CleanShutdownMark($0) }
        } catch {
            // No broker writes such a file.
            guard error.cause?.errno == EFBIG else { throw error }
            return nil
        }
    }

    /// Deletes the clean shutdown file. Call it after reading the file and before opening a log, so that a later crash
    /// is detected. The deletion survives a power loss when this returns.
    package func removeCleanShutdownMark() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.removeIfPresent("\(self.path)/\(CleanShutdownMark.name)")
            try self.fileSystem.synchronizeDirectory(self.path)
        }
    }

    /// Writes the clean shutdown file, and removes the journal. Call it after all logs were closed and the checkpoints written.
    /// Both survive a power loss when this returns.
    package func write(_ mark: CleanShutdownMark) throws(LogError) {
        try self.replace(CleanShutdownMark.name, with: mark.encode())
        try self.removeJournal()
    }

    /// Survives a power loss when it returns.
    func removeJournal() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            guard try self.fileSystem.attributes(self.journal.folder) != nil else { return }
            try self.fileSystem.removeTree(self.journal.folder)
            try self.fileSystem.synchronizeDirectory(self.path)
        }
    }

    /// The free and total space of the volume.
    package func volume() throws(LogError) -> FileSystemPort.Volume {
        try LogError.storage { () throws(FileSystemError) in try self.fileSystem.volume(of: self.path) }
    }
}

extension LogError {
    /// Whether the error takes a log directory offline, in contrast to invalid contents and a lack of descriptors.
    package var isDirectoryFailure: Bool { self.code == .storage && self.cause?.isForWantOfDescriptors != true }
}
