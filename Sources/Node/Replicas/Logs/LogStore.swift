package import ApusCore
import FileSystem
package import LogStorage
import Synchronization
package import Telemetry

/// The log directories of this broker and their checkpoint files at the start.
package final class LogStore: Sendable {
    /// A log directory at the start.
    package struct Opened: Sendable {
        package let directory: LogDirectory
        package let id: KafkaUUID
        let isClean: Bool
        let recoveryPoints: [TopicPartition: Offset]
        let highWatermarks: [TopicPartition: Offset]
        let logStarts: [TopicPartition: Offset]
        let compactedEnds: [TopicPartition: Offset]
        /// The existing partition directories, by partition.
        let folders: [TopicPartition: PartitionFolder]
        /// The topic ids of the partition directories, which identify those of deleted topics.
        let topicIDs: [TopicPartition: TopicID]
    }

    package let directories: [Opened]
    /// The broker epoch of the last clean shutdown, which tells the controller that no records were lost. Unknown
    /// unless all log directories contain the same epoch.
    package let previousBrokerEpoch: BrokerEpoch
    let log: Logger
    /// The index of the log directory of each open partition.
    private let places = Mutex<[TopicIDPartition: Int]>([:])
    /// For each log directory, the partitions that were found at the start and neither opened nor renamed since.
    private let untouched: Mutex<[Set<TopicPartition>]>
    /// For each log directory, the partitions of deleted logs whose offsets may still be in the checkpoint files.
    private let outdated: Mutex<[Set<TopicPartition>]>
    /// Held while checkpoint files are written.
    private let checkpointing = Mutex(())
    /// The indexes of failed log directories. They are used again after a restart.
    private let failed = Mutex<Set<Int>>([])
    /// The indexes of log directories that accept no new replicas: `cordoned.log.dirs`.
    private let cordoned = Mutex<Set<Int>>([])

    /// Reads the log directories. From now on, an exit without `close` counts as a crash.
    ///
    /// Throws if a log directory is unreadable, not formatted for this node, or in use.
    package init(
        directories: [LogDirectory], clusterID: String, nodeID: NodeID, log: Logger
    ) throws(LogError) {
        self.log = log
        var opened: [Opened] = []
        var marks: [CleanShutdownMark?] = []
        for directory in directories {
            guard let properties = try directory.metaProperties() else {
                throw LogError(.corruptFile, "\(directory.path) is not formatted; run 'apus storage format' first")
            }
            guard properties.clusterID == clusterID, properties.nodeID == nodeID else {
                throw LogError(
                    .corruptFile,
                    "\(directory.path) belongs to node \(properties.nodeID) of cluster \(properties.clusterID)")
            }
            let mark = try directory.cleanShutdownMark()
            let isClean = mark != nil
            marks.append(mark)
            try directory.removeCleanShutdownMark()
            var folders: [TopicPartition: PartitionFolder] = [:]
            var topicIDs: [TopicPartition: TopicID] = [:]
            for folder in try directory.partitionFolders() {
                if folder.state == .deleted {
                    try directory.remove(folder)
                } else if folder.state == .current {
                    let topicID = try directory.topicID(of: folder)
                    guard topicID != nil || isClean else {
                        // The file becomes durable with the first flush of the log, so the log contained no durable
                        // records.
                        log.warn(
                            "deleting partition directory without a topic id",
                            ["path": LogValue(directory.path(of: folder))])
                        try directory.discard(folder)
                        continue
                    }
                    folders[folder.partition] = folder
                    topicIDs[folder.partition] = topicID
                }
            }
            opened.append(
                Opened(
                    directory: directory, id: properties.directoryID ?? .zero, isClean: isClean,
                    recoveryPoints: try directory.offsets(.recoveryPoint),
                    highWatermarks: try directory.offsets(.highWatermark),
                    logStarts: try directory.offsets(.logStart), compactedEnds: try directory.offsets(.compacted),
                    folders: folders, topicIDs: topicIDs))
        }
        self.directories = opened
        self.previousBrokerEpoch = Self.commonEpoch(marks)
        self.untouched = Mutex(opened.map { Set($0.folders.keys) })
        self.outdated = Mutex(
            opened.map { place in
                [place.recoveryPoints, place.highWatermarks, place.logStarts, place.compactedEnds].reduce(into: []) {
                    $0.formUnion($1.keys.filter { place.folders[$0] == nil })
                }
            })
    }

    /// The common epoch of all clean shutdown files. A replaced disk has none, and a disk that was not used in the last
    /// run has an older one. In both cases, replicas have lost records.
    private static func commonEpoch(_ marks: [CleanShutdownMark?]) -> BrokerEpoch {
        let epochs = Set(marks.map { $0?.brokerEpoch ?? .unknown })
        return epochs.count == 1 ? epochs.first ?? .unknown : .unknown
    }

    /// Opens the log of a partition, and creates it if it does not exist. Blocks on the disk.
    ///
    /// - Parameter directoryID: the log directory in the metadata, if any.
    /// - Throws: after an I/O error, the log directory is marked as failed.
    package func open(
        _ id: TopicIDPartition, name: TopicPartition, directoryID: KafkaUUID?, localID: NodeID, policy: TopicPolicy,
        time: Timestamp, seed: UInt64, effectHandler: any ReplicaEffectHandler
    ) throws(LogError) -> Partition {
        let index = try self.place(id, name, directoryID: directoryID, seed: seed)
        let place = self.directories[index]
        guard !self.isFailed(directory: index) else {
            throw LogError(.unavailable, "\(place.directory.path) has failed")
        }
        do throws(LogError) {
            return try self.open(
                id, name: name, in: place, at: index, localID: localID, policy: policy, time: time, seed: seed,
                effectHandler: effectHandler)
        } catch {
            if error.code == .storage { self.fail(index, error) }
            throw error
        }
    }

    private func open(
        _ id: TopicIDPartition, name: TopicPartition, in place: Opened, at index: Int, localID: NodeID,
        policy: TopicPolicy, time: Timestamp, seed: UInt64, effectHandler: any ReplicaEffectHandler
    ) throws(LogError) -> Partition {
        let folder = PartitionFolder(name)
        // The state at the start does not apply if the partition directory was deleted and is created again.
        var exists = try place.directory.exists(folder)
        if exists, place.folders[name] == nil, let found = try place.directory.topicID(of: folder), found != id.topicID
        {
            // The log of a deleted topic could not be renamed.
            var random = SeededRandom(seed: seed)
            try self.setAside(folder, in: index, random: &random)
            exists = false
        }
        let isKnown =
            exists
            && (place.topicIDs[name].map { $0 == id.topicID } ?? (place.folders[name] != nil))
        if exists {
            try place.directory.createFolder(folder, topicID: id.topicID, durable: false)
        } else {
            try self.removeOutdatedOffsets(of: name, in: index)
            try place.directory.createNewFolder(folder, topicID: id.topicID)
        }
        let log = try place.directory.openLog(
            folder, configuration: policy.log, recoveryPoint: isKnown ? place.recoveryPoints[name] ?? 0 : 0,
            logStartOffset: isKnown ? place.logStarts[name] ?? 0 : 0, isClean: isKnown && place.isClean,
            isNew: !exists, seed: seed, now: time)
        if isKnown, let end = place.compactedEnds[name] { log.compacted(to: end) }
        self.places.withLock { $0[id] = index }
        self.forget(name, in: index)
        return Partition(
            id: id, topicPartition: name, localID: localID, policy: policy,
            highWatermark: isKnown ? place.highWatermarks[name] ?? 0 : 0, log: log,
            effectHandler: effectHandler)
    }

    /// Selects the log directory of the partition. An existing partition directory of a deleted topic with the same
    /// name is renamed.
    private func place(
        _ id: TopicIDPartition, _ name: TopicPartition, directoryID: KafkaUUID?, seed: UInt64
    ) throws(LogError) -> Int {
        for (index, place) in self.directories.enumerated() {
            guard let folder = place.folders[name] else { continue }
            if place.topicIDs[name].map({ $0 == id.topicID }) ?? true { return index }
            if self.places.withLock({ $0.keys.contains { $0.partition == id.partition && $0.topicID == id.topicID } }) {
                return index
            }
            guard try place.directory.exists(folder) else { continue }
            var random = SeededRandom(seed: seed)
            try self.setAside(folder, in: index, random: &random)
        }
        if self.directories.count == 1 { return 0 }
        if let wanted = directoryID, let index = self.directories.firstIndex(where: { $0.id == wanted }) {
            return index
        }
        let counts = self.places.withLock { places in
            places.values.reduce(into: [Int](repeating: 0, count: self.directories.count)) { $0[$1] += 1 }
        }
        let failed = self.failed.withLock { $0 }
        let living = counts.indices.filter { !failed.contains($0) }
        let cordoned = self.cordoned.withLock { $0 }
        let open = living.filter { !cordoned.contains($0) }
        // Replicas that the controller has assigned must be stored, even if all log directories are cordoned.
        return (open.isEmpty ? living : open).min { counts[$0] < counts[$1] } ?? 0
    }

    /// Whether a log that was found at the start was neither opened nor renamed since.
    var hasUntouchedLogs: Bool { self.untouched.withLock { $0.contains { !$0.isEmpty } } }

    /// The index of the log directory in which the partition's log was found at the start; nil if there was none or if
    /// it was opened or renamed since.
    func foundDirectory(of name: TopicPartition, topicID: TopicID) -> Int? {
        self.directories.indices.first { index in
            let place = self.directories[index]
            guard place.folders[name] != nil, self.untouched.withLock({ $0[index].contains(name) }) else {
                return false
            }
            return place.topicIDs[name].map { $0 == topicID } ?? true
        }
    }

    /// Sets the log directories that accept no new replicas; `*` means all of them.
    func cordon(_ paths: [String]) {
        let cordoned = self.directories.indices.filter { index in
            paths.contains("*") || paths.contains(self.directories[index].directory.path)
        }
        self.cordoned.withLock { $0 = Set(cordoned) }
    }

    /// The log directories that accept no new replicas, in ascending order.
    package var cordonedDirectoryIDs: [KafkaUUID] {
        self.cordoned.withLock { $0 }.map { self.directories[$0].id }.sorted()
    }

    /// Whether the log directory accepts no new replicas.
    func isCordoned(directory index: Int) -> Bool { self.cordoned.withLock { $0.contains(index) } }

    /// The log of a partition will be deleted. Returns the index of its log directory, or nil if it is not open.
    func removePlace(of id: TopicIDPartition) -> Int? { self.places.withLock { $0.removeValue(forKey: id) } }

    /// The partition directory that was found at the start in log directory `index` was opened, renamed or deleted.
    func forget(_ name: TopicPartition, in index: Int) {
        self.untouched.withLock { _ = $0[index].remove(name) }
    }

    /// Writes the checkpoint files: recovery point, high watermark and log start offset of every log. Logs that are not
    /// open yet keep the values from the start.
    ///
    /// When this returns without an error, the checkpoint files survive a power loss. If writing fails, the log
    /// directory is marked as failed. The first error is thrown after all others were written.
    func writeCheckpoints(_ partitions: [Partition]) throws(LogError) {
        try self.checkpointing.withLock { _ throws(LogError) in try self.writeAllCheckpoints(partitions) }
    }

    private func writeAllCheckpoints(_ partitions: [Partition]) throws(LogError) {
        let outdated = self.outdated.withLock { $0 }
        let places = self.places.withLock { $0 }
        var points = [[(name: TopicPartition, point: PartitionCheckpoint)]](
            repeating: [], count: self.directories.count)
        for partition in partitions {
            guard let index = places[partition.id] else { continue }
            points[index].append((partition.topicPartition, partition.checkpoint))
        }
        try self.forEachInService { (index, place) throws(LogError) in
            // A partition may have been opened since.
            let known = Set(self.untouched.withLock { $0[index] }.isEmpty ? [] : points[index].map(\.name))
            for name in self.untouched.withLock({ $0[index] }).sorted() where !known.contains(name) {
                let point = PartitionCheckpoint(
                    recoveryPoint: place.recoveryPoints[name] ?? 0, highWatermark: place.highWatermarks[name] ?? 0,
                    logStartOffset: place.logStarts[name] ?? 0, compactedEnd: place.compactedEnds[name] ?? 0)
                points[index].append((name, point))
            }
            try Self.write(points[index], in: place.directory)
            self.outdated.withLock { $0[index].subtract(outdated[index]) }
        }
    }

    /// The log of a partition in log directory `index` was deleted or renamed.
    func outdate(_ name: TopicPartition, in index: Int) {
        self.outdated.withLock { _ = $0[index].insert(name) }
    }

    /// Removes the offsets of deleted logs from the checkpoint files, before a new log with the name of one of them is
    /// created. After a crash, the new log would otherwise get the old offsets. Survives a power loss when it returns.
    private func removeOutdatedOffsets(of name: TopicPartition, in index: Int) throws(LogError) {
        guard self.outdated.withLock({ $0[index].contains(name) }) else { return }
        try self.checkpointing.withLock { _ throws(LogError) in
            let outdated = self.outdated.withLock { $0[index] }
            let directory = self.directories[index].directory
            for checkpoint in OffsetCheckpoint.allCases {
                let offsets = try directory.offsets(checkpoint)
                let kept = offsets.filter { !outdated.contains($0.key) }.sorted { $0.key < $1.key }
                if kept.count < offsets.count { try directory.write(kept.map { ($0.key, $0.value) }, checkpoint) }
            }
            self.outdated.withLock { $0[index].subtract(outdated) }
        }
    }

    private static func write(
        _ checkpoints: [(name: TopicPartition, point: PartitionCheckpoint)], in directory: LogDirectory
    ) throws(LogError) {
        try directory.write(checkpoints.map { ($0.name, $0.point.recoveryPoint) }, .recoveryPoint)
        try directory.write(checkpoints.map { ($0.name, $0.point.highWatermark) }, .highWatermark)
        try directory.write(
            checkpoints.filter { $0.point.logStartOffset > 0 }.map { ($0.name, $0.point.logStartOffset) }, .logStart)
        try directory.write(
            checkpoints.filter { $0.point.compactedEnd > 0 }.map { ($0.name, $0.point.compactedEnd) }, .compacted)
    }

    /// Closes all logs, writes the checkpoint files, and marks the log directories as cleanly shut down.
    ///
    /// When this returns without an error, the next start needs no log recovery. Exceptions are failed log directories,
    /// and log directories with a log that was not recovered after a crash because it was never opened. Blocks on the
    /// disk.
    package func close(_ partitions: [Partition], brokerEpoch: BrokerEpoch) throws(LogError) {
        for partition in partitions { partition.endCompaction() }
        for partition in partitions where !self.isFailed(partition.id) { try partition.close() }
        try self.writeCheckpoints(partitions)
        try self.forEachInService { (index, place) throws(LogError) in
            guard place.isClean || self.untouched.withLock({ $0[index].isEmpty }) else { return }
            try place.directory.write(CleanShutdownMark(brokerEpoch: brokerEpoch))
        }
    }
}

// MARK: - Failed log directories

extension LogStore {
    /// The log directory of an open replica.
    package func directoryID(of id: TopicIDPartition) -> KafkaUUID? {
        self.places.withLock { $0[id] }.map { self.directories[$0].id }
    }

    /// The replicas in each working log directory.
    package func byDirectory(_ partitions: [Partition]) -> [[Partition]] {
        let places = self.places.withLock { $0 }
        var groups = [[Partition]](repeating: [], count: self.directories.count)
        for partition in partitions {
            guard let index = places[partition.id], !self.isFailed(directory: index) else { continue }
            groups[index].append(partition)
        }
        return groups
    }

    func isOpen(_ id: TopicIDPartition) -> Bool { self.places.withLock { $0[id] != nil } }

    /// Whether the replica is in a failed log directory.
    func isFailed(_ id: TopicIDPartition) -> Bool {
        guard !self.failed.withLock({ $0.isEmpty }), let index = self.places.withLock({ $0[id] }) else { return false }
        return self.isFailed(directory: index)
    }

    /// The failed log directories in ascending order.
    package var failedDirectoryIDs: [KafkaUUID] {
        self.failed.withLock { $0 }.map { self.directories[$0].id }.sorted()
    }

    /// Marks the log directory of an open replica as failed.
    package func fail(directoryOf id: TopicIDPartition) {
        guard let index = self.places.withLock({ $0[id] }) else { return }
        self.fail(index, nil)
    }

    /// Calls `work` for every working log directory, and marks those in which it fails. A lack of file descriptors is
    /// an exception, because it is not a disk failure.
    ///
    /// - Throws: the first error, after all log directories were processed.
    func forEachInService(_ work: (Int, Opened) throws(LogError) -> Void) throws(LogError) {
        var failure: LogError?
        for (index, place) in self.directories.enumerated() where !self.isFailed(directory: index) {
            do throws(LogError) {
                try work(index, place)
            } catch {
                if error.cause?.isForWantOfDescriptors != true { self.fail(index, error) }
                failure = failure ?? error
            }
        }
        if let failure { throw failure }
    }

    func isFailed(directory index: Int) -> Bool { self.failed.withLock { $0.contains(index) } }

    /// Marks the log directory at `index` as failed.
    private func fail(_ index: Int, _ error: LogError?) {
        guard self.failed.withLock({ $0.insert(index).inserted }) else { return }
        self.log.error(
            "log directory has failed",
            [
                "directory": LogValue(self.directories[index].directory.path),
                "error": LogValue(error?.message ?? "I/O error in a log file"),
            ])
    }
}
