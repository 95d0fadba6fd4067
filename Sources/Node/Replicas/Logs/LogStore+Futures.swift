package import Core
package import Log
import Metadata
import Synchronization
import System

/// The directories of future logs. A future log is neither a replica nor a stray directory: a start resumes its move if the
/// original exists, and otherwise makes it the replica. That of a cloud partition is a cache, like its original.
extension LogStore {
    /// A future log that was found at the start.
    struct FoundFuture: Sendable {
        let id: TopicIDPartition
        /// The index of its log directory.
        let directory: Int
        var folder: PartitionFolder

        /// The future with the full name of its topic, which a directory's name may shorten. Nil if the directory has
        /// another name, as an operator's copy does.
        func named(_ topic: String) -> FoundFuture? {
            let name = TopicPartition(topic: topic, partition: self.id.partition)
            var renamed = self
            renamed.folder.partition = name
            return self.folder.isShortened(from: name) ? renamed : nil
        }
    }

    /// Creates an empty future log for an open replica that has none. It survives `kill -9` when this returns.
    ///
    /// - Parameter target: the index of a log directory other than the replica's.
    /// - Throws: after an I/O error other than a full disk, the target is marked as failed.
    package func createFuture(
        of partition: Partition, in target: Int, random: inout some RandomNumberGenerator
    ) throws(LogError) -> FutureLog {
        let name = partition.topicPartition
        let folder = PartitionFolder(name).renamed(to: .future, id: .random(using: &random))
        // The copy takes the place of the replica, also beside an earlier log in an offline log directory.
        var isRecreated = false
        if self.hasOfflineDirectory, let source = self.directoryIndex(of: partition.id) {
            isRecreated = try self.directories[source].directory.isRecreated(PartitionFolder(name))
        }
        do throws(LogError) {
            try self.clearName(name, in: target, random: &random)
            try self.removeOutdatedOffsets(of: name, in: target)
            try self.directories[target].directory.createNewFolder(folder, topicID: partition.id.topicID)
            if isRecreated { try self.directories[target].directory.markAsRecreated(folder) }
        } catch {
            if error.isDirectoryFailure, !error.isDiskFull { self.fail(target, error) }
            if error.isDiskFull, error.cause?.operation != .createDirectory {
                self.delete(folder, in: self.directories[target].directory)
            }
            throw error
        }
        return self.addFuture(of: partition, folder, in: target, recoveryPoint: 0, logStartOffset: 0, random: &random)
    }

    /// Takes up the future logs that were found at the start and whose replicas are open.
    package func resumeFutures(
        of partitions: (TopicIDPartition) -> Partition?, random: inout some RandomNumberGenerator
    ) -> [FutureLog] {
        let found = self.resumable.withLock { found in
            defer { found = [] }
            return found
        }
        return found.compactMap { found in
            guard let partition = partitions(found.id), !self.isFailed(found.id) else { return nil }
            let (place, name) = (self.directories[found.directory], partition.topicPartition)
            return self.addFuture(
                of: partition, found.folder, in: found.directory, recoveryPoint: place.recoveryPoints[name] ?? 0,
                logStartOffset: place.logStarts[name] ?? 0, random: &random)
        }
    }

    private func addFuture(
        of partition: Partition, _ folder: PartitionFolder, in target: Int, recoveryPoint: Offset,
        logStartOffset: Offset, random: inout some RandomNumberGenerator
    ) -> FutureLog {
        guard let source = self.directoryIndex(of: partition.id), source != target else {
            preconditionFailure("a future log needs an open replica in another log directory")
        }
        let future = FutureLog(
            of: partition, source: source, target: target, folder: folder,
            checkpoint: PartitionCheckpoint(
                recoveryPoint: recoveryPoint, highWatermark: 0, logStartOffset: logStartOffset, compactedEnd: 0),
            id: .random(using: &random))
        self.keepOffsets(of: partition.topicPartition, in: target)
        self.futures.withLock { $0[partition.id] = future }
        return future
    }

    /// Ends a move and waits for its current step. Compaction goes on. Returns what the caller may delete.
    ///
    /// - Parameter keepsCopy: whether an incomplete copy is closed for the next start.
    package func endFuture(_ future: FutureLog, keepsCopy: Bool) -> FutureLog.Remains {
        let remains = future.end(closing: keepsCopy)
        self.futures.withLock { $0[future.partition.id] = nil }
        if self.directoryIndex(of: future.partition.id) != future.target {
            self.outdate(future.partition.topicPartition, in: future.target)
        }
        future.partition.withState { $0.log.resumeCompaction() }
        return remains
    }

    /// The future logs in the order of their replicas.
    var allFutures: [FutureLog] {
        self.futures.withLock { Array($0.values) }.sorted { $0.partition.id < $1.partition.id }
    }

    /// Renames a future log that is not open, for `deleteRenamed`. A power loss may undo this, and the move resumes then.
    func retire(future folder: PartitionFolder, in index: Int, id: KafkaUUID) throws(LogError) -> PartitionFolder {
        do {
            return try self.directories[index].directory.rename(folder, to: .deleted, id: id, durable: false)
        } catch {
            if error.isDirectoryFailure, !error.isDiskFull { self.fail(index, error) }
            throw error
        }
    }

    /// Deletes the renamed copy or original of a move, and logs the result. Blocks on the disk.
    func deleteRenamed(_ folder: PartitionFolder, in index: Int) {
        let directory = self.directories[index].directory
        do throws(LogError) {
            // A directory must not lose files while it may get its old name back.
            try directory.synchronize()
            self.delete(folder, in: directory)
        } catch {
            self.log.error("cannot delete log", ["partition": LogValue(folder.partition), "error": LogValue(error)])
        }
    }

    /// Sets aside what has the name that a future log will need.
    private func clearName(
        _ name: TopicPartition, in index: Int, random: inout some RandomNumberGenerator
    ) throws(LogError) {
        guard try self.directories[index].directory.content(of: PartitionFolder(name)) != nil else { return }
        try self.setAside(name, in: index, because: .nameIsNeeded, random: &random)
    }

    // MARK: - The start

    /// Whether a future log has no original. It may lack records, so the shutdown must not count as clean.
    static func hasOrphanedFuture(_ places: [Opened]) -> Bool {
        let futures = places.flatMap(\.futures)
        guard !futures.isEmpty else { return false }
        var orphans = Set(futures.map(\.id))
        for place in places {
            for name in place.logs where !place.redundant.contains(name) {
                guard let topicID = place.topicID(of: name) else { continue }
                orphans.remove(TopicIDPartition(topicID: topicID, partition: name.partition))
            }
        }
        return !orphans.isEmpty
    }

    /// Sets aside the future logs of cloud partitions, whose new logs then prefer the target directories. Call this before
    /// the originals are set aside: after a crash in between, a copy would look like the only log.
    func setAsideFutureCaches(_ image: MetadataImage, random: inout some RandomNumberGenerator) {
        for found in self.foundFutures {
            guard let topic = image.topic(id: found.id.topicID), image.isCloudTopic(topic.name),
                let found = found.named(topic.name)
            else { continue }
            guard self.directories[found.directory].origin(image) != .rival else {
                self.setAside(found, because: .rivalRecovery, random: &random)
                continue
            }
            self.preferredDirectories.withLock { $0.add(found.folder.partition, directory: found.directory) }
            do throws(LogError) {
                self.setAside(found, because: try self.closeCache(copy: found), random: &random)
            } catch {
                self.report(error, settingAside: found)
            }
        }
    }

    private var foundFutures: [FoundFuture] {
        self.directories.enumerated().flatMap { index, place in
            place.futures.map { FoundFuture(id: $0.id, directory: index, folder: $0.folder) }
        }
    }

    /// Compares the other future logs with the first complete metadata, after the current logs.
    ///
    /// - Returns: the replicas whose original may be in an offline log directory.
    func reconcileFutures(
        with image: MetadataImage, localID: NodeID, isOnlyVoter: Bool, random: inout some RandomNumberGenerator
    ) -> Set<TopicIDPartition> {
        var candidates: [TopicIDPartition: [FoundFuture]] = [:]
        for found in self.foundFutures {
            let (id, place) = (found.id, self.directories[found.directory])
            guard let topic = image.topic(id: id.topicID) else {
                let cause = place.causeOfUnknownTopic(found.folder.partition, image, isOnlyVoter: isOnlyVoter)
                self.setAside(found, because: cause, random: &random)
                continue
            }
            guard !image.isCloudTopic(topic.name), let state = topic[id.partition], let found = found.named(topic.name)
            else {
                continue
            }
            if let cause = place.origin(image).strayCause(state, localID: localID) {
                self.setAside(found, because: cause, random: &random)
                continue
            }
            guard state.replicas.contains(localID) else {
                self.setAside(found, because: .removal(of: localID, from: id, in: image), random: &random)
                continue
            }
            let isNamed = state.directory(of: localID) == place.id
            candidates[id, default: []].insert(found, at: isNamed ? 0 : candidates[id]?.count ?? 0)
        }
        var undecided: Set<TopicIDPartition> = []
        for (id, found) in candidates.sorted(by: { $0.key < $1.key }) where !self.settle(found, random: &random) {
            undecided.insert(id)
        }
        return undecided
    }

    /// Resumes or promotes the first of a replica's future logs. Returns false if it must wait for another log directory.
    private func settle(_ all: [FoundFuture], random: inout some RandomNumberGenerator) -> Bool {
        let (id, name) = (all[0].id, all[0].folder.partition)
        let home = self.foundDirectory(of: name, topicID: id.topicID)
        guard home != nil || self.offlinePaths.isEmpty else { return false }
        // An original that cannot be read may have more records.
        guard home != nil || !self.directories.contains(where: { $0.contents[name] == .unreadable }) else {
            return false
        }
        // No move ends in the directory in which it began.
        let found = all.filter { $0.directory != home }
        guard let first = found.first else { return true }
        let place = self.directories[first.directory]
        let path = LogValue(place.directory.path(of: first.folder))
        do throws(LogError) {
            try self.clearName(name, in: first.directory, random: &random)
            if home == nil {
                _ = try place.directory.rename(first.folder, to: .current, id: .zero)
                self.keepOffsets(of: name, in: first.directory)
                self.promoted.withLock { $0[id] = first.directory }
                self.log.warn("a future log becomes the replica, because its original is gone", ["path": path])
            } else {
                self.resumable.withLock { $0.append(first) }
            }
        } catch {
            self.log.error("cannot use a future log", ["path": path, "error": LogValue(error)])
            return home != nil
        }
        for other in found.dropFirst() {
            self.setAside(other, because: home == nil ? .otherFuture : .obsoleteFuture, random: &random)
        }
        return true
    }

    private func setAside(_ found: FoundFuture, because cause: StrayCause, random: inout some RandomNumberGenerator) {
        do throws(LogError) {
            try self.setAside(folder: found.folder, in: found.directory, because: cause, random: &random)
        } catch {
            self.report(error, settingAside: found)
        }
    }

    private func report(_ error: LogError, settingAside found: FoundFuture) {
        let path = self.directories[found.directory].directory.path(of: found.folder)
        self.log.error("cannot set aside a future log", ["path": LogValue(path), "error": LogValue(error)])
    }
}
