import Core
import System
import Wire

/// Records that a log was truncated below the recovery point that the checkpoint of the log directory may still have.
///
/// Until everything up to the old recovery point is durable again, the checkpoint must not be used: after a crash,
/// recovery would skip records that were appended after the truncation. Kafka rewrites the checkpoint of the whole
/// directory at each truncation. This file in the partition directory, which Kafka ignores, does the same for a single
/// log.
///
/// Format: like the checkpoints, with one line `recoveryPoint ceiling`.
struct LoweredRecoveryPoint: Hashable, Sendable {
    /// Everything below was durable at the time of the truncation.
    var recoveryPoint: Offset
    /// The largest recovery point that the checkpoint may have.
    var ceiling: Offset

    static let name = "lowered-recovery-point"
    private static let bytesMax = 4096

    /// Reads the file of the directory, or returns nil if there is none. If it is damaged, nothing counts as durable.
    static func read(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) -> LoweredRecoveryPoint? {
        guard let bytes = try fileSystem.contents(of: "\(folder)/\(Self.name)", maxBytes: Self.bytesMax) else {
            return nil
        }
        guard let line = CheckpointText.decode(bytes)?.first, line.count == 2, let recoveryPoint = Int64(line[0]),
            let ceiling = Int64(line[1])
        else { return LoweredRecoveryPoint(recoveryPoint: 0, ceiling: Offset(.max)) }
        return LoweredRecoveryPoint(recoveryPoint: Offset(recoveryPoint), ceiling: Offset(ceiling))
    }

    /// Replaces the file. It survives a power loss when this returns.
    func write(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) {
        try fileSystem.replaceContents(
            of: "\(folder)/\(Self.name)", with: CheckpointText.encode(["\(self.recoveryPoint) \(self.ceiling)"]))
    }

    static func remove(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) {
        try fileSystem.removeIfPresent("\(folder)/\(Self.name)")
    }
}

extension PartitionLog {
    /// Lowers the recovery point to the log end offset, and writes the file if the checkpoint may have a higher one.
    /// Blocks on the disk if it does.
    func lowerRecoveryPoint() throws(LogError) {
        guard self.recoveryPoint > self.logEndOffset else { return }
        let lowered = LoweredRecoveryPoint(
            recoveryPoint: min(self.logEndOffset, self.lowered?.recoveryPoint ?? self.logEndOffset),
            ceiling: max(self.recoveryPoint, self.lowered?.ceiling ?? self.recoveryPoint))
        try LogError.storage { () throws(FileSystemError) in try lowered.write(folder: self.folder, self.fileSystem) }
        self.lowered = lowered
        self.recoveryPoint = self.logEndOffset
    }

    /// Deletes the file when the checkpoint is valid again.
    func forgetLoweredRecoveryPoint() throws(LogError) {
        guard let lowered = self.lowered, self.recoveryPoint >= lowered.ceiling else { return }
        try self.changeFolder { folder, fileSystem in try LoweredRecoveryPoint.remove(folder: folder, fileSystem) }
        self.lowered = nil
    }
}
