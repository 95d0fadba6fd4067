import System

/// An empty file says that a replica was created while a log directory was offline, which may still have an earlier log of
/// the partition. It explains two directories of one partition at a start, so that the metadata may choose between them.
extension LogDirectory {
    package static let recreatedMarkName = "replica.recreated"

    /// When this returns, the mark survives a power loss if its directory does.
    package func markAsRecreated(_ folder: PartitionFolder) throws(LogError) {
        guard try !self.isRecreated(folder) else { return }
        try LogError.storage { () throws(FileSystemError) in
            _ = try self.fileSystem.open("\(self.path(of: folder))/\(Self.recreatedMarkName)", .createNew)
            try self.fileSystem.synchronizeDirectory(self.path(of: folder))
        }
    }

    /// Does nothing without the mark or the directory. After a power loss, the mark may be back.
    package func removeRecreatedMark(_ folder: PartitionFolder) throws(LogError) {
        guard try self.isRecreated(folder) else { return }
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.remove("\(self.path(of: folder))/\(Self.recreatedMarkName)")
        }
    }

    package func isRecreated(_ folder: PartitionFolder) throws(LogError) -> Bool {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.attributes("\(self.path(of: folder))/\(Self.recreatedMarkName)") != nil
        }
    }
}
