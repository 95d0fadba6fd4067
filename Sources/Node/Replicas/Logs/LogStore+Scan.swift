package import Core
package import Log
import Metadata
import System

/// What the log directories contain at the start. The scan changes nothing, so a refused start leaves no traces.
extension LogStore {
    /// A log directory at the start.
    package struct Opened: Sendable {
        package let directory: LogDirectory
        package let id: KafkaUUID
        let mark: CleanShutdownMark?
        /// See `LogDirectory.recoveryPlan`.
        let recoveryPlan: String?
        let appliedMetadata: MetadataPosition?
        let recoveryPoints: [TopicPartition: Offset]
        let highWatermarks: [TopicPartition: Offset]
        let logStarts: [TopicPartition: Offset]
        let compactedEnds: [TopicPartition: Offset]
        /// The entries with the name of a current partition directory.
        private(set) var contents: [TopicPartition: FolderContent] = [:]
        /// The directories whose deletion was interrupted, and the future logs whose creation was.
        private(set) var deleted: [PartitionFolder] = []
        /// The logs that were being moved into this log directory.
        private(set) var futures: [(id: TopicIDPartition, folder: PartitionFolder)] = []
        /// Logs without records whose partition also has a log in another log directory. A disk failure during their
        /// creation leaves them behind. A second log of a cloud partition is redundant too.
        fileprivate(set) var redundant: Set<TopicPartition> = []
        /// Logs that were created while the log directory with another log of their partition was offline.
        fileprivate(set) var recreated: Set<TopicPartition> = []

        var isClean: Bool { self.mark != nil }

        /// The partitions with segments or a topic id.
        var logs: Set<TopicPartition> {
            Set(self.contents.keys.filter { self.topicID(of: $0) != nil || self.contents[$0] == .unidentified })
        }

        /// Throws `storage` if the directory cannot be used, and `corruptFile` if an operator must decide.
        init(_ directory: LogDirectory, clusterID: String, nodeID: NodeID, log: Logger) throws(LogError) {
            self.directory = directory
            self.id = try Self.id(of: directory, clusterID: clusterID, nodeID: nodeID)
            self.mark = try directory.cleanShutdownMark()
            self.recoveryPlan = try directory.recoveryPlan()
            let applied = try directory.appliedMetadata()
            self.appliedMetadata = applied.flatMap { MetadataPosition(text: $0.position, plan: $0.plan) }
            self.recoveryPoints = try directory.offsets(.recoveryPoint, reportingTo: log)
            self.highWatermarks = try directory.offsets(.highWatermark, reportingTo: log)
            self.logStarts = try directory.offsets(.logStart, reportingTo: log)
            self.compactedEnds = try directory.offsets(.compacted, reportingTo: log)
            for folder in try directory.partitionFolders() { try self.add(folder, log: log) }
        }

        func topicID(of name: TopicPartition) -> TopicID? {
            if case .log(let topicID)? = self.contents[name] { topicID } else { nil }
        }

        /// Whether a checkpoint proves that this broker had a replica with this name here.
        func hasServed(_ name: TopicPartition) -> Bool { self.recoveryPoints[name] != nil }

        func checkpoint(of name: TopicPartition) -> PartitionCheckpoint {
            PartitionCheckpoint(
                recoveryPoint: self.recoveryPoints[name] ?? 0, highWatermark: self.highWatermarks[name] ?? 0,
                logStartOffset: self.logStarts[name] ?? 0, compactedEnd: self.compactedEnds[name] ?? 0)
        }

        func path(of name: TopicPartition) -> String { self.directory.path(of: PartitionFolder(name)) }

        fileprivate func isDispensable(_ name: TopicPartition) throws(LogError) -> Bool {
            if try self.directory.isBlank(PartitionFolder(name)) { return true }
            return try self.directory.isCache(PartitionFolder(name))
        }

        private static func id(
            of directory: LogDirectory, clusterID: String, nodeID: NodeID
        ) throws(LogError) -> KafkaUUID {
            guard let properties = try directory.metaProperties(), let id = properties.directoryID else {
                throw LogError(.corruptFile, "\(directory.path) is not formatted; run 'apus storage format' first")
            }
            guard properties.clusterID == clusterID, properties.nodeID == nodeID else {
                throw LogError(
                    .corruptFile,
                    "\(directory.path) belongs to node \(properties.nodeID) of cluster \(properties.clusterID)")
            }
            return id
        }

        private mutating func add(_ folder: PartitionFolder, log: Logger) throws(LogError) {
            guard folder.state != .stray, let content = try self.directory.content(of: folder) else { return }
            let path = self.directory.path(of: folder)
            if folder.state == .deleted {
                if try self.directory.isLink(folder) || content != .notDirectory { self.deleted.append(folder) }
                return
            }
            if folder.state == .future {
                if case .log(let topicID) = content {
                    self.futures.append(
                        (TopicIDPartition(topicID: topicID, partition: folder.partition.partition), folder))
                }
                if content == .blank { self.deleted.append(folder) }
                return
            }
            self.contents[folder.partition] = content
            switch content {
            case .log, .unidentified, .blank:
                break
            case .notDirectory where self.hasServed(folder.partition):
                throw LogError(
                    .corruptFile,
                    "\(path) must be a partition directory, but is a file or a broken symbolic link; restore it, or "
                        + "remove it to start this replica without records")
            case .unreadable where self.hasServed(folder.partition):
                throw LogError(.storage, "cannot read \(path): Permission denied")
            case .foreign, .notDirectory, .unreadable:
                log.warn("ignoring an entry that only has the name of a partition directory", ["path": LogValue(path)])
            }
        }
    }

    /// Throws `corruptFile` if it is unclear which directory has the records of a partition. Marks the redundant logs,
    /// and the recreated ones, between which the metadata chooses.
    static func checkCopies(_ places: inout [Opened]) throws(LogError) {
        var homes: [TopicPartition: [TopicID: Int]] = [:]
        for index in places.indices where places.count > 1 {
            for name in places[index].logs.sorted() {
                guard let topicID = places[index].topicID(of: name) else { continue }
                guard let other = homes[name]?[topicID] else {
                    homes[name, default: [:]][topicID] = index
                    continue
                }
                if try places[index].isDispensable(name) {
                    places[index].redundant.insert(name)
                } else if try places[other].isDispensable(name) {
                    places[other].redundant.insert(name)
                    homes[name]?[topicID] = index
                } else if try places[index].directory.isRecreated(PartitionFolder(name)) {
                    places[index].recreated.insert(name)
                } else if try places[other].directory.isRecreated(PartitionFolder(name)) {
                    places[other].recreated.insert(name)
                    homes[name]?[topicID] = index
                } else {
                    throw LogError(
                        .corruptFile,
                        "partition \(name) is in both \(places[other].path(of: name)) and "
                            + "\(places[index].path(of: name)); move the outdated copy out of log.dirs")
                }
            }
        }
    }

    /// Throws `corruptFile` if this broker has served partitions, which an empty metadata log cannot explain.
    static func checkUnused(_ places: [Opened]) throws(LogError) {
        for place in places {
            guard let name = place.logs.filter(place.hasServed).min() else { continue }
            throw LogError(
                .corruptFile,
                "the metadata log (\(MetadataLog.folderName)) of the only controller is missing or empty, but "
                    + "\(place.path(of: name)) exists; restore the metadata log, check metadata.log.dir, or move the "
                    + "partition directories away to start without topics")
        }
    }

    /// Whether a log that a clean shutdown has closed is gone or has lost its topic id. Logs each of them.
    static func hasLostLogs(_ places: [Opened], log: Logger) -> Bool {
        var hasLost = false
        for place in places where place.isClean {
            let lost = place.recoveryPoints.keys.filter { name in
                !places.contains { $0.topicID(of: name) != nil && !$0.redundant.contains(name) }
            }
            for name in lost.sorted() {
                log.warn("partition directory or its topic id is missing", ["path": LogValue(place.path(of: name))])
                hasLost = true
            }
        }
        return hasLost
    }
}

extension LogDirectory {
    /// The offsets in a checkpoint; none if it is damaged. Zero is a safe value for each of them.
    func offsets(
        _ checkpoint: OffsetCheckpoint, reportingTo log: Logger
    ) throws(LogError) -> [TopicPartition: Offset] {
        do {
            return try self.offsets(checkpoint)
        } catch {
            guard error.code == .corruptFile else { throw error }
            log.warn("ignoring a checkpoint file", ["error": LogValue(error.message)])
            return [:]
        }
    }
}
