package import ApusCore
import Configuration
package import KafkaPrimitives
package import LogStorage
import Replication
package import StoredObjects
import Synchronization
package import Tiering
import Transactions

/// A leadership that waits for the object store. The replica is offline meanwhile.
struct LeaderHold: Sendable {
    var assignment: PartitionAssignment
    var brokers: [BrokerStatus]
    /// Whether the log is most likely complete, so that it need not wait for a store that is down.
    var isPrecaution: Bool
    /// When the replica learned of its leader epoch.
    var beganAt: Instant
}

/// The sizes of a replica in both tiers.
package struct TierFigures: Equatable, Sendable {
    package let storage: LogConfiguration.Storage
    package let localBytes: Int64
    package let localStartOffset: Offset
    /// From the last manifest that this replica knows; 0 without one.
    package let remoteBytes: Int64
    /// What is not uploaded; 0 for a local topic. The bytes are an estimate.
    package let pendingBytes: Int64
    package let pendingRecords: Int64
}

/// Replicas of tiered and cloud topics.
extension Partition {
    package var storage: LogConfiguration.Storage { self.withState { $0.policy.log.storage } }

    /// The epoch in which this replica is the leader, but does not serve until `release`.
    package var heldEpoch: LeaderEpoch? { self.withState { $0.hold?.assignment.leaderEpoch } }

    /// Whether the replica is held although its log is most likely complete.
    package var isHeldAsPrecaution: Bool { self.withState { $0.hold?.isPrecaution == true } }

    /// The latest manifest that this replica has confirmed or trusts.
    package var remoteManifest: Manifest? { self.withState { $0.remote } }

    /// The end of the committed records.
    package var highWatermark: Offset { self.withState { $0.replica.highWatermark } }

    /// The segments and leader epochs of the log.
    package var localLog: LocalLog { self.withState { $0.localLog } }

    /// The configs of the topic that affect its log.
    package var logConfiguration: LogConfiguration { self.withState { $0.policy.log } }

    /// The log end offset; nil if the replica is not held in this epoch.
    package func logEndOffset(heldIn epoch: LeaderEpoch) -> Offset? {
        self.withState { $0.isHeld(in: epoch) ? $0.log.logEndOffset : nil }
    }

    /// Whether the local retention needs a newer manifest to delete segments.
    package func awaitsManifest(time: Timestamp) -> Bool {
        self.withState { $0.log.awaitsManifest(after: $0.remote, now: time) }
    }

    package var tierFigures: TierFigures {
        let (storage, log, size, remote) = self.withState {
            ($0.policy.log.storage, $0.localLog, $0.log.size, $0.remote)
        }
        let end = max(remote?.endOffset ?? 0, log.logStartOffset)
        return TierFigures(
            storage: storage, localBytes: size,
            localStartOffset: max(log.logStartOffset, log.segments[0].offsets.lowerBound),
            remoteBytes: remote?.byteCount ?? 0, pendingBytes: storage == .local ? 0 : log.byteCount(from: end),
            pendingRecords: storage == .local ? 0 : max(0, log.endOffset - end))
    }

    /// Replaces the log of a held replica by an empty one at the end of `manifest`, or at 0. Blocks on the disk.
    ///
    /// See `PartitionLog.restart(at:)` for what survives a crash. Throws `corruptBatch` if the manifest is damaged.
    ///
    /// - Returns: false if the replica is not held in this epoch.
    package func restart(from manifest: Manifest?, heldIn epoch: LeaderEpoch, time: Timestamp) throws(LogError) -> Bool
    {
        // A partition that was just created needs no file operation.
        if manifest == nil, self.withState({ $0.isHeld(in: epoch) && $0.log.logEndOffset == 0 }) { return true }
        return try self.restart(from: manifest ?? Manifest(partition: self.id), time: time) { $0.isHeld(in: epoch) }
    }

    /// Appends committed batches to the log of a held replica. They survive kill -9 when this returns.
    ///
    /// - Returns: the new log end offset; nil if the replica is not held in this epoch.
    package func append(
        recovered batches: ByteSlice, heldIn epoch: LeaderEpoch, time: Timestamp
    ) throws(LogError) -> Offset? {
        try self.changeBetweenTruncations { (state, effects) throws(LogError) in
            guard state.isHeld(in: epoch) else { return nil }
            do throws(LogError) {
                let end = try state.log.appendAsFollower(batches, now: time).logEndOffset
                state.replica.replicated(endOffset: end, leaderHighWatermark: end, effects: &effects)
                return end
            } catch {
                _ = state.fail(error, effects: &effects)
                throw error
            }
        }
    }

    /// Makes a held replica the leader. Returns false if it is not held in this epoch, or if its log is being replaced.
    ///
    /// - Parameter isVerified: false if the log was not compared with the store. Its mark says so before the first append,
    ///   and that survives kill -9.
    package func release(_ epoch: LeaderEpoch, isVerified: Bool = true, now: Instant) -> Bool {
        self.change { state, effects in
            guard state.isHeld(in: epoch), !state.log.isBeingTruncated else { return false }
            do throws(LogError) {
                let end = state.log.logEndOffset
                if !isVerified { try state.log.changeStoreMark { $0.unverifiedOffset = $0.unverifiedOffset ?? end } }
            } catch {
                _ = state.fail(error, effects: &effects)
                return false
            }
            state.release(now: now, effects: &effects)
            return true
        }
    }

    /// The log continues the store's. Blocks on the disk. Its mark says so after a power loss when this returns.
    package func noteVerified() throws(LogError) {
        try self.changeBetweenTruncations { (state, _) throws(LogError) in try state.log.noteVerified() }
        try self.flush()
    }

    /// Refuses appends in an epoch in which the log contradicts the store; nil ends that.
    package func forbidWrites(in epoch: LeaderEpoch?) {
        self.withState { state in
            guard state.policy.log.storage == .tiered else { return }
            state.disputedEpoch = epoch
            if epoch != nil { state.remote = nil }
        }
    }

    /// Lets a follower continue at the end of the manifest that it knows, if that is beyond its log. Blocks on the disk.
    ///
    /// - Returns: whether the log was replaced.
    func restartFromStore(leaderEpoch: LeaderEpoch, time: Timestamp) throws(LogError) -> Bool {
        guard let manifest = self.remoteManifest, manifest.id.epoch == leaderEpoch else { return false }
        return try self.restart(from: manifest, time: time) { state in
            let end = state.log.logEndOffset
            return state.replica.replicationAdmission(leaderEpoch: leaderEpoch, at: end) == .noError
                && end < manifest.endOffset && state.policy.log.storage == .tiered
        }
    }

    /// Takes a manifest that is confirmed or trusted. The leader that has written it also takes its log start offset. The
    /// next `retain` notes it in the log's mark.
    ///
    /// - Parameter store: the identity of the store.
    package func adopt(_ manifest: Manifest, store: KafkaUUID) {
        // The segments of a topic that was local may be deleted at any time.
        guard !manifest.isOfLocalTopic else { return }
        self.change { state, effects in
            guard state.policy.log.storage != .local, state.remote.map({ $0.id < manifest.id }) ?? true else { return }
            state.remote = manifest
            state.storeID = store
            guard state.leads(in: manifest.id.epoch) else { return }
            do throws(LogError) {
                try state.log.adoptEpochs(of: manifest)
                try state.advanceLogStart(to: manifest.logStartOffset, effects: &effects)
            } catch {
                _ = state.fail(error, effects: &effects)
            }
        }
    }

    private func restart(
        from manifest: Manifest, time: Timestamp, if isAllowed: @Sendable (State) -> Bool
    ) throws(LogError) -> Bool {
        let beginning: LogBeginning
        do throws(DamagedObject) {
            beginning = try manifest.beginning(now: time)
        } catch {
            throw LogError(.corruptBatch, error.description)
        }
        var effects = ReplicaEffects()
        defer {
            if !effects.isEmpty { self.execute(&effects) }
        }
        return try self.truncating.withLock { (_) throws(LogError) -> Bool in
            let work = self.withState { state -> LogTruncation? in
                guard isAllowed(state) else { return nil }
                // Two logs with the same leader epoch at an offset have the same records up to it.
                let end = state.log.logEndOffset
                let own = state.localLog.epochs
                let limit = min(end, manifest.endOffset)
                let ends: [Offset] = (own + manifest.epochs).map { min($0.startOffset, limit) }
                let sharedEnd = (ends + [limit]).sorted().last { offset in
                    guard let epoch = own.epoch(before: offset) else { return false }
                    return epoch == manifest.epochs.epoch(before: offset)
                }
                let isPrefix = sharedEnd == end
                let tail = state.hold == nil && !isPrefix ? state.tailMarkAfterLeap(divergence: sharedEnd) : nil
                return state.log.prepareTruncation(.beginning(beginning), keeping: tail)
            }
            guard let outcome = work?.perform() else { return false }
            try self.withState { (state) throws(LogError) in try state.restarted(outcome, effects: &effects) }
            return true
        }
    }
}

extension Partition.State {
    var localLog: LocalLog {
        LocalLog(
            segments: self.log.segmentExtents.map { LocalLog.Segment(offsets: $0.offsets, byteCount: $0.byteCount) },
            logStartOffset: self.log.logStartOffset, committedEnd: self.replica.highWatermark,
            epochs: self.log.epochs.entries.map { Manifest.EpochStart(epoch: $0.epoch, startOffset: $0.startOffset) })
    }

    /// The same with what the log knows of the store with this identity.
    func localLog(in store: KafkaUUID) -> LocalLog {
        var log = self.localLog
        log.compactedEnd = self.log.compactedEnd
        log.copiedGapsEnd = self.log.copiedGapsEnd
        guard let mark = self.log.storeMark, !mark.isOfOtherStore(than: store) else { return log }
        log.storedEnd = mark.endOffset
        log.unverifiedOffset = mark.unverifiedOffset
        return log
    }

    var tierPolicy: TierPolicy {
        let log = self.policy.log
        var policy = TierPolicy()
        policy.isUploadDisabled = log.isUploadDisabled
        policy.deleteDelay = log.fileDeleteDelay
        if log.cleanupPolicy.contains(.delete) {
            policy.retention = .init(bytes: log.retentionBytes, milliseconds: log.retentionMilliseconds)
        }
        if log.cleanupPolicy == .delete, self.log.storeMark?.wasCompacted != true {
            policy.localRetention = .init(bytes: log.localRetentionBytes, milliseconds: log.localRetentionMilliseconds)
        }
        policy.allowsUncleanElection = log.uncleanLeaderElection
        return policy
    }

    func isHeld(in epoch: LeaderEpoch) -> Bool { self.hold?.assignment.leaderEpoch == epoch && !self.log.isFailed }

    /// Whether the log is that of the leader in this epoch, held or not.
    func leads(in epoch: LeaderEpoch) -> Bool {
        (self.isHeld(in: epoch) || self.replica.isLeader && self.replica.leaderEpoch == epoch)
            && !self.log.isBeingTruncated
    }

    /// Holds a new leadership back if the store may have more than the log: always for a cloud partition, and for a tiered
    /// one after an unclean election or a restart. Returns nil if the assignment is to be applied.
    mutating func holdBack(
        _ assignment: PartitionAssignment, brokers: [BrokerStatus], now: Instant, effects: inout ReplicaEffects
    ) -> AssignmentOutcome? {
        guard assignment.partitionEpoch >= self.replica.partitionEpoch,
            assignment.leaderEpoch >= self.replica.leaderEpoch
        else { return nil }
        let previous = self.hold.take()
        guard assignment.leader == self.replica.localID else { return nil }
        let isNewEpoch = assignment.leaderEpoch > self.replica.leaderEpoch
        let beganAt = isNewEpoch ? now : previous?.beganAt ?? now
        var hold = LeaderHold(assignment: assignment, brokers: brokers, isPrecaution: false, beganAt: beganAt)
        switch self.policy.log.storage {
        case .local:
            return nil
        case .cloud:
            guard isNewEpoch || !self.replica.isLeader else { return nil }
        case .tiered:
            let isUnclean = assignment.recoveryState == .recovering && !self.replica.isLeader
            guard previous != nil || isUnclean || !self.hasHadLeader && assignment.leaderEpoch > 0 else { return nil }
            // The only replica is elected uncleanly after every crash, but it has flushed all that it has uploaded.
            let isLikelyWhole = self.log.logEndOffset > 0 && (!isUnclean || assignment.replicas.count == 1)
            hold.isPrecaution = previous?.isPrecaution ?? isLikelyWhole
        }
        var leaderless = assignment
        leaderless.leader = .none
        _ = self.replica.becomeFollower(leaderless, log: self.bounds, effects: &effects)
        self.replica.stopped(effects: &effects)
        self.guards.removeAll()
        self.hold = hold
        return isNewEpoch || previous == nil ? .newEpoch : .sameEpoch
    }

    mutating func release(now: Instant, effects: inout ReplicaEffects) {
        guard let hold = self.hold.take() else { return }
        _ = self.take(hold.assignment, brokers: hold.brokers, now: now, effects: &effects)
    }

    /// Tiering was switched on or off. The records that the local retention has removed are given up with it, and the
    /// `LogRetriever` brings the others back.
    mutating func storageChanged(now: Instant, effects: inout ReplicaEffects) {
        self.disputedEpoch = nil
        guard self.policy.log.storage == .local else {
            self.remote = nil
            return
        }
        do throws(LogError) {
            try self.log.noteLocalPolicy()
            try self.advanceLogStart(to: self.log.startAsLocal, effects: &effects)
            if !self.log.hasRemoteRecords { self.remote = nil }
            self.release(now: now, effects: &effects)
        } catch {
            _ = self.fail(error, effects: &effects)
        }
    }

    mutating func advanceLogStart(to offset: Offset, effects: inout ReplicaEffects) throws(LogError) {
        if try self.log.advanceLogStart(to: offset) { self.replica.logStartAdvanced(to: offset, effects: &effects) }
    }

    /// Deletes the segments that the replica no longer needs.
    mutating func dropSegments(time: Timestamp, result: inout RetentionResult) throws(LogError) {
        let (log, highWatermark) = (self.log, self.replica.highWatermark)
        // The mark of a cache says that it was served.
        if let remote = self.remote, log.configuration.storage == .tiered || self.leads(in: remote.id.epoch),
            log.configuration.storage != .local
        {
            try log.noteStored(remote, in: self.storeID)
        }
        try log.expireWithoutUpload(now: time, highWatermark: highWatermark)
        let leader = self.replica.leaderRole
        let outOfSync = leader?.replicas.map(\.id).filter { leader?.isr.contains($0) == false } ?? []
        guard !self.skipping.needSegments(outOfSync: outOfSync, at: time) else { return }
        let count =
            log.configuration.storage == .local
            ? log.expiredSegmentCount(now: time, highWatermark: highWatermark)
            : log.droppableSegmentCount(manifest: self.remote, now: time, highWatermark: highWatermark)
        result.deletedSegments = try log.dropSegments(count, now: time)
        if result.deletedSegments < count { result.needsFlush = true }
    }

    /// The lowest log start offset that no failure can undo: that of the live replicas, or of a cloud partition's manifest.
    var lowWatermark: Offset? {
        guard self.policy.log.storage == .cloud else { return self.replica.lowWatermark }
        return self.replica.lowWatermark.map { min($0, self.remote?.logStartOffset ?? 0) }
    }

    fileprivate mutating func restarted(_ outcome: LogTruncation.Outcome, effects: inout ReplicaEffects)
        throws(LogError)
    {
        do {
            try self.log.completeTruncation(outcome)
        } catch {
            _ = self.fail(error, effects: &effects)
            throw error
        }
        // Nothing of the old log remains, neither its high watermark nor a flush that it owed.
        self.replica.truncated(to: LogBounds(startOffset: 0, endOffset: 0), effects: &effects)
        self.replica.truncated(to: self.bounds, effects: &effects)
        let end = self.log.logEndOffset
        self.replica.replicated(endOffset: end, leaderHighWatermark: end, effects: &effects)
    }
}

extension Manifest {
    /// Whether it was written while tiering was switched off.
    package var isOfLocalTopic: Bool { TopicStorage(overrides: self.configs) == .local }
}
