import Configuration
import FoundationEssentials
import System

/// The files that come with the program. They are found relative to it, so an installation can be moved.
///
/// | | Installed | Built in a checkout |
/// |---|---|---|
/// | program | `PREFIX/bin` | below `CHECKOUT/.build` |
/// | fault libraries | `PREFIX/lib/apus` | beside the program |
/// | `chaos`, `cluster-configs`, `scripts/kafka` | `PREFIX/share/apus` | `CHECKOUT` |
struct Installation {
    /// The absolute path of this program, without symbolic links.
    let program: String

    init() throws(CommandFailure) {
        guard let program = BundledFiles.program else {
            throw CommandFailure("cannot determine the path of this program: /proc/self/exe cannot be read")
        }
        self.program = program
    }

    /// The absolute path of a shipped file or directory; nil if it is missing.
    ///
    /// - Parameter path: its path in the repository. A program that was copied without its files finds them if the
    ///   working directory is a checkout.
    func file(_ path: String) -> String? {
        var roots = [self.sharedFolder]
        if let build = (self.programFolder + "/").ranges(of: "/.build/").last {
            roots.append(String((self.programFolder + "/")[..<build.lowerBound]))
        }
        if FileManager.default.fileExists(atPath: "Package.swift") {
            roots.append(FileManager.default.currentDirectoryPath)
        }
        return roots.map { "\($0)/\(path)" }.first { FileManager.default.fileExists(atPath: $0) }
    }

    /// The absolute path of a fault library; nil if it is missing.
    func library(_ name: String) -> String? {
        [self.programFolder, self.libraryFolder].map { "\($0)/\(name)" }
            .first { FileManager.default.fileExists(atPath: $0) }
    }

    /// The failure for a `path` that `file` did not find.
    func missingFile(_ path: String) -> CommandFailure {
        CommandFailure(
            "\(self.sharedFolder)/\(path) does not exist; install Apus from its package or with 'make install'")
    }

    /// The failure for a `name` that `library` did not find.
    func missingLibrary(_ name: String) -> CommandFailure {
        CommandFailure(
            "\(name) is neither in \(self.programFolder) nor in \(self.libraryFolder); build it with 'make release', "
                + "or install Apus from its package or with 'make install'")
    }

    private var programFolder: String { Self.parent(of: self.program) }

    private var sharedFolder: String { "\(Self.parent(of: self.programFolder))/share/apus" }

    private var libraryFolder: String { "\(Self.parent(of: self.programFolder))/lib/apus" }

    /// The path without its last component. The root directory is the empty string.
    private static func parent(of path: String) -> String {
        String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
    }
}
