import Log
import SimulatedStorage
import System

/// The log directories of a broker at one instant, as a snapshot of its volumes has them.
package struct DiskCopy {
    private let directories: [String]
    private let files: [(path: String, content: [UInt8])]

    package init(of node: SimulatedNode, withMetadata: Bool = false) {
        self.directories = node.shape.logDirectories + (withMetadata ? [ClusterShape.metadataDirectory] : [])
        let paths = self.directories.flatMap { root in node.disk.files(under: root).filter { $0.hasPrefix(root + "/") }
        }
        self.files = paths.map { ($0, node.disk.content(of: $0) ?? []) }
    }

    /// Replaces the directories of a stopped node by the copy, durably.
    package func restore(on node: SimulatedNode) {
        precondition(node.shape.hasMetadataDirectory, "the checks need a metadata log that never goes back")
        precondition(!node.isRunning, "the node must be stopped")
        node.world.note(.fault, "\(node.machine.name) gets an older copy of its disk")
        node.prepareNewDisk(for: self.directories)
        do throws(FileSystemError) {
            for path in self.directories { try node.disk.removeTree(path) }
            for (path, content) in self.files { try self.write(content, to: path, on: node.disk) }
        } catch {
            preconditionFailure("cannot restore the disk of node \(node.id): \(error)")
        }
    }

    /// A disk with the copy as a start finds it: its segments have the records that a power loss has left only in a journal.
    func replayed() -> SimulatedFileSystem {
        let disk = SimulatedFileSystem()
        do {
            for (path, content) in self.files { try self.write(content, to: path, on: disk) }
            for path in self.directories {
                try LogDirectory(path: path, cache: OpenFileCache(fileSystem: disk, capacity: 8)).replayJournal()
            }
        } catch {
            preconditionFailure("cannot replay a journal: \(error)")
        }
        return disk
    }

    private func write(_ content: [UInt8], to path: String, on disk: SimulatedFileSystem) throws(FileSystemError) {
        let folder = FileSystemPort.parent(of: path)
        for directory in [FileSystemPort.parent(of: folder), folder] where directory != "/" {
            guard try disk.attributes(directory) == nil else { continue }
            try disk.createDirectory(directory)
            try disk.synchronizeDirectory(FileSystemPort.parent(of: directory))
        }
        let file = try disk.open(path, .createNew)
        try file.write(content, at: 0)
        try file.synchronize()
        try disk.synchronizeDirectory(folder)
    }
}
