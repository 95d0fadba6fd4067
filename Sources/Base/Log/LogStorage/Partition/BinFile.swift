package import Core
import System
import Wire

/// The files in a partition directory with which its records return from the bin. Kafka ignores them.
///
/// Format: like the checkpoints, with one line of offsets.
package enum BinFile: String, Sendable {
    /// Of a deleted log: recovery point, high watermark and log start offset. The checkpoints give its name to a namesake.
    case offsets = "bin-offsets"
    /// Of a log with a lowered retention: the id of its entry in the bin, and until that is undone, the earlier log start offset.
    case start = "bin-start"

    /// Empty if there is no valid file.
    fileprivate func read(in folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) -> [Offset] {
        let bytes = try fileSystem.contents(of: "\(folder)/\(self.rawValue)", maxBytes: 4096)
        let words: [Substring] = bytes.flatMap { CheckpointText.decode($0)?.first } ?? []
        return words.compactMap { Int64($0) }.map { Offset($0) }
    }

    fileprivate func write(_ offsets: [Offset], in folder: String, _ fileSystem: FileSystemPort, durable: Bool)
        throws(FileSystemError)
    {
        let line = offsets.map { "\($0)" }.joined(separator: " ")
        try fileSystem.replaceContents(
            of: "\(folder)/\(self.rawValue)", with: CheckpointText.encode([line]), durable: durable)
    }
}

extension LogDirectory {
    /// Empty if there is no valid file.
    package func offsets(_ file: BinFile, of folder: PartitionFolder) throws(LogError) -> [Offset] {
        try LogError.storage { () throws(FileSystemError) in try file.read(in: self.path(of: folder), self.fileSystem) }
    }

    /// Writes `BinFile.offsets`. It survives kill -9; without it, the whole log is recovered.
    package func setBinnedOffsets(_ offsets: [Offset], of folder: PartitionFolder) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try BinFile.offsets.write(offsets, in: self.path(of: folder), self.fileSystem, durable: false)
        }
    }

    /// Removes `BinFile.offsets`. That survives a power loss when this returns.
    package func removeBinnedOffsets(of folder: PartitionFolder) throws(LogError) {
        let path = self.path(of: folder)
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.removeIfPresent("\(path)/\(BinFile.offsets.rawValue)")
            try self.fileSystem.synchronizeDirectory(path)
        }
    }

    /// Lowers the stored start of a closed log, and notes that for the entry `binID`. Both survive a power loss when this returns.
    package func lowerStart(of folder: PartitionFolder, to start: Offset, binID: Offset) throws(LogError) {
        let path = self.path(of: folder)
        try LogError.storage { () throws(FileSystemError) in
            try LogStartFile.write(start, folder: path, self.fileSystem)
            try BinFile.start.write([binID], in: path, self.fileSystem, durable: true)
        }
    }
}

extension PartitionLog {
    /// Advances the log start offset past the `count` oldest segments, but keeps them. See `advanceLogStart` for what survives.
    package func hideSegments(_ count: Int) throws(LogError) {
        if count > 0 { _ = try self.advanceLogStart(to: self.endOffset(ofSegment: count - 1)) }
    }

    /// Queues `BinFile.start`, unless the entry has it. It survives a power loss before a later log start offset does.
    func noteBinnedStart() throws(LogError) {
        guard let id = self.configuration.binID else { return }
        let start = self.logStartOffset
        try self.changeFolder { folder, fileSystem in
            guard try BinFile.start.read(in: folder, fileSystem).first != id else { return }
            try BinFile.start.write([id, start], in: folder, fileSystem, durable: true)
        }
    }
}
