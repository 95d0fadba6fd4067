import Configuration
import FoundationEssentials
import Glibc

/// Reads and replaces the small files of a cluster's directory.
enum ClusterFiles {
    /// Empty if the file is missing.
    static func bytes(_ file: String) -> [UInt8] { Array(FileManager.default.contents(atPath: file) ?? Data()) }

    /// Empty if the file is invalid. Its node does not start then, and says why.
    static func properties(_ bytes: [UInt8]) -> Properties {
        do {
            return try PropertyFile.parse(bytes, file: "server.properties")
        } catch {
            return Properties()
        }
    }

    /// The path without links and dots; unchanged if it does not exist.
    static func resolved(_ path: String) -> String {
        guard let text = realpath(path, nil) else { return path }
        defer { free(text) }
        return String(cString: text)
    }

    /// After kill -9 or a power loss, the file has its old contents or the new ones. It keeps its mode, because configs
    /// may contain passwords.
    static func replace(_ file: String, with contents: @autoclosure () throws -> Data) throws(LocalClusterError) {
        let draft = URL(filePath: "\(file).new")
        do {
            var old = stat()
            let mode = stat(file, &old) == 0 ? old.st_mode & 0o777 : 0o644
            // A crash may have left one.
            unlink(draft.path)
            let descriptor = creat(draft.path, 0o600)
            guard descriptor >= 0 else { throw self.lastError }
            close(descriptor)
            // Foundation flushes what it writes.
            try contents().write(to: draft)
            guard chmod(draft.path, mode) == 0, rename(draft.path, file) == 0 else { throw self.lastError }
        } catch {
            throw LocalClusterError(.folder, "cannot write \(file): \(FileFailure.reason(error))")
        }
    }

    private static var lastError: LocalClusterError { LocalClusterError(.folder, String(cString: strerror(errno))) }
}
