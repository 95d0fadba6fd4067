import Core
import System
import Wire

/// Proves that a controller's metadata log was durable up to an offset, which tells damage from a torn tail.
///
/// The file may lag behind the log, but is never ahead: it is written after a flush, and emptied before a truncation.
/// It is beside the folder of the log, so that an older copy of that folder does not bring its own proof.
///
/// Format: like the checkpoints, with one line `offset epoch checksum`. The numbers have 20 digits, so that each write
/// covers the previous write.
struct FlushedOffset {
    var offset: Offset
    /// The epoch of the record before `offset`.
    var epoch: LeaderEpoch

    static let name = "flushed-offset"
    private static let bytesMax = 4096

    var bytes: [UInt8] {
        let checksum = Array("\(self.offset) \(self.epoch)".utf8).withUnsafeBytes { CRC32C.checksum(of: $0) }
        let fields = ["\(self.offset)", "\(self.epoch)", "\(checksum)"].map {
            String(repeating: "0", count: 20 - $0.count) + $0
        }
        return CheckpointText.encode([fields.joined(separator: " ")])
    }

    static func path(beside folder: String) -> String { "\(FileSystemPort.parent(of: folder))/\(Self.name)" }

    /// Nil if the file is missing, torn or outdated.
    static func read(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) -> FlushedOffset? {
        let path = Self.path(beside: folder)
        guard let attributes = try fileSystem.attributes(path), attributes.isRegularFile,
            attributes.size <= Self.bytesMax, let bytes = try fileSystem.contents(of: path, maxBytes: Self.bytesMax),
            let line = CheckpointText.decode(bytes)?.first, line.count == 3, let offset = Int64(line[0]),
            let epoch = Int32(line[1])
        else { return nil }
        let flushed = FlushedOffset(offset: Offset(offset), epoch: LeaderEpoch(epoch))
        guard ByteSlice(flushed.bytes) == bytes else { return nil }
        // Kafka and earlier releases truncate the log without emptying the file. The offset then has a later epoch.
        guard try fileSystem.attributes("\(folder)/\(LeaderEpochCheckpoint.name)")?.isRegularFile == true,
            let epochs = try LeaderEpochCheckpoint.read(folder: folder, fileSystem),
            let listed = epochs.entries.last(where: { $0.startOffset < flushed.offset })
        else { return flushed }
        return listed.epoch <= flushed.epoch ? flushed : nil
    }

    /// Empties the file if it exists. This survives a power loss when it returns.
    static func clear(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) {
        let path = Self.path(beside: folder)
        guard try fileSystem.attributes(path) != nil else { return }
        let file = try fileSystem.open(path, .readWrite)
        try file.truncate(to: 0)
        try file.synchronize()
    }
}
