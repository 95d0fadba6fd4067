import Glibc

/// The file system of the operating system.
public final class PosixFileSystem: FileSystemPort, @unchecked Sendable {
    // Unchecked: adds no state to the base class.

    /// Permissions before the umask, which decides only about the group. The files have records and secrets.
    private static let fileMode: mode_t = 0o660
    private static let directoryMode: mode_t = 0o770
    /// `F_OFD_SETLK`, which Glibc declares only for `_GNU_SOURCE`.
    private static let setOpenFileLock: Int32 = 37
    /// `O_NOATIME`, which Glibc declares only for `_GNU_SOURCE`.
    private static let noAccessTime: Int32 = 0o1000000

    /// Closes its file at once, so that the next owner can take the lock.
    private final class LockFile: Sendable {
        let descriptor: Int32

        init(descriptor: Int32) { self.descriptor = descriptor }

        deinit { _ = Glibc.close(self.descriptor) }
    }

    public override func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> OpenFile {
        FileCalls.check()
        let flags =
            switch mode {
            case .readOnly: O_RDONLY
            case .readWrite: O_RDWR
            case .createIfAbsent: O_RDWR | O_CREAT
            case .createNew: O_RDWR | O_CREAT | O_EXCL
            case .createOrTruncate: O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW
            }
        if mode == .createOrTruncate, try self.isLink(path) { try self.remove(path) }
        let descriptor = try Self.descriptor(path, flags)
        // A read that updates the access time waits for the journal. The call fails for the file of another user.
        _ = fcntl(descriptor, F_SETFL, Self.noAccessTime)
        return PosixFile(path: path, descriptor: descriptor)
    }

    private static func descriptor(_ path: String, _ flags: Int32) throws(FileSystemError) -> Int32 {
        while true {
            let descriptor = Glibc.open(path, flags | O_CLOEXEC, Self.fileMode)
            if descriptor >= 0 { return descriptor }
            let error = FileSystemError(.open, errno: Glibc.errno, path: path)
            guard error.errno == EINTR else { throw error }
        }
    }

    private static func check(
        _ result: Int32, _ operation: FileSystemError.Operation, _ path: String
    ) throws(FileSystemError) {
        if result != 0 { throw FileSystemError(operation, errno: Glibc.errno, path: path) }
    }

    public override func rename(_ source: String, to target: String) throws(FileSystemError) {
        FileCalls.check()
        try Self.check(Glibc.rename(source, target), .rename, source)
    }

    public override func remove(_ path: String) throws(FileSystemError) {
        FileCalls.check()
        try Self.check(unlink(path), .remove, path)
    }

    public override func createDirectory(_ path: String) throws(FileSystemError) {
        FileCalls.check()
        try Self.check(mkdir(path, Self.directoryMode), .createDirectory, path)
    }

    public override func removeDirectory(_ path: String) throws(FileSystemError) {
        FileCalls.check()
        try Self.check(rmdir(path), .removeDirectory, path)
    }

    public override func synchronizeDirectory(_ path: String) throws(FileSystemError) {
        FileCalls.check()
        let descriptor = try Self.descriptor(path, O_RDONLY | O_DIRECTORY)
        let result = fsync(descriptor)
        let failure = Glibc.errno
        // Errors can be ignored, because nothing was written through this descriptor.
        _ = close(descriptor)
        guard result == 0 else { throw FileSystemError(.synchronizeDirectory, errno: failure, path: path) }
    }

    public override func list(_ path: String) throws(FileSystemError) -> [Entry] {
        FileCalls.check()
        guard let directory = opendir(path) else { throw FileSystemError(.list, errno: Glibc.errno, path: path) }
        defer { closedir(directory) }
        var entries: [Entry] = []
        while true {
            Glibc.errno = 0
            guard let entry = readdir(directory) else { break }
            let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                pointer.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name == "." || name == ".." { continue }
            var isDirectory = entry.pointee.d_type == UInt8(DT_DIR)
            if entry.pointee.d_type == UInt8(DT_UNKNOWN) || entry.pointee.d_type == UInt8(DT_LNK) {
                // A link that cannot be followed must not hide the other entries.
                var status = stat()
                isDirectory = stat("\(path)/\(name)", &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
            }
            let isPlainFile = entry.pointee.d_type == UInt8(DT_REG)
            entries.append(Entry(name: name, isDirectory: isDirectory, isPlainFile: isPlainFile))
        }
        guard Glibc.errno == 0 else { throw FileSystemError(.list, errno: Glibc.errno, path: path) }
        return entries.sorted { $0.name < $1.name }
    }

    public override func attributes(_ path: String) throws(FileSystemError) -> Attributes? {
        FileCalls.check()
        var status = stat()
        guard stat(path, &status) == 0 else {
            if Self.isAbsence(Glibc.errno) { return nil }
            throw FileSystemError(.attributes, errno: Glibc.errno, path: path)
        }
        return Attributes(
            size: Int64(status.st_size),
            modified: Int64(status.st_mtim.tv_sec) * 1000 + Int64(status.st_mtim.tv_nsec) / 1_000_000,
            isDirectory: status.st_mode & S_IFMT == S_IFDIR, isRegularFile: status.st_mode & S_IFMT == S_IFREG)
    }

    /// Whether the error means that a path leads nowhere.
    private static func isAbsence(_ errno: Int32) -> Bool { errno == ENOENT || errno == ENOTDIR || errno == ELOOP }

    public override func isLink(_ path: String) throws(FileSystemError) -> Bool {
        FileCalls.check()
        var status = stat()
        guard lstat(path, &status) == 0 else {
            if Self.isAbsence(Glibc.errno) { return false }
            throw FileSystemError(.attributes, errno: Glibc.errno, path: path)
        }
        return status.st_mode & S_IFMT == S_IFLNK
    }

    public override func resolved(_ path: String) throws(FileSystemError) -> String {
        FileCalls.check()
        guard let text = realpath(path, nil) else { throw FileSystemError(.attributes, errno: Glibc.errno, path: path) }
        defer { free(text) }
        return String(cString: text)
    }

    public override func lock(_ path: String) throws(FileSystemError) -> any AnyObject & Sendable {
        FileCalls.check()
        let file = LockFile(descriptor: try Self.descriptor(path, O_RDWR | O_CREAT))
        // One record lock excludes Apus and Kafka. It belongs to the open file, so it also excludes this process. An
        // additional `flock` would conflict with it on NFS.
        var record = Glibc.flock()
        record.l_type = Int16(F_WRLCK)
        record.l_whence = Int16(SEEK_SET)
        var result = fcntl(file.descriptor, Self.setOpenFileLock, &record)
        // Some sandboxes have only locks that belong to the process.
        if result != 0, Glibc.errno == EINVAL { result = fcntl(file.descriptor, F_SETLK, &record) }
        guard result == 0 else {
            let failure = Glibc.errno == EACCES || Glibc.errno == EAGAIN ? EWOULDBLOCK : Glibc.errno
            throw FileSystemError(.lock, errno: failure, path: path)
        }
        if let slash = path.lastIndex(of: "/") { Self.closeToOthers(String(path[...slash])) }
        return file
    }

    /// Hides what Kafka or an earlier release has written to a directory that this process now owns. A power loss may
    /// undo it until the next start.
    private static func closeToOthers(_ directory: String) {
        var status = stat()
        // A sticky directory, such as /tmp, is shared on purpose.
        guard stat(directory, &status) == 0, status.st_mode & 0o007 != 0, status.st_mode & S_ISVTX == 0 else { return }
        // It fails for the root of a volume that belongs to another user. New files are closed there too.
        _ = chmod(directory, status.st_mode & 0o7770)
    }

    public override func volume(of path: String) throws(FileSystemError) -> Volume {
        FileCalls.check()
        var status = statvfs()
        try Self.check(statvfs(path, &status), .volume, path)
        let unit = Int64(status.f_frsize)
        return Volume(total: Int64(status.f_blocks) * unit, usable: Int64(status.f_bavail) * unit)
    }
}
