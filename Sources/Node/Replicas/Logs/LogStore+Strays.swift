package import Core
import Log
import Metadata
import Synchronization
import System

/// Stray partition directories, which belong to no replica of this broker. Like Kafka, the broker renames them to
/// `-stray`. It deletes them after a delay only if the metadata explains them.
extension LogStore {
    /// Why a directory is set aside.
    enum StrayCause: String {
        case topicDeleted = "its topic was deleted"
        case replicaMoved = "its replica was moved to another broker"
        case awaitedByReport = "its replica was removed, but may have records that an unclean election has lost"
        case unknownTopic = "the metadata has no topic with its id"
        case noTopicID = "its partition.metadata is missing or damaged"
        case cache = "it is a cache of a cloud topic, whose records are in the object store"
        case servedCache = "it is a cache of a cloud topic, whose records should be in the object store"
        case redundant = "it has no records, and another log directory has the partition"
        case superseded = "its replica was created again in another log directory while this one was offline"
        case nameIsNeeded = "a new replica needs its name"
        case obsoleteFuture = "its replica is being moved to another log directory"
        case otherFuture = "another future log has become the replica"
        case lostInRecovery = "the metadata of the recovered quorum lacks this replica"
        case rivalRecovery =
            "it was written under another recovery of the quorum, or by a node that led alone from an old copy"

        static func removal(of broker: NodeID, from partition: TopicIDPartition, in image: MetadataImage) -> Self {
            image.hasLossReport(awaiting: broker, for: partition) ? .awaitedByReport : .replicaMoved
        }

        var allowsDeletion: Bool { [.topicDeleted, .replicaMoved, .obsoleteFuture, .cache].contains(self) }
    }

    private enum Verdict {
        case serve
        /// It gets this topic id and is served.
        case adopt(TopicID)
        /// It is an operator's copy of a partition, under another name.
        case ignore
        /// Its topic went to the bin while this broker was down.
        case bin(TopicID)
        case setAside(StrayCause)
    }

    /// Compares the logs that were found at the start with the first complete metadata, before any of them is opened.
    ///
    /// - Parameter isOnlyVoter: whether no other node can have changed the metadata while this one was down.
    /// - Returns: the replicas that may be in an offline log directory, although the metadata does not say so.
    func reconcile(
        with image: MetadataImage, localID: NodeID, isOnlyVoter: Bool, random: inout some RandomNumberGenerator
    ) -> [TopicIDPartition] {
        self.unmarkRivalCaches(image)
        self.setAsideFutureCaches(image, random: &random)
        self.findBinnedLogs(image, localID: localID, isOnlyVoter: isOnlyVoter, random: &random)
        var isUnambiguous = self.offlinePaths.isEmpty
        for (index, place) in self.directories.enumerated() {
            let origin = place.origin(image)
            for name in place.logs.sorted() {
                let verdict = self.verdict(
                    on: name, in: place, origin, image, localID: localID, isOnlyVoter: isOnlyVoter)
                do throws(LogError) {
                    try self.execute(verdict, on: name, in: index, random: &random)
                } catch {
                    isUnambiguous = false
                    // With the current plan in its directory, the log would be served or deleted.
                    if origin != .same { self.fail(index, error) }
                    self.log.error(
                        "cannot set aside or repair partition directory",
                        ["path": LogValue(place.path(of: name)), "error": LogValue(error)])
                }
            }
        }
        if isUnambiguous, self.directories.count > 1 { self.removeRecreatedMarks() }
        self.findClosedCaches(image, isOnlyVoter: isOnlyVoter)
        let undecided = self.reconcileFutures(with: image, localID: localID, isOnlyVoter: isOnlyVoter, random: &random)
        self.withheld.withLock { $0.formUnion(undecided) }
        self.forgetOtherHistories(than: image)
        self.noteRecoveryPlan(image.quorumLineage.plans.last)
        if image.mayLackTopics { self.findUnknownLogs(image, localID: localID) }
        let missing = self.missingReplicas(image, localID: localID)
        let online = self.directories.map(\.id)
        guard self.offlinePaths.isEmpty else {
            self.withheld.withLock { $0.formUnion(missing.map(\.id)) }
            return undecided.union(missing.filter { DirectoryID.isOnline($0.directory, online: online) }.map(\.id))
                .sorted()
        }
        for replica in missing where !DirectoryID.isOnline(replica.directory, online: online) {
            self.log.warn(
                "the log directory of a replica was formatted or removed from log.dirs; the replica starts empty, and "
                    + "its records are lost unless another replica has them",
                ["partition": LogValue(replica.name)])
        }
        return undecided.sorted()
    }

    /// The partitions whose replicas a recovered quorum lacks, and whose stray directories are still in a log directory.
    /// Blocks on the disk.
    package func unknownPartitions(in path: String) -> [TopicPartition] {
        guard let index = self.directories.firstIndex(where: { $0.directory.path == path }) else { return [] }
        let folders: [PartitionFolder] = self.unknownLogs.withLock { $0[index] ?? [] }
        var partitions: [TopicPartition] = []
        for folder in folders {
            do throws(LogError) {
                if try self.directories[index].directory.content(of: folder) != nil {
                    partitions.append(folder.partition)
                }
            } catch {
                // The records may be on a disk that has failed.
                partitions.append(folder.partition)
            }
        }
        return partitions.sorted()
    }

    /// Also finds those that `apus quorum recover` or an earlier start has renamed.
    private func findUnknownLogs(_ image: MetadataImage, localID: NodeID) {
        do throws(LogError) {
            try self.forEachInService { (index, place) throws(LogError) in
                for folder in try place.directory.partitionFolders() where folder.state == .stray {
                    guard case .log(let topicID)? = try place.directory.content(of: folder), !image.isBinned(topicID),
                        try place.directory.deletableSince(folder) == nil,
                        try place.directory.deletableSince(folder, .log) == nil
                    else { continue }
                    if let topic = image.topic(id: topicID), let state = topic[folder.partition.partition] {
                        if state.replicas.contains(localID) || image.isCloudTopic(topic.name) { continue }
                    }
                    self.unknownLogs.withLock { $0[index, default: []].append(folder) }
                }
            }
        } catch {
            self.log.error("cannot search for the logs that the recovered metadata lacks", ["error": LogValue(error)])
        }
    }

    /// The store may have other records at the offsets of a rival's cloud logs, so they must not become closed caches. That
    /// survives a power loss before the directory gets the current plan.
    private func unmarkRivalCaches(_ image: MetadataImage) {
        for (index, place) in self.directories.enumerated() where place.origin(image) == .rival {
            let directory = place.directory
            do throws(LogError) {
                for folder in try directory.partitionFolders() where folder.state != .deleted {
                    guard case .log(let topicID)? = try directory.content(of: folder),
                        let topic = image.topic(id: topicID), image.isCloudTopic(topic.name)
                    else { continue }
                    try directory.removeStoreMark(of: folder)
                }
            } catch {
                self.fail(index, error)
            }
        }
    }

    /// The logs that are left belong to the current quorum. That survives a power loss before any of them is opened.
    private func noteRecoveryPlan(_ plan: String?) {
        for (index, place) in self.directories.enumerated()
        where place.recoveryPlan != plan && !self.isFailed(directory: index) {
            do throws(LogError) {
                try place.directory.setRecoveryPlan(plan)
            } catch {
                self.fail(index, error)
            }
        }
    }

    /// Each partition has one log now, so a second one that appears later is not explained by a failed disk.
    private func removeRecreatedMarks() {
        for place in self.directories {
            for name in place.logs.sorted() {
                do throws(LogError) {
                    try place.directory.removeRecreatedMark(PartitionFolder(name))
                } catch {
                    self.log.warn(
                        "cannot remove a mark", ["path": LogValue(place.path(of: name)), "error": LogValue(error)])
                }
            }
        }
    }

    private func verdict(
        on name: TopicPartition, in place: Opened, _ origin: QuorumLineage.Relation, _ image: MetadataImage,
        localID: NodeID, isOnlyVoter: Bool
    ) -> Verdict {
        guard let topicID = place.topicID(of: name) else {
            // Other replicas are a better source. After a crash, the records may be those of an earlier topic.
            guard let namesake = image.topic(named: name.topic), namesake[name.partition]?.replicas == [localID],
                place.isClean, place.hasServed(name), origin == .same,
                self.directories.count(where: { $0.contents[name] != nil }) == 1
            else { return .setAside(.noTopicID) }
            return .adopt(namesake.id)
        }
        // A takeover replaces the log in any case, so it is neither recovered nor can its damage keep it offline.
        if image.topic(id: topicID)?.name == name.topic, image.isCloudTopic(name.topic) {
            return .setAside(origin == .rival ? .rivalRecovery : .cache)
        }
        if place.redundant.contains(name) { return .setAside(.redundant) }
        guard let topic = image.topic(id: topicID) else {
            let id = TopicIDPartition(topicID: topicID, partition: name.partition)
            if let entry = image.bin[topicID], entry.name == name.topic, !entry.isCloud, origin != .rival {
                return self.binnedLog(id) == nil ? .bin(topicID) : .setAside(.superseded)
            }
            return .setAside(place.causeOfUnknownTopic(name, image, isOnlyVoter: isOnlyVoter))
        }
        guard topic.name == name.topic else { return .ignore }
        if let cause = origin.strayCause(topic[name.partition], localID: localID) { return .setAside(cause) }
        guard let state = topic[name.partition] else { return .ignore }
        guard state.replicas.contains(localID) else {
            let id = TopicIDPartition(topicID: topicID, partition: name.partition)
            return .setAside(.removal(of: localID, from: id, in: image))
        }
        let copies = self.directories.filter { $0.topicID(of: name) == topicID && !$0.redundant.contains(name) }
        let named = copies.first { $0.id == state.directory(of: localID) }
        let current = named ?? copies.first { $0.recreated.contains(name) } ?? place
        return current.id == place.id ? .serve : .setAside(.superseded)
    }

    private func execute(
        _ verdict: Verdict, on name: TopicPartition, in index: Int, random: inout some RandomNumberGenerator
    ) throws(LogError) {
        let place = self.directories[index]
        let path = LogValue(place.path(of: name))
        switch verdict {
        case .serve:
            break
        case .adopt(let topicID):
            try place.directory.createFolder(PartitionFolder(name), topicID: topicID)
            self.log.warn("restored the partition.metadata of the only replica", ["path": path])
        case .bin(let topicID):
            self.forget(name, in: index)
            self.outdate(name, in: index)
            let folder = try place.directory.rename(PartitionFolder(name), to: .stray, id: topicID.uuid)
            let id = TopicIDPartition(topicID: topicID, partition: name.partition)
            try self.addToBin(folder, of: id, in: index, place.checkpoint(of: name))
        case .ignore:
            self.forget(name, in: index)
            self.log.warn("ignoring a copy of a partition directory with another name", ["path": path])
        case .setAside(.cache) where try self.closeCache(name, in: place):
            try self.setAside(name, in: index, because: .servedCache, random: &random)
        case .setAside(let cause):
            try self.setAside(name, in: index, because: cause, random: &random)
        }
    }

    /// The replicas that the metadata does not place in a working log directory, and that have no log to rely on.
    private func missingReplicas(
        _ image: MetadataImage, localID: NodeID
    ) -> [(id: TopicIDPartition, name: TopicPartition, directory: KafkaUUID)] {
        let online = self.directories.map(\.id)
        var missing: [(id: TopicIDPartition, name: TopicPartition, directory: KafkaUUID)] = []
        for topicID in image.topics.sortedKeys() {
            // The store has the records of a cloud topic.
            guard let topic = image.topic(id: topicID), !image.isCloudTopic(topic.name) else { continue }
            for index in topic.partitionIndexes {
                let name = TopicPartition(topic: topic.name, partition: index)
                guard let directory = topic[index]?.directory(of: localID), !online.contains(directory) else {
                    continue
                }
                // A log that is found may be outdated if the one in the named directory cannot be looked at.
                let mayBeOffline =
                    !self.offlinePaths.isEmpty && directory != DirectoryID.lost
                    && !DirectoryID.isOnline(directory, online: online)
                guard mayBeOffline || self.foundDirectory(of: name, topicID: topicID) == nil else { continue }
                missing.append((TopicIDPartition(topicID: topicID, partition: index), name, directory))
            }
        }
        return missing
    }

    /// Renames a partition directory that is not open to a stray one. The new name survives a power loss when this
    /// returns.
    ///
    /// - Parameter index: the index of its log directory.
    func setAside(
        _ name: TopicPartition, in index: Int, because cause: StrayCause, random: inout some RandomNumberGenerator
    ) throws(LogError) {
        self.forget(name, in: index)
        self.outdate(name, in: index)
        try self.setAside(folder: PartitionFolder(name), in: index, because: cause, random: &random)
    }

    /// The same for a directory in any state.
    func setAside(
        folder: PartitionFolder, in index: Int, because cause: StrayCause, random: inout some RandomNumberGenerator
    ) throws(LogError) {
        let place = self.directories[index]
        let stray = try place.directory.rename(folder, to: .stray, id: .random(using: &random))
        let hasOnlyCopy = cause == .replicaMoved ? try place.directory.hasSetAsideRecords(stray) : false
        let isDeletable = try !place.directory.isLink(stray) && cause.allowsDeletion
        let until = cause == .servedCache ? "until the store is known to have them" : "until an operator deletes it"
        let delay = "for apus.log.stray.delete.delay.ms" + (hasOnlyCopy ? "; what was set aside, \(until)" : "")
        self.log.log(
            cause == .cache || cause == .servedCache ? .info : .warn, "renamed stray partition directory",
            [
                "path": LogValue(place.directory.path(of: folder)), "now": LogValue(stray.name),
                "cause": LogValue(cause.rawValue),
                "kept": LogValue(isDeletable ? delay : until),
            ])
        if isDeletable { try place.directory.markDeletable(stray, hasOnlyCopy ? .log : .directory) }
    }

    /// Deletes the stray directories that the metadata explained before `time`. Blocks on the disk.
    ///
    /// - Throws: an I/O error. The log directory was marked as failed.
    func removeStrays(before time: Timestamp, in directoryIndex: Int) throws(LogError) {
        try self.forEachInService { (index, place) throws(LogError) in
            guard index == directoryIndex else { return }
            for folder in try place.directory.partitionFolders() where folder.state == .stray {
                if let since = try place.directory.deletableSince(folder, .log), since < time {
                    self.delete(folder, in: place.directory)
                }
                guard let since = try place.directory.deletableSince(folder), since < time else { continue }
                try place.directory.remove(folder)
                self.log.info("deleted stray partition directory", ["path": LogValue(place.directory.path(of: folder))])
            }
        }
    }
}

extension QuorumLineage.Relation {
    /// Why a log of this origin is neither served nor deleted; nil if the usual rules apply.
    func strayCause(_ state: PartitionState?, localID: NodeID) -> LogStore.StrayCause? {
        switch self {
        case .same: nil
        case .ancestor: state?.replicas.contains(localID) == true ? nil : .lostInRecovery
        case .rival: .rivalRecovery
        }
    }
}

extension LogStore.Opened {
    /// The quorum under which the logs were written.
    func origin(_ image: MetadataImage) -> QuorumLineage.Relation {
        image.quorumLineage.relation(of: self.recoveryPlan)
    }

    /// Whether a topic that the metadata lacks may never have been deleted.
    func mayHaveLostMetadata(_ image: MetadataImage, isOnlyVoter: Bool) -> Bool {
        // A broker epoch is an offset in the metadata log. Kafka leaves no other position.
        let isAhead = self.mark?.brokerEpoch.rawValue ?? -1 >= image.lastOffset.rawValue
        // The only voter sees every deletion while it runs.
        return isOnlyVoter || isAhead || self.origin(image) != .same || self.mayPrecedeLeap(image)
    }

    /// A restore, or a recovery by Apus 0.3.0, leaves no lineage. After a crash, no mark shows that the logs are newer.
    private func mayPrecedeLeap(_ image: MetadataImage) -> Bool {
        let known: Int64 = max(self.mark?.brokerEpoch.rawValue ?? 1, image.quorumLineage.startOffset.rawValue, 1)
        return MetadataLeap.separates(Offset(known), from: image.lastOffset)
    }

    /// Why a log is here whose topic id the metadata does not know.
    func causeOfUnknownTopic(_ name: TopicPartition, _ image: MetadataImage, isOnlyVoter: Bool) -> LogStore.StrayCause {
        let hasLostMetadata = self.mayHaveLostMetadata(image, isOnlyVoter: isOnlyVoter)
        let isDeleted = !hasLostMetadata && (image.topic(named: name.topic) != nil || self.hasServed(name))
        return isDeleted ? .topicDeleted : .unknownTopic
    }
}
