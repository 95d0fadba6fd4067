package import Core
package import Log
import Metadata
import Replication
import Synchronization
package import System

/// The log directories of this broker and their checkpoint files at the start.
package final class LogStore: Sendable {
    /// The log directories that worked at the start.
    package let directories: [Opened]
    /// The log directories that could not be read or written at the start. They are tried again after a restart.
    package let offlinePaths: [String]
    /// The broker epoch of the last clean shutdown, which tells the controller that no records were lost. Unknown
    /// unless all log directories contain the same epoch.
    package let previousBrokerEpoch: BrokerEpoch
    let log: Logger
    let incidentState = Mutex(IncidentState())
    /// Held while the incidents are written, and acquired before their state.
    let savingIncidents = Mutex(())
    /// The index of the log directory of each open partition.
    let places = Mutex<[TopicIDPartition: Int]>([:])
    /// The number of open partitions by the index of their log directory.
    private let placeCounts = Mutex<[Int: Int]>([:])
    /// For each log directory, the partitions that were found at the start and neither opened nor renamed since.
    private let untouched: Mutex<[Set<TopicPartition>]>
    /// For each log directory, the partitions of deleted logs whose offsets may still be in the checkpoint files.
    private let outdated: Mutex<[Set<TopicPartition>]>
    /// The log directories of retired logs that may still have their old name. A replica that returns must not get a
    /// second directory elsewhere.
    let retiredPlaces = Mutex<[TopicIDPartition: Int]>([:])
    /// The replicas that may be in an offline log directory, and are therefore not created in another one.
    let withheld = Mutex<Set<TopicIDPartition>>([])
    /// The replicas whose files prevented the latest attempt to open them, in a log directory that works.
    private let unopened = Mutex<Set<TopicIDPartition>>([])
    /// The copies of the replicas that are being moved to another log directory.
    let futures = Mutex<[TopicIDPartition: FutureLog]>([:])
    /// The replicas whose move has failed in its target during the swap, with the index of the target. They count as replicas
    /// of the failed target, but their original may remain in its log directory, as after a crash.
    let stranded = Mutex<[TopicIDPartition: Int]>([:])
    /// The future logs that were found at the start and whose moves have not resumed yet.
    let resumable = Mutex<[FoundFuture]>([])
    /// The log directories of the future logs that the start has made replicas, until they are opened.
    let promoted = Mutex<[TopicIDPartition: Int]>([:])
    /// The log directories that were requested for replicas before they exist.
    let preferredDirectories = Mutex(PreferredDirectories())
    /// The logs of cloud partitions that wait until the store is known to have their records.
    let closedCaches = Mutex<[TopicIDPartition: [ClosedCache]]>([:])
    let bin = Mutex(Bin())
    /// The stray directories at the start whose replicas a recovered quorum lacks, by the index of their log directory.
    let unknownLogs = Mutex<[Int: [PartitionFolder]]>([:])
    /// The metadata that the replicas follow.
    let appliedMetadata = Mutex<MetadataPosition?>(nil)
    /// The number of completed moves.
    let moveCount = Atomic(0)
    /// For each log directory, held while its checkpoint files are written.
    private let checkpointing: [CheckpointLock]
    /// The indexes of failed log directories. They are used again after a restart.
    let failed = Mutex<Set<Int>>([])
    /// The indexes of log directories that accept no new replicas: `cordoned.log.dirs`.
    private let cordoned = Mutex<Set<Int>>([])

    /// Reads the log directories. From now on, an exit without `close` counts as a crash.
    ///
    /// - Parameters:
    ///   - offlinePaths: further log directories, which could not be opened.
    ///   - hasNoMetadata: whether the metadata log is empty, and no other node has a copy.
    /// - Throws: if no log directory works, one is not formatted for this node, or their contents are ambiguous.
    package init(
        directories: [LogDirectory], offlinePaths: [String] = [], clusterID: String, nodeID: NodeID,
        hasNoMetadata: Bool = false, log: Logger
    ) throws(LogError) {
        var offline = offlinePaths
        var failure: LogError?
        func takeOffline(_ directory: LogDirectory, after error: LogError) throws(LogError) {
            guard error.isDirectoryFailure else { throw error }
            Self.logFailure(of: directory.path, error.message, to: log)
            offline.append(directory.path)
            failure = error
        }
        var found: [Opened] = []
        for directory in directories {
            do throws(LogError) {
                found.append(try Opened(directory, clusterID: clusterID, nodeID: nodeID, log: log))
            } catch {
                try takeOffline(directory, after: error)
            }
        }
        try Self.checkCopies(&found)
        if hasNoMetadata { try Self.checkUnused(found) }
        var opened: [Opened] = []
        for place in found {
            do throws(LogError) {
                try place.directory.replayJournal()
                try place.directory.removeCleanShutdownMark()
                opened.append(place)
            } catch {
                try takeOffline(place.directory, after: error)
            }
        }
        guard !opened.isEmpty else {
            let cause = failure.map { ": \($0.message)" } ?? ""
            throw LogError(.storage, "all log directories have failed (\(offline.joined(separator: ", ")))\(cause)")
        }
        let isComplete = offline.isEmpty && !Self.hasLostLogs(opened, log: log) && !Self.hasOrphanedFuture(opened)
        let logs = opened.map(\.logs)
        self.log = log
        self.directories = opened
        self.checkpointing = opened.map { _ in CheckpointLock() }
        self.offlinePaths = offline
        self.previousBrokerEpoch = isComplete ? Self.commonEpoch(opened.map(\.mark)) : .unknown
        self.untouched = Mutex(logs)
        self.outdated = Mutex(
            zip(opened, logs).map { place, logs in
                [place.recoveryPoints, place.highWatermarks, place.logStarts, place.compactedEnds].reduce(into: []) {
                    $0.formUnion($1.keys.filter { !logs.contains($0) })
                }
            })
        for place in opened {
            for folder in place.deleted { self.delete(folder, in: place.directory) }
        }
        self.readIncidents()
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
        standing: ReplicaStanding = .eligible, isOnlyReplica: Bool = false, time: Timestamp, seed: UInt64,
        effectHandler: any ReplicaEffectHandler
    ) throws(LogError) -> Partition {
        // The log of a cloud partition is only a cache, so it does not matter where an earlier one is.
        let mayStartEmpty = policy.log.storage == .cloud || standing == .arriving
        guard mayStartEmpty || !self.withheld.withLock({ $0.contains(id) }) else {
            let paths = self.offlinePaths.joined(separator: ", ")
            throw LogError(.unavailable, "the replica may be in a log directory that has failed: \(paths)")
        }
        var index = self.place(id, name, directoryID: directoryID)
        if mayStartEmpty, self.isFailed(directory: index) { index = self.emptiestDirectory }
        let place = self.directories[index]
        guard !self.isFailed(directory: index) else {
            throw LogError(.unavailable, "\(place.directory.path) has failed")
        }
        self.unopened.withLock { _ = $0.remove(id) }
        do throws(LogError) {
            return try self.open(
                id, name: name, in: place, at: index, localID: localID, policy: policy, standing: standing,
                isOnlyReplica: isOnlyReplica, time: time, seed: seed, effectHandler: effectHandler)
        } catch {
            if error.code == .storage { self.fail(index, error) } else { self.unopened.withLock { _ = $0.insert(id) } }
            throw error
        }
    }

    /// The replicas that stay offline because of their files. Some may have been deleted or moved since.
    package var unopenedReplicas: Set<TopicIDPartition> { self.unopened.withLock { $0 } }

    private func open(
        _ id: TopicIDPartition, name: TopicPartition, in place: Opened, at index: Int, localID: NodeID,
        policy: TopicPolicy, standing: ReplicaStanding, isOnlyReplica: Bool, time: Timestamp, seed: UInt64,
        effectHandler: any ReplicaEffectHandler
    ) throws(LogError) -> Partition {
        let folder = PartitionFolder(name)
        let binned = try self.takeFromBin(id, name: name, in: index, seed: seed)
        let content = try place.directory.content(of: folder)
        let exists = content == .log(id.topicID) || content == .blank
        let isPromoted = self.promoted.withLock { $0[id] == index }
        // The state at the start does not apply if the partition directory was deleted and is created again.
        let isKnown =
            content == .log(id.topicID) && (isPromoted || self.untouched.withLock { $0[index].contains(name) })
        switch content {
        case .log(id.topicID)?:
            break
        case .unreadable?:
            throw LogError(.storage, "cannot read \(place.path(of: name)): Permission denied")
        case .blank?:
            try self.removeOutdatedOffsets(of: name, in: index)
            try place.directory.createFolder(folder, topicID: id.topicID, durable: false)
        case nil, .log?, .unidentified?, .foreign?, .notDirectory?:
            if content != nil {
                var random = SeededRandom(seed: seed)
                try self.setAside(name, in: index, because: .nameIsNeeded, random: &random)
            }
            try self.removeOutdatedOffsets(of: name, in: index)
            try place.directory.createNewFolder(folder, topicID: id.topicID)
        }
        // A log directory that has failed may come back with another log of the partition.
        if policy.log.storage == .cloud {
            if self.hasOfflineDirectory, try !place.directory.isCache(folder) {
                try place.directory.markAsCache(folder)
            }
        } else if standing != .eligible, self.hasOfflineDirectory, try place.directory.isBlank(folder) {
            try place.directory.markAsRecreated(folder)
        }
        let isClean = isKnown && place.isClean && !isPromoted
        let point = binned ?? (isKnown ? place.checkpoint(of: name) : .zero)
        let restoredStart =
            content == .log(id.topicID) ? try self.restoreStart(of: name, in: index, policy: policy) : nil
        func openLog(isClean: Bool) throws(LogError) -> PartitionLog {
            let report = self.reporter(
                of: name, storage: policy.log.storage,
                repairedFrom: isClean || isOnlyReplica ? nil : point.recoveryPoint, at: time)
            return try place.directory.openLog(
                folder, configuration: policy.log, recoveryPoint: point.recoveryPoint,
                logStartOffset: restoredStart ?? point.logStartOffset, isClean: isClean, isNew: !exists, seed: seed,
                now: time, report: { if restoredStart == nil || $0.kind != .showsDeletedRecords { report($0) } })
        }
        let log =
            if isClean, !isOnlyReplica {
                try Self.openCleanReplica(name, in: place, standing: standing, with: openLog)
            } else { try openLog(isClean: isClean) }
        // After a crash, the checkpoint may be older than a truncation or a retrieval that put dirty records below it.
        if isClean, let end = place.compactedEnds[name] { log.compacted(to: end) }
        try log.deferChanges()
        self.setPlace(index, of: id)
        self.forget(name, in: index)
        if isPromoted { self.promoted.withLock { $0[id] = nil } }
        let partition = Partition(
            id: id, topicPartition: name, localID: localID, policy: policy,
            highWatermark: isKnown || binned != nil ? log.trustedHighWatermark(checkpointed: point.highWatermark) : 0,
            log: log, isNew: !exists, hasCrashed: exists && !place.isClean, effectHandler: effectHandler)
        partition.directoryIndex.store(index, ordering: .relaxed)
        if isOnlyReplica, binned == nil { self.checkEnd(of: partition, policy.log.storage, in: place, at: time) }
        return partition
    }

    /// Selects the log directory of the partition.
    private func place(_ id: TopicIDPartition, _ name: TopicPartition, directoryID: KafkaUUID?) -> Int {
        let preferred = self.preferredDirectories.withLock { $0.take(name) }
        if let index = self.foundDirectory(of: name, topicID: id.topicID) { return index }
        if let index = self.binnedLog(id)?.index ?? self.retiredPlaces.withLock({ $0[id] }) { return index }
        // It may have the records.
        if let index = self.directories.firstIndex(where: { $0.contents[name] == .unreadable }) { return index }
        if self.directories.count == 1 { return 0 }
        if let preferred, !self.isFailed(directory: preferred), !self.isCordoned(directory: preferred) {
            return preferred
        }
        if let wanted = directoryID, let index = self.directories.firstIndex(where: { $0.id == wanted }) {
            return index
        }
        return self.emptiestDirectory
    }

    /// The index of the log directory with the fewest replicas among those that accept new ones.
    private var emptiestDirectory: Int {
        let counts = self.placeCounts.withLock { counts in self.directories.indices.map { counts[$0] ?? 0 } }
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
        let id = TopicIDPartition(topicID: topicID, partition: name.partition)
        if let index = self.promoted.withLock({ $0[id] }) { return index }
        return self.directories.indices.first { index in
            let place = self.directories[index]
            // A directory without a topic id is only untouched if it has got one since.
            let isMatch = place.topicID(of: name) == topicID || place.contents[name] == .unidentified
            return isMatch && !place.redundant.contains(name) && self.untouched.withLock { $0[index].contains(name) }
        }
    }

    /// Sets the log directories that accept no new replicas; `*` means all of them.
    func cordon(_ paths: [String]) {
        let all = self.directories.map(\.directory.path) + self.offlinePaths
        var found: [Int] = []
        for path in paths {
            let named = all.indices.filter { path == "*" || path == all[$0] || path == self.absolute(all[$0]) }
            if named.isEmpty {
                self.log.warn(
                    "cordoned.log.dirs has a path that is not in log.dirs; correct it", ["directory": LogValue(path)])
            }
            found += named
        }
        let cordoned = found.filter { $0 < self.directories.count }
        self.cordoned.withLock { $0 = Set(cordoned) }
    }

    /// The log directories that accept no new replicas, in ascending order.
    package var cordonedDirectoryIDs: [KafkaUUID] {
        self.cordoned.withLock { $0 }.map { self.directories[$0].id }.sorted()
    }

    /// Whether the log directory accepts no new replicas.
    func isCordoned(directory index: Int) -> Bool { self.cordoned.withLock { $0.contains(index) } }

    /// The log of a partition will be deleted. Returns the index of its log directory, or nil if it is not open.
    func removePlace(of id: TopicIDPartition) -> Int? {
        self.stranded.withLock { $0[id] = nil }
        return self.setPlace(nil, of: id)
    }

    /// The log of a partition is now in another log directory.
    func moved(_ partition: Partition, from source: Int, to target: Int) {
        self.setPlace(target, of: partition.id)
        partition.directoryIndex.store(target, ordering: .relaxed)
        self.outdate(partition.topicPartition, in: source)
        self.moveCount.add(1, ordering: .relaxed)
    }

    /// Returns the previous index.
    @discardableResult
    private func setPlace(_ index: Int?, of id: TopicIDPartition) -> Int? {
        let previous = self.places.withLock { places in
            defer { places[id] = index }
            return places[id]
        }
        self.placeCounts.withLock { counts in
            if let previous { counts[previous, default: 0] -= 1 }
            if let index { counts[index, default: 0] += 1 }
        }
        return previous
    }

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
        try self.forEachInService { (index, _) throws(LogError) in
            try self.checkpointing[index].edit { () throws(LogError) in
                _ = try self.perform(self.planCheckpoints(of: partitions, in: index))
            }
        }
    }

    /// Selects the logs of log directory `index` from all open `partitions`. Makes no file call.
    func planCheckpoints(of partitions: [Partition], in index: Int) -> CheckpointPlan {
        var plan = CheckpointPlan(
            directoryIndex: index, editCount: self.checkpointing[index].editCount,
            outdated: self.outdated.withLock { $0[index] })
        // In this order, a copy that replaces its original meanwhile is seen at least once.
        let futures = self.allFutures
        let places = self.places.withLock { $0 }
        plan.partitions = partitions.filter { places[$0.id] == index }
        plan.futures = futures.filter { $0.target == index && places[$0.partition.id] != index }
        let untouched = self.untouched.withLock { $0[index] }
        guard !untouched.isEmpty else { return plan }
        let place = self.directories[index]
        let known = plan.partitions.map(\.topicPartition) + plan.futures.map(\.partition.topicPartition)
        for name in untouched.subtracting(known).sorted() where place.hasServed(name) {
            plan.untouched.append((name, place.checkpoint(of: name)))
        }
        return plan
    }

    /// Like `writeCheckpoints` for one log directory, whose plans must be written in the order in which they were made.
    ///
    /// - Returns: what the files contain; nil if the plan is out of date or the log directory has failed.
    func writeCheckpoints(planned plan: CheckpointPlan) throws(LogError) -> [CheckpointPlan.Entry]? {
        var written: [CheckpointPlan.Entry]?
        try self.forEachInService { (index, _) throws(LogError) in
            guard index == plan.directoryIndex else { return }
            try self.checkpointing[index].ifCurrent(plan) { () throws(LogError) in written = try self.perform(plan) }
        }
        return written
    }

    private func perform(_ plan: CheckpointPlan) throws(LogError) -> [CheckpointPlan.Entry] {
        let index = plan.directoryIndex
        var entries: [CheckpointPlan.Entry] = plan.partitions.map { ($0.topicPartition, $0.checkpoint) }
        for future in plan.futures { entries.append((future.partition.topicPartition, future.progress.checkpoint)) }
        entries += plan.untouched
        // After the offsets were read, so that no offset is ahead of the files.
        for (position, partition) in plan.partitions.enumerated()
        where !partition.isRetired && self.directoryIndex(of: partition.id) == index {
            do throws(LogError) {
                try partition.settle()
            } catch {
                guard let target = self.failedTarget(of: partition.id, error), target != index else { throw error }
                // The log has the recovery point of the copy.
                let point = entries[position].point
                entries[position].point = PartitionCheckpoint(
                    recoveryPoint: 0, highWatermark: point.highWatermark, logStartOffset: point.logStartOffset,
                    compactedEnd: 0)
            }
        }
        try Self.write(entries, in: self.directories[index].directory)
        self.outdated.withLock { $0[index].subtract(plan.outdated) }
        return entries
    }

    /// The log of a partition in log directory `index` was deleted or renamed.
    func outdate(_ name: TopicPartition, in index: Int) {
        self.outdated.withLock { _ = $0[index].insert(name) }
    }

    /// The offsets in the checkpoint files of log directory `index` belong to a future log.
    func keepOffsets(of name: TopicPartition, in index: Int) {
        self.outdated.withLock { _ = $0[index].remove(name) }
    }

    /// Sets one log start offset in the checkpoint file of log directory `index`. Survives a power loss when it returns.
    func write(logStartOffset: Offset, of name: TopicPartition, in index: Int) throws(LogError) {
        try self.checkpointing[index].edit { () throws(LogError) in
            let directory = self.directories[index].directory
            var offsets = try directory.offsets(.logStart, reportingTo: self.log)
            guard offsets.updateValue(logStartOffset, forKey: name) != logStartOffset else { return }
            try directory.write(offsets, .logStart)
        }
    }

    /// Lowers the checkpointed high watermarks to those with which the partitions were opened. After another crash, a higher
    /// checkpoint would commit the records that replace lost ones. Survives a power loss when it returns.
    package func lowerHighWatermarks(of opened: [Partition]) throws(LogError) {
        try self.forEachInService { (index, place) throws(LogError) in
            let lowered = opened.filter { partition in
                let stored: Offset = place.highWatermarks[partition.topicPartition] ?? 0
                return self.directoryIndex(of: partition.id) == index && partition.checkpoint.highWatermark < stored
            }
            guard !lowered.isEmpty else { return }
            try self.checkpointing[index].edit { () throws(LogError) in
                var offsets = try place.directory.offsets(.highWatermark, reportingTo: self.log)
                for partition in lowered { offsets[partition.topicPartition] = partition.checkpoint.highWatermark }
                try place.directory.write(offsets, .highWatermark)
            }
        }
    }

    /// Performs a follower's truncation, and lowers the checkpoints that would otherwise mislead after a crash: the log start
    /// offset, and the high watermark unless a tail tells `trustedHighWatermark` where the log has ended. That survives a power
    /// loss unless an error is logged.
    func truncate(_ partition: Partition, failures: LogFailures, _ work: () -> FollowerProgress) -> FollowerProgress {
        let (before, tailStartMin) = (partition.checkpoint, partition.withState { $0.log.localStartOffset })
        let progress = work()
        var lowered: [(OffsetCheckpoint, Offset)] = []
        if progress.log.startOffset < before.logStartOffset { lowered.append((.logStart, progress.log.startOffset)) }
        if progress.tail == nil || progress.log.endOffset < tailStartMin, progress.highWatermark < before.highWatermark
        {
            lowered.append((.highWatermark, progress.highWatermark))
        }
        guard !lowered.isEmpty else { return progress }
        do throws(LogError) {
            try self.forEachInService { (index, place) throws(LogError) in
                guard self.directoryIndex(of: partition.id) == index else { return }
                try self.checkpointing[index].edit { () throws(LogError) in
                    for (checkpoint, offset) in lowered {
                        var offsets = try place.directory.offsets(checkpoint, reportingTo: self.log)
                        guard let stored = offsets[partition.topicPartition], stored > offset else { continue }
                        offsets[partition.topicPartition] = offset
                        try place.directory.write(offsets, checkpoint)
                    }
                }
            }
        } catch {
            self.log.error("cannot write checkpoint files", ["error": LogValue(error)])
            failures.report(nil)
        }
        return progress
    }

    /// Removes the offsets of deleted logs from the checkpoint files, before a new log with the name of one of them is
    /// created. After a crash, the new log would otherwise get the old offsets. Survives a power loss when it returns.
    func removeOutdatedOffsets(of name: TopicPartition, in index: Int) throws(LogError) {
        guard self.outdated.withLock({ $0[index].contains(name) }) else { return }
        try self.checkpointing[index].edit { () throws(LogError) in
            let outdated = self.outdated.withLock { $0[index] }
            let directory = self.directories[index].directory
            for checkpoint in OffsetCheckpoint.allCases {
                let offsets = try directory.offsets(checkpoint, reportingTo: self.log)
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
    /// and log directories with a log that was not recovered after a crash because it was never opened, or with the
    /// original of a `stranded` replica. Blocks on the disk.
    ///
    /// - Parameter performAll: does the work for the replicas of each log directory, on any threads, and waits for it.
    package func close(
        _ partitions: [Partition], brokerEpoch: BrokerEpoch,
        performAll: ([[Partition]], @escaping @Sendable (Partition) -> Void) -> Void = { groups, work in
            for partition in groups.joined() { work(partition) }
        }
    ) throws(LogError) {
        for partition in partitions { partition.endCompaction() }
        var groups = [[Partition]](repeating: [], count: self.directories.count)
        for partition in partitions where !self.isFailed(partition.id) {
            groups[self.directoryIndex(of: partition.id) ?? 0].append(partition)
        }
        let failure = Mutex<LogError?>(nil)
        performAll(groups) { partition in
            do throws(LogError) {
                try partition.close()
            } catch {
                failure.withLock { $0 = $0 ?? error }
            }
        }
        if let error = failure.withLock({ $0 }) { throw error }
        try self.writeCheckpoints(partitions)
        let unclosed = self.stranded.withLock { Array($0.keys) }.compactMap { self.directoryIndex(of: $0) }
        try self.forEachInService { (index, place) throws(LogError) in
            let isRecovered = place.isClean || self.untouched.withLock { $0[index].isEmpty }
            guard isRecovered, self.promoted.withLock({ !$0.values.contains(index) }), !unclosed.contains(index) else {
                // Kafka and earlier releases must find all records in the segments.
                return try place.directory.replayJournal()
            }
            try place.directory.write(CleanShutdownMark(brokerEpoch: brokerEpoch))
        }
    }
}
