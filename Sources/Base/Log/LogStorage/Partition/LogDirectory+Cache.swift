import System

/// An empty file says that a partition directory is only a cache of the object store. A broker needs it at its start, before
/// it has metadata, to choose between two directories of one partition.
extension LogDirectory {
    /// The name of the file.
    package static let cacheMarkName = "cloud.cache"

    /// When this returns, the mark survives a power loss if its directory does.
    package func markAsCache(_ folder: PartitionFolder) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            _ = try self.fileSystem.open("\(self.path(of: folder))/\(Self.cacheMarkName)", .createNew)
            try self.fileSystem.synchronizeDirectory(self.path(of: folder))
        }
    }

    /// Whether a log that is not open has a segment with any bytes.
    package func hasBatches(in folder: PartitionFolder) throws(LogError) -> Bool {
        let path = self.path(of: folder)
        return try LogError.storage { () throws(FileSystemError) in
            for entry in try self.fileSystem.list(path) where SegmentFileName.parse(entry.name)?.kind == .log {
                if try self.fileSystem.attributes("\(path)/\(entry.name)")?.size != 0 { return true }
            }
            return false
        }
    }

    package func isCache(_ folder: PartitionFolder) throws(LogError) -> Bool {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.attributes("\(self.path(of: folder))/\(Self.cacheMarkName)") != nil
        }
    }
}
