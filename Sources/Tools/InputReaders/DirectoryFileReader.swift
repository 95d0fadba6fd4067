import Core
import Log
import SimulatedStorage
import System
import Wire

/// Reads the small files of a log directory, and the names that are found in one.
///
/// Shape: a byte that chooses the file, then its content. Checksums are made right.
enum DirectoryFileReader {
    private static let folder = "/logs"

    static func read(_ input: ByteSlice) {
        guard let (choice, content) = input.choiceAndRest else { return }
        do {
            switch choice {
            case 0: self.readNames(content.text)
            case 1: _ = try BootstrapCheckpoint(decoding: RepairedChecksums.ofLog(content))
            case 2: _ = try ProducerSnapshotFile.decode(RepairedChecksums.ofProducerSnapshot(content))
            case 3:
                let directory = try self.directory(with: "meta.properties", content)
                if let properties = try directory.metaProperties() { try directory.write(properties) }
            case 4: _ = try self.directory(with: ".kafka_cleanshutdown", content).cleanShutdownMark()
            case 5:
                if let state = try QuorumState.read(
                    folder: self.folder, try self.directory(with: QuorumState.fileName, content))
                {
                    try self.checkWriting(state)
                }
            case 6:
                let folder = PartitionFolder(TopicPartition(topic: "topic", partition: 0))
                _ = try self.directory(with: "\(folder.name)/\(PartitionMetadata.name)", content).topicID(of: folder)
            default: try self.readOffsets(OffsetCheckpoint.recoveryPoint, content)
            }
        } catch {
            // Refused, as it may be.
        }
    }

    private static func readNames(_ text: String) {
        if let folder = PartitionFolder(name: text) {
            let renamed = folder.renamed(to: .deleted, id: KafkaUUID(high: 1, low: 2))
            precondition(PartitionFolder(name: renamed.name)?.state == .deleted, "\(renamed.name) is not a folder name")
        }
        _ = SegmentFileName.parse(text)
        _ = SnapshotID(fileName: text)
    }

    private static func readOffsets(_ checkpoint: OffsetCheckpoint, _ content: ByteSlice) throws {
        let directory = try self.directory(with: checkpoint.rawValue, content)
        let offsets = try directory.offsets(checkpoint)
        try directory.write(offsets, checkpoint)
        let again = try directory.offsets(checkpoint)
        precondition(again == offsets, "a checkpoint is read as another once it is written")
    }

    private static func checkWriting(_ state: QuorumState) throws {
        let directory = try LogDirectory(
            path: self.folder, cache: OpenFileCache(fileSystem: SimulatedFileSystem(), capacity: 10))
        try state.write(folder: self.folder, directory)
        let again = try QuorumState.read(folder: self.folder, directory)
        precondition(again == state, "a vote is read as another once it is written")
    }

    private static func directory(with name: String, _ content: ByteSlice) throws -> LogDirectory {
        let fileSystem = SimulatedFileSystem()
        let directory = try LogDirectory(
            path: self.folder, cache: OpenFileCache(fileSystem: fileSystem, capacity: 10))
        let path = "\(self.folder)/\(name)"
        let parent = FileSystemPort.parent(of: path)
        if parent != self.folder { try fileSystem.createDirectory(parent) }
        try fileSystem.open(path, .createNew).write(content.array, at: 0)
        return directory
    }
}
