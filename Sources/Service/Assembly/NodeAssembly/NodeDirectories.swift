import Configuration
import Core
import Log
import Metadata
import Replicas
import Serving
import System

/// The locked directories of a node. Each is formatted for this node, writable, and has an id of its own.
struct NodeDirectories {
    let clusterID: String
    let metadataDirectory: LogDirectory
    let metadataDirectoryID: KafkaUUID
    /// The working entries of `log.dirs`; none without the broker role.
    private(set) var logDirectories: [LogDirectory] = []
    /// The entries of `log.dirs` that cannot be read or written.
    private(set) var offlinePaths: [String] = []

    /// Opens the directories. A `meta.properties` without `directory.id` gets one, which survives a power loss when this
    /// returns.
    ///
    /// Throws if the metadata directory cannot be used, or if a directory is in use or not what the configuration says.
    init(_ configuration: BrokerConfiguration, platform: NodePlatform, log: Logger) throws(LogError) {
        var opener = DirectoryOpener(
            cache: OpenFileCache(fileSystem: platform.fileSystem, capacity: platform.openFilesMax),
            nodeID: configuration.nodeID, log: log, random: SeededRandom(seed: ~platform.seed))
        let metadata = try opener.open(configuration.metadataLog.directory)
        self.clusterID = metadata.clusterID
        self.metadataDirectory = metadata.directory
        self.metadataDirectoryID = metadata.id
        try opener.checkMetadataLog(in: metadata.directory.path)
        guard configuration.roles.contains(.broker) else { return }
        var spellings: [String: String] = [:]
        for path in configuration.log.directories {
            do throws(LogError) {
                let resolved = try opener.resolved(path)
                if let other = spellings.updateValue(path, forKey: resolved) {
                    throw LogError(.corruptFile, "log.dirs has the same directory twice: \(other) and \(path)")
                }
                if try resolved == opener.resolved(metadata.directory.path) {
                    self.logDirectories.append(metadata.directory.spelled(path))
                } else {
                    let directory = try opener.open(path).directory
                    try opener.checkNoMetadataLog(in: path, expectedIn: metadata.directory.path)
                    self.logDirectories.append(directory)
                }
            } catch {
                guard error.isDirectoryFailure else { throw error }
                LogStore.logFailure(of: path, error.message, to: log)
                self.offlinePaths.append(path)
            }
        }
    }
}

/// Opens directories one after the other, and compares each with the earlier ones.
private struct DirectoryOpener {
    struct Opened {
        let directory: LogDirectory
        let clusterID: String
        let id: KafkaUUID
    }

    let cache: OpenFileCache
    let nodeID: NodeID
    let log: Logger
    var random: SeededRandom
    var opened: [Opened] = []

    mutating func open(_ path: String) throws(LogError) -> Opened {
        // A missing directory is not created, because its disk may not be mounted.
        _ = try self.resolved(path)
        let directory = try LogDirectory(path: path, cache: self.cache)
        guard var properties = try directory.metaProperties() else {
            throw LogError(
                .corruptFile,
                "\(path) is not formatted; run 'apus storage format -t ID -c FILE' first if it is new, or mount its disk"
            )
        }
        try self.check(properties, of: path)
        try directory.checkWritable()
        let id = properties.directoryID ?? .random(using: &self.random)
        if properties.directoryID == nil {
            properties.directoryID = id
            try directory.write(properties)
            self.log.info("added directory.id to meta.properties", ["directory": LogValue(path), "id": LogValue(id)])
        }
        let result = Opened(directory: directory, clusterID: properties.clusterID, id: id)
        self.opened.append(result)
        return result
    }

    private func check(_ properties: MetaProperties, of path: String) throws(LogError) {
        guard properties.nodeID == self.nodeID else {
            throw LogError(
                .corruptFile,
                "\(path) belongs to node \(properties.nodeID), not \(self.nodeID); check node.id and log.dirs")
        }
        if let first = self.opened.first, first.clusterID != properties.clusterID {
            throw LogError(
                .corruptFile,
                "\(path) belongs to cluster \(properties.clusterID), but \(first.directory.path) to \(first.clusterID)")
        }
        guard let id = properties.directoryID else { return }
        if DirectoryID.isReserved(id) {
            throw LogError(
                .corruptFile, "\(path)/meta.properties has the reserved directory.id \(id); remove that line")
        }
        if let other = self.opened.first(where: { $0.id == id }) {
            throw LogError(
                .corruptFile,
                "\(other.directory.path) and \(path) have the same directory.id, so one is a copy of the other; remove "
                    + "the copy from log.dirs, or that line from its meta.properties")
        }
    }

    /// The one spelling of a directory. Throws `corruptFile` if it does not exist.
    func resolved(_ path: String) throws(LogError) -> String {
        do throws(FileSystemError) {
            if try self.cache.fileSystem.attributes(path) != nil { return try self.cache.fileSystem.resolved(path) }
        } catch {
            throw LogError(error)
        }
        throw LogError(
            .corruptFile,
            "\(path) does not exist and is not formatted; mount its disk, or run 'apus storage format -t ID -c FILE'")
    }

    /// A metadata log that is out of reach must not be replaced by an empty one.
    func checkMetadataLog(in path: String) throws(LogError) {
        let folder = "\(path)/\(Log.MetadataLog.folderName)"
        do throws(FileSystemError) {
            let fileSystem = self.cache.fileSystem
            if try !fileSystem.isBrokenLink(folder), try fileSystem.attributes(folder)?.isDirectory != false { return }
        } catch {
            throw LogError(error)
        }
        throw LogError(.corruptFile, "\(folder) must be a directory, but is a file or a broken symbolic link")
    }

    /// The metadata log is in another directory after the entries of `log.dirs` were reordered.
    func checkNoMetadataLog(in path: String, expectedIn expected: String) throws(LogError) {
        let folder = "\(path)/\(Log.MetadataLog.folderName)"
        do throws(FileSystemError) {
            if try self.cache.fileSystem.attributes(folder) == nil { return }
        } catch {
            throw LogError(error)
        }
        throw LogError(
            .corruptFile,
            "found \(folder), but the metadata log is configured to be in \(expected); set metadata.log.dir, or move "
                + "that directory")
    }
}
