import Glibc

/// Notices changes of the files of a key store and a trust store without reading them. Blocks on the disk.
struct StoreFiles: Sendable {
    /// Changes if a file is written or replaced, if its permissions change, or if a link points to another file.
    private struct Stamp: Equatable {
        let inode: UInt64
        let size: Int
        let changedSeconds: Int
        let changedNanoseconds: Int

        /// Nil if the file is missing or inaccessible.
        init?(_ path: String) {
            var status = stat()
            guard stat(path, &status) == 0 else { return nil }
            self.inode = UInt64(status.st_ino)
            self.size = status.st_size
            self.changedSeconds = status.st_ctim.tv_sec
            self.changedNanoseconds = status.st_ctim.tv_nsec
        }
    }

    let paths: [String]
    private var read: [Stamp?]
    private var lastSeen: [Stamp?]
    /// The number of calls of `takeChange` until the files are reported again; nil unless reading them has failed.
    private var callsUntilRetry: Int?

    /// Each failure is logged, so retries are rare.
    private static let callsPerRetry = 15

    /// Call it before the files are read, so that no later change is missed.
    init(_ paths: [String]) {
        self.paths = paths
        self.read = paths.map { Stamp($0) }
        self.lastSeen = self.read
    }

    /// For files that have been read already. They may have changed since, so they are reported once. Pipes are left out,
    /// because they cannot be read again.
    init(alreadyRead paths: [String]) {
        let regular = paths.filter { (path: String) -> Bool in
            var status = stat()
            return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        }
        self.init(regular)
        if !regular.isEmpty { self.callsUntilRetry = 1 }
    }

    /// Whether the files differ from those that were read.
    var hasChanged: Bool { self.paths.map { Stamp($0) } != self.read }

    /// The files could not be read. The cause may be temporary, such as a lack of file descriptors.
    mutating func retryLater() { self.callsUntilRetry = Self.callsPerRetry }

    /// Returns true once for each change, when two calls in a row see the same files. A file that is still being written
    /// is not reported.
    mutating func takeChange() -> Bool {
        let current = self.paths.map { Stamp($0) }
        defer { self.lastSeen = current }
        self.callsUntilRetry = self.callsUntilRetry.map { max(0, $0 - 1) }
        guard current != self.read || self.callsUntilRetry == 0, current == self.lastSeen else { return false }
        self.callsUntilRetry = nil
        self.read = current
        return true
    }
}
