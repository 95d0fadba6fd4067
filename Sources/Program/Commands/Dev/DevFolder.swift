import Chaos
import Configuration
import FoundationEssentials
import Glibc

/// The directory of `apus dev`, locked until the process ends.
///
/// A temporary one has the file `temporary` with its own name, which a copy does not have. The file is
/// written after the lock is taken, so a directory that has it and is not locked was left by a killed process. The
/// next temporary node deletes that directory.
struct DevFolder {
    let path: String
    let isTemporary: Bool

    private static let prefix = "apus-dev-"
    private static let marker = "temporary"

    /// Opens or creates a directory that is kept.
    init(keeping path: String) throws {
        try LocalCluster.check(folder: path)
        guard !FileManager.default.fileExists(atPath: "\(path)/cluster.json") else {
            throw CommandFailure(
                "\(path) has a local cluster; start it with 'apus cluster up', or specify another --dir")
        }
        do {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        } catch {
            throw CommandFailure("cannot create \(path): \(FileFailure.reason(error)); specify another --dir")
        }
        guard FolderLock(path) != nil else {
            let cause = errno == EWOULDBLOCK ? "another 'apus dev' uses it" : String(cString: strerror(errno))
            throw CommandFailure("cannot use \(path): \(cause); specify another --dir")
        }
        // The user wants the data of a killed node.
        if Self.isMarked(path) { try FileManager.default.removeItem(atPath: "\(path)/\(Self.marker)") }
        self.path = path
        self.isTemporary = false
    }

    /// Creates a temporary directory, and deletes those of killed processes.
    init(temporaryFor terminal: Terminal) throws {
        let parent = ClusterCommand.absolute(FileManager.default.temporaryDirectory.path)
        try LocalCluster.check(folder: parent)
        let path = "\(parent)/\(Self.prefix)\(RandomUUID.next())"
        guard mkdir(path, 0o700) == 0, FolderLock(path) != nil else {
            throw CommandFailure(
                "cannot create a directory in \(parent): \(String(cString: strerror(errno))); set TMPDIR, or use --dir")
        }
        self.path = path
        self.isTemporary = true
        try Data(Self.identity(of: path).utf8).write(to: URL(filePath: "\(path)/\(Self.marker)"))
        Self.deleteAbandoned(in: parent, terminal)
    }

    /// Deletes a temporary directory. The node must have ended.
    func close(_ terminal: Terminal) {
        if self.isTemporary { Self.delete(self.path, terminal) }
    }

    private static func deleteAbandoned(in parent: String, _ terminal: Terminal) {
        let names: [String]
        do {
            names = try FileManager.default.contentsOfDirectory(atPath: parent)
        } catch {
            // Some systems let users create entries in the temporary directory, but not list them.
            return
        }
        for name in names where name.hasPrefix(self.prefix) {
            let path = "\(parent)/\(name)"
            guard self.isMarked(path), let lock = FolderLock(path) else { continue }
            defer { lock.release() }
            // Another process may have deleted or kept it before this one had the lock.
            guard self.isMarked(path) else { continue }
            terminal.complain("deleting \(path), the temporary data of a killed 'apus dev'")
            self.delete(path, terminal)
        }
    }

    private static func delete(_ path: String, _ terminal: Terminal) {
        do {
            try FileManager.default.removeItem(atPath: path)
        } catch {
            terminal.complain("warning: cannot delete \(path): \(FileFailure.reason(error))")
        }
    }

    /// Whether this user's `apus dev` has created this very directory as a temporary one.
    private static func isMarked(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR && status.st_uid == geteuid()
            && FileManager.default.contents(atPath: "\(path)/\(self.marker)") == Data(self.identity(of: path).utf8)
    }

    private static func identity(of path: String) -> String { "\(URL(filePath: path).lastPathComponent)\n" }
}
