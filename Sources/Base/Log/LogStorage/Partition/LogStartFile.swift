import Core
import System
import Wire

/// The log start offset of a durable log. The checkpoint of the log directory has it only seconds later, and a crash in between
/// would bring deleted records back. Kafka ignores the file.
///
/// Format: like the checkpoints, with one line `offset`.
enum LogStartFile {
    static let name = "log-start-offset"

    /// 0 if there is no valid file.
    static func read(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) -> Offset {
        try CheckpointText.offset(in: "\(folder)/\(Self.name)", fileSystem)
    }

    /// Survives a power loss when it returns.
    static func write(_ offset: Offset, folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) {
        try fileSystem.replaceContents(of: "\(folder)/\(Self.name)", with: CheckpointText.encode(["\(offset)"]))
    }
}

extension PartitionLog {
    /// Lets the file follow a truncation below the log start offset. That survives a power loss when this returns.
    func lowerStartFile() throws(LogError) {
        let start = self.logStartOffset
        try self.changeFolder { folder, fileSystem in
            guard try LogStartFile.read(folder: folder, fileSystem) > start else { return }
            try LogStartFile.write(start, folder: folder, fileSystem)
        }
    }
}
