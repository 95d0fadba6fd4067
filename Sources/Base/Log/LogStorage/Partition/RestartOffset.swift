import Core
import System
import Wire

/// Records that a tiered follower or future log was restarted at the log start offset of its source.
///
/// A tiered log may start before its first segment, and the checkpoint has the new offset only seconds later. Without this
/// file, which Kafka ignores, a crash in between would leave a log that claims records which the store may never have had.
///
/// Format: like the checkpoints, with one line `offset`.
enum RestartOffset {
    static let name = "restart-offset"

    /// 0 if there is no valid file.
    static func read(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) -> Offset {
        try CheckpointText.offset(in: "\(folder)/\(Self.name)", fileSystem)
    }
}

extension PartitionLog {
    /// Like `truncateFully`. The removal of the leader epochs and the new log start offset survive a power loss, also if
    /// the log is tiered. `synchronizeIdentity` comes first, because the log can join the ISR before its first flush.
    func restart(atLeaderStart offset: Offset) throws(LogError) {
        try self.synchronizeIdentity()
        try self.writeRestartOffset(offset)
        try self.truncateFully(startingAt: offset)
    }

    /// Survives a power loss when it returns. A local log needs no file, because it starts with its first segment.
    func writeRestartOffset(_ offset: Offset) throws(LogError) {
        guard self.configuration.storage != .local || self.storeMark != nil else { return }
        try self.changing { () throws(LogError) in
            try LogError.storage { () throws(FileSystemError) in
                try self.fileSystem.replaceContents(
                    of: "\(self.folder)/\(RestartOffset.name)", with: CheckpointText.encode(["\(offset)"]))
            }
        }
    }
}
