import Chaos
import Configuration
import FoundationEssentials
import Glibc

/// The default directory of a demo.
enum DemoFolder {
    /// For the help of the commands.
    static func description(_ name: String) -> String {
        ".local/\(name), or apus-UID/\(name) in the temporary directory if that cannot be written"
    }

    /// The absolute path of `.local/NAME` if nodes can use it, and otherwise a path in the temporary directory. Every
    /// call gives the same path, so a demo finds the cluster that an earlier one has left running.
    ///
    /// - Throws: `CommandFailure` if neither can be used.
    static func path(_ name: String) throws(CommandFailure) -> String {
        if let here = self.workingDirectory(), LocalCluster.fitsIntoConfigs(here) {
            let base = here == "/" ? "" : here
            let nearest = ["\(base)/.local/\(name)", "\(base)/.local"].first { path in
                var status = stat()
                return lstat(path, &status) == 0
            }
            if self.isWritable(nearest ?? base) { return "\(base)/.local/\(name)" }
        }
        return "\(try self.privateTemporaryDirectory())/\(name)"
    }

    /// Nil if the directory has been deleted.
    private static func workingDirectory() -> String? {
        guard let path = getcwd(nil, 0) else { return nil }
        defer { free(path) }
        return String(validatingCString: path)
    }

    /// Tries it, because `access` tells root that `/proc` is writable.
    private static func isWritable(_ folder: String) -> Bool {
        let probe = "\(folder)/.apus-\(getpid())"
        guard mkdir(probe, 0o700) == 0 else { return false }
        rmdir(probe)
        return true
    }

    /// Other users can create entries in the temporary directory, so an existing one must prove to be this user's.
    private static func privateTemporaryDirectory() throws(CommandFailure) -> String {
        let path = "\(FileManager.default.temporaryDirectory.path)/apus-\(geteuid())"
        let advice = "run the command in a directory that you can write, or set TMPDIR to one"
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else {
            let reason = String(cString: strerror(errno))
            throw CommandFailure("cannot create \(path): \(reason); \(advice)")
        }
        var status = stat()
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == geteuid(),
            status.st_mode & 0o022 == 0
        else {
            throw CommandFailure("\(path) is not a directory that only you can write; \(advice)")
        }
        return path
    }
}
