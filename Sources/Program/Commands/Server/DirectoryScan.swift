import Configuration
import Core
import Log
import System

/// What the log directories of a node mean for its start. Reads them without changing or locking them.
struct DirectoryScan {
    private(set) var formatted: [String] = []
    /// Missing directories, and those without `meta.properties`.
    private(set) var unformatted: [String] = []
    private(set) var unreadable: [(path: String, reason: String)] = []
    private(set) var clusterID: String?
    /// What prevents the start, other than that no directory is formatted yet.
    private(set) var problems: [String] = []
    private(set) var warnings: [String] = []

    init(_ configuration: BrokerConfiguration) {
        let metadata = configuration.metadataLog.directory
        for path in configuration.roles.contains(.broker) ? configuration.allDirectories : [metadata] {
            self.read(path)
        }
        do throws(StorageFormatError) {
            let found = try FormattedDirectories.read(self.formatted, fileSystem: PosixFileSystem())
            self.problems += found.problems
            self.clusterID = found.first?["cluster.id"]
            if let id = found.first?["node.id"], id != "\(configuration.nodeID)" {
                self.problems.append("the directories belong to node \(id), not \(configuration.nodeID)")
            }
        } catch {
            self.problems.append("\(error)")
        }
        let hasNoLogDirectory = configuration.log.directories.allSatisfy { path in
            self.unreadable.contains { $0.path == path }
        }
        for (path, reason) in self.unreadable {
            if path == metadata || hasNoLogDirectory {
                self.problems.append(reason)
            } else {
                self.warnings.append("\(reason); the node starts with this directory offline")
            }
        }
    }

    private mutating func read(_ path: String) {
        do {
            let found = try FormattedDirectories.read([path], fileSystem: PosixFileSystem())
            if found.first != nil {
                self.formatted.append(path)
            } else if try PosixFileSystem().attributes(path)?.isDirectory == false {
                self.unreadable.append((path, "\(path) is not a directory"))
            } else {
                self.unformatted.append(path)
            }
        } catch {
            self.unreadable.append((path, "\(error)"))
        }
    }
}
