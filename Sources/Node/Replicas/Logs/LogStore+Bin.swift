import Core
import Log
import Metadata
import Synchronization
import System

/// The logs of the topics in the bin. Each is a stray directory whose name has the topic id in place of a random one, so
/// Kafka and earlier releases leave it alone.
extension LogStore {
    struct Bin {
        var logs: [TopicID: [PartitionIndex: BinnedLog]] = [:]
        /// Those of the metadata that the replicas follow.
        var entries = PersistentDictionary<TopicID, BinEntry>()
    }

    struct BinnedLog {
        /// The index of its log directory.
        let index: Int
        let folder: PartitionFolder
    }

    func binnedLog(_ id: TopicIDPartition) -> BinnedLog? { self.bin.withLock { $0.logs[id.topicID]?[id.partition] } }

    private func setBinnedLog(_ log: BinnedLog?, of id: TopicIDPartition) {
        self.bin.withLock { bin in
            bin.logs[id.topicID, default: [:]][id.partition] = log
            if bin.logs[id.topicID]?.isEmpty == true { bin.logs[id.topicID] = nil }
        }
    }

    /// Takes a directory that has its name for the bin. A power loss may lose the offsets, which only costs a recovery.
    func addToBin(_ folder: PartitionFolder, of id: TopicIDPartition, in index: Int, _ point: PartitionCheckpoint)
        throws(LogError)
    {
        self.setBinnedLog(BinnedLog(index: index, folder: folder), of: id)
        try self.directories[index].directory.setBinnedOffsets(
            [point.recoveryPoint, point.highWatermark, point.logStartOffset], of: folder)
    }

    /// Gives the log of a partition its name back, which survives a power loss. Returns its offsets; nil if the bin of log
    /// directory `index` does not have it.
    func takeFromBin(_ id: TopicIDPartition, name: TopicPartition, in index: Int, seed: UInt64) throws(LogError)
        -> PartitionCheckpoint?
    {
        guard self.binnedLog(id)?.index == index else { return nil }
        let directory = self.directories[index].directory
        let binned = PartitionFolder(name).renamed(to: .stray, id: id.topicID.uuid)
        // The controller counts on this replica, so it must not begin empty.
        guard try directory.content(of: binned) == .log(id.topicID) else {
            throw LogError(.corruptFile, "\(directory.path(of: binned)) is gone; restart this broker to copy the log")
        }
        if try directory.content(of: PartitionFolder(name)) != nil {
            var random = SeededRandom(seed: seed)
            try self.setAside(name, in: index, because: .nameIsNeeded, random: &random)
        }
        var point = PartitionCheckpoint.zero
        let offsets = try directory.offsets(.offsets, of: binned)
        if offsets.count == 3 {
            point = PartitionCheckpoint(
                recoveryPoint: offsets[0], highWatermark: offsets[1], logStartOffset: offsets[2], compactedEnd: 0)
        }
        try self.removeOutdatedOffsets(of: name, in: index)
        if point.logStartOffset > 0 { try self.write(logStartOffset: point.logStartOffset, of: name, in: index) }
        try directory.removeBinnedOffsets(of: try directory.rename(binned, to: .current, id: .zero))
        self.setBinnedLog(nil, of: id)
        return point
    }

    /// Lowers the start of a closed log to where it was before a lowered retention, once. That survives a power loss.
    ///
    /// A mirror can follow its source's start before it learns the retention. So it goes back to its first segment, and follows
    /// again from there.
    ///
    /// - Returns: the new start; nil if it stays.
    func restoreStart(of name: TopicPartition, in index: Int, policy: TopicPolicy) throws(LogError) -> Offset? {
        guard let binID = policy.log.restoredBinID else { return nil }
        let directory = self.directories[index].directory
        let stored = try directory.offsets(.start, of: PartitionFolder(name))
        let noted: Offset? = stored.count == 2 && stored[0] == binID ? stored[1] : nil
        guard stored != [binID], let start = policy.writers == .clients ? noted : 0 else { return nil }
        try self.write(logStartOffset: start, of: name, in: index)
        try directory.lowerStart(of: PartitionFolder(name), to: start, binID: binID)
        return start
    }

    /// Takes the changes of the bin, after the replicas that have come back were opened.
    ///
    /// - Returns: the logs that the metadata no longer wants, for `delete`.
    func purge(
        _ changed: [TopicID], _ image: MetadataImage, localID: NodeID, random: inout some RandomNumberGenerator
    ) -> [RetiredLog] {
        self.bin.withLock { $0.entries = image.bin }
        var retired: [RetiredLog] = []
        for topic in changed where !image.isBinned(topic) {
            for (partition, log) in self.bin.withLock({ $0.logs[topic] ?? [:] }).sorted(by: { $0.key < $1.key }) {
                let id = TopicIDPartition(topicID: topic, partition: partition)
                guard image.partition(id)?.replicas.contains(localID) != true else { continue }
                self.setBinnedLog(nil, of: id)
                do throws(LogError) {
                    let folder = try self.directories[log.index].directory
                        .rename(log.folder, to: .deleted, id: .random(using: &random), durable: false)
                    retired.append(RetiredLog(id: id, folder: folder, directory: log.index, isKept: false))
                } catch {
                    self.log.error(
                        "cannot delete log", ["partition": LogValue(log.folder.partition), "error": LogValue(error)])
                }
            }
        }
        return retired
    }

    /// Finds the logs of the bin at the start. One that the metadata no longer wants follows the rule for stray directories.
    func findBinnedLogs(
        _ image: MetadataImage, localID: NodeID, isOnlyVoter: Bool, random: inout some RandomNumberGenerator
    ) {
        do throws(LogError) {
            try self.forEachInService { (index, place) throws(LogError) in
                for folder in try place.directory.partitionFolders() where folder.state == .stray {
                    guard case .log(let topicID)? = try place.directory.content(of: folder),
                        folder.renamed(to: .stray, id: topicID.uuid) == folder
                    else { continue }
                    let id = TopicIDPartition(topicID: topicID, partition: folder.partition.partition)
                    if let cause = self.strayCause(ofBinned: id, in: place, image, localID: localID, isOnlyVoter) {
                        try self.setAside(folder: folder, in: index, because: cause, random: &random)
                    } else {
                        self.setBinnedLog(BinnedLog(index: index, folder: folder), of: id)
                    }
                }
            }
        } catch {
            self.log.error("cannot search for the logs in the bin", ["error": LogValue(error)])
        }
    }

    /// Nil if the log stays in the bin, or is about to be opened.
    private func strayCause(
        ofBinned id: TopicIDPartition, in place: Opened, _ image: MetadataImage, localID: NodeID, _ isOnlyVoter: Bool
    ) -> StrayCause? {
        guard let topic = image.keptName(of: id.topicID) else {
            return place.mayHaveLostMetadata(image, isOnlyVoter: isOnlyVoter) ? .unknownTopic : .topicDeleted
        }
        let state = image.partition(id)
        if place.origin(image) == .rival { return .rivalRecovery }
        if state?.replicas.contains(localID) == false { return .removal(of: localID, from: id, in: image) }
        let name = TopicPartition(topic: topic, partition: id.partition)
        let hasOther = self.binnedLog(id) != nil || self.foundDirectory(of: name, topicID: id.topicID) != nil
        return hasOther ? .superseded : nil
    }
}
