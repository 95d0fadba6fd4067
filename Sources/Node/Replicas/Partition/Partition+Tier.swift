import Configuration
package import Core
package import Log
package import Replication
package import Wire

/// The sizes of a replica in both tiers.
package struct TierFigures: Equatable, Sendable {
    package let storage: TopicStorage
    package let localBytes: Int64
    package let localStartOffset: Offset
    /// From the last manifest that this replica knows; 0 without one.
    package let remoteBytes: Int64
    /// What is not uploaded; 0 for a local topic. The bytes are an estimate.
    package let pendingBytes: Int64
    package let pendingRecords: Int64
}

/// Drives the `StoreAgreement` of a replica.
extension Partition {
    package var storage: TopicStorage { self.withState { $0.policy.log.storage } }

    /// Calls `body` with the lock held, for the events and questions that need nothing of the log.
    package func withAgreement<Value: Sendable>(_ body: @Sendable (inout StoreAgreement) -> Value) -> Value {
        self.withState { body(&$0.agreement) }
    }

    /// The latest manifest that this replica has confirmed or trusts.
    package var remoteManifest: Manifest? { self.withState { $0.agreement.manifest } }

    /// The end of the committed records.
    package var highWatermark: Offset { self.withState { $0.replica.highWatermark } }

    /// The segments and leader epochs of the log.
    package var localLog: LocalLog { self.withState { $0.localLog } }

    /// The configs of the topic that affect its log.
    package var logConfiguration: LogConfiguration { self.withState { $0.policy.log } }

    /// `retention.ms`, even if the topic is a mirror, whose log ignores it.
    package var retentionMilliseconds: Int64 { self.withState { $0.policy.retentionMilliseconds } }

    /// The log end offset; nil if the replica is not held in this epoch.
    package func logEndOffset(heldIn epoch: LeaderEpoch) -> Offset? {
        self.withState { $0.isHeld(in: epoch) ? $0.log.logEndOffset : nil }
    }

    /// Whether the local retention needs a newer manifest to delete segments.
    package func awaitsManifest(time: Timestamp) -> Bool {
        self.withState { $0.log.awaitsManifest(after: $0.agreement.manifest, now: time) }
    }

    package var tierFigures: TierFigures {
        let (storage, log, size, remote) = self.withState {
            ($0.policy.log.storage, $0.localLog, $0.log.size, $0.agreement.manifest)
        }
        let end = max(remote?.endOffset ?? 0, log.logStartOffset)
        return TierFigures(
            storage: storage, localBytes: size, localStartOffset: log.localStartOffset,
            remoteBytes: remote?.byteCount ?? 0, pendingBytes: storage == .local ? 0 : log.byteCount(from: end),
            pendingRecords: storage == .local ? 0 : max(0, log.endOffset - end))
    }

    /// Replaces the log of a held replica by an empty one at the end of `manifest`, or at 0. Blocks on the disk.
    ///
    /// See `PartitionLog.restart(at:)` for what survives a crash. Throws `corruptBatch` if the manifest is damaged.
    ///
    /// - Returns: false if the replica is not held in this epoch.
    package func restart(
        from manifest: Manifest?, in store: KafkaUUID, heldIn epoch: LeaderEpoch, time: Timestamp
    ) throws(LogError) -> Bool {
        // A partition that was just created needs no file operation.
        if manifest == nil, self.withState({ $0.isHeld(in: epoch) && $0.log.logEndOffset == 0 }) { return true }
        return try self.restart(from: manifest ?? Manifest(partition: self.id), in: store, time: time) {
            $0.isHeld(in: epoch)
        }
    }

    /// Appends committed batches to the log of a held replica. Blocks on the disk. They survive kill -9 when this returns.
    ///
    /// - Returns: the new log end offset; nil if the replica is not held in this epoch.
    package func append(
        recovered batches: ByteSlice, heldIn epoch: LeaderEpoch, time: Timestamp
    ) throws(LogError) -> Offset? {
        let endOffset = try self.changeBetweenTruncations { (state, effects) throws(LogError) -> Offset? in
            guard state.isHeld(in: epoch) else { return nil }
            do throws(LogError) {
                state.prepareAppend(to: self, time: time)
                let end = try state.log.appendAsFollower(batches, now: time).logEndOffset
                state.replica.replicated(endOffset: end, leaderHighWatermark: end, effects: &effects)
                return end
            } catch {
                _ = state.fail(error, effects: &effects)
                throw error
            }
        }
        try self.settle()
        return endOffset
    }

    /// Makes a held replica the leader. Returns false if it is not held in this epoch, or if its log is being replaced.
    ///
    /// A cloud log first notes this epoch's manifest in its mark, to show that this broker has served the partition. A change
    /// of the mark reaches the disk before any later append.
    package func release(_ epoch: LeaderEpoch, now: Instant) -> Bool {
        self.change { state, effects in
            guard state.isHeld(in: epoch), !state.log.isBeingTruncated else { return false }
            do throws(LogError) {
                if state.policy.log.storage == .cloud, let manifest = state.agreement.manifest,
                    manifest.id.epoch == epoch
                {
                    try state.log.noteStored(manifest, in: state.agreement.storeID)
                }
            } catch {
                _ = state.fail(error, effects: &effects)
                return false
            }
            state.release(now: now, effects: &effects)
            return true
        }
    }

    /// Calls `StoreAgreement.compare` with what was found in the store with the identity `store`.
    package func compare(
        with found: Result<Manifest, DamagedObject>, in epoch: LeaderEpoch, store: KafkaUUID, isPurging: Bool,
        isRepeated: Bool
    ) -> StoreAgreement.OnManifest {
        self.withState { state -> StoreAgreement.OnManifest in
            let view = state.tierView(in: epoch, store: store, isLocal: isPurging)
            let log = view?.log ?? state.localLog
            return state.agreement.compare(
                log, with: found, in: epoch, policy: view?.policy, isPurging: isPurging, isRepeated: isRepeated)
        }
    }

    /// Lets a follower continue at the end of the manifest that it knows, if that is beyond its log. Blocks on the disk.
    ///
    /// - Returns: whether the log was replaced.
    func restartFromStore(leaderEpoch: LeaderEpoch, time: Timestamp) throws(LogError) -> Bool {
        let (manifest, store) = self.withAgreement { ($0.skipTarget(leaderEpoch: leaderEpoch), $0.storeID) }
        guard let manifest else { return false }
        return try self.restart(from: manifest, in: store, time: time) { state in
            let end = state.log.logEndOffset
            return state.replica.replicationAdmission(leaderEpoch: leaderEpoch, at: end) == .noError
                && state.agreement.skips(from: end, to: manifest)
        }
    }

    /// Takes a manifest that is confirmed or trusted. The leader that has written it also takes its log start offset. The
    /// next `retain`, or the `release` of a cloud log, notes it in the log's mark.
    ///
    /// - Parameter store: the identity of the store.
    package func adopt(_ manifest: Manifest, store: KafkaUUID) {
        self.change { state, effects in
            guard state.agreement.adopt(manifest, store: store), state.leads(in: manifest.id.epoch) else { return }
            do throws(LogError) {
                try state.log.adoptEpochs(of: manifest)
                try state.advanceLogStart(to: manifest.logStartOffset, effects: &effects)
            } catch {
                _ = state.fail(error, effects: &effects)
            }
        }
    }

    private func restart(
        from manifest: Manifest, in store: KafkaUUID, time: Timestamp, if isAllowed: @Sendable (State) -> Bool
    ) throws(LogError) -> Bool {
        let beginning: LogBeginning
        do throws(DamagedObject) {
            beginning = try manifest.beginning(in: store, now: time)
        } catch {
            throw LogError(.corruptBatch, error.description)
        }
        return try self.withTruncationLock { (effects) throws(LogError) -> Bool in
            let work = self.withState { state -> LogTruncation? in
                guard isAllowed(state) else { return nil }
                let sharedEnd = state.localLog.sharedEnd(with: manifest)
                let mayKeepTail = state.agreement.hold == nil && sharedEnd != state.log.logEndOffset
                let tail = mayKeepTail ? state.tailMarkAfterLeap(divergence: sharedEnd) : nil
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
        return log
    }

    func tierView(in epoch: LeaderEpoch, store: KafkaUUID, isLocal: Bool) -> (log: LocalLog, policy: TierPolicy)? {
        guard self.leads(in: epoch), (self.policy.log.storage == .local) == isLocal else { return nil }
        let log = self.policy.log
        var policy = TierPolicy()
        policy.isUploadDisabled = log.isUploadDisabled
        policy.deleteDelay = log.fileDeleteDelay
        if log.cleanupPolicy.contains(.delete) {
            policy.retention = .init(bytes: log.retentionBytes, milliseconds: log.retentionMilliseconds)
            policy.retention.heldOffset = self.heldOffset
        }
        if log.cleanupPolicy == .delete, self.log.storeMark?.wasCompacted != true {
            policy.localRetention = .init(bytes: log.localRetentionBytes, milliseconds: log.localRetentionMilliseconds)
        }
        policy.allowsUncleanElection = log.uncleanLeaderElection
        return (self.localLog(in: store), policy)
    }

    func isHeld(in epoch: LeaderEpoch) -> Bool {
        self.agreement.hold?.assignment.leaderEpoch == epoch && !self.log.isFailed
    }

    /// Whether the log is that of the leader in this epoch, held or not.
    func leads(in epoch: LeaderEpoch) -> Bool {
        (self.isHeld(in: epoch) || self.replica.isLeader && self.replica.leaderEpoch == epoch)
            && !self.log.isBeingTruncated
    }

    mutating func release(now: Instant, effects: inout ReplicaEffects) {
        guard let hold = self.agreement.release() else { return }
        _ = self.take(hold.assignment, brokers: hold.brokers, now: now, effects: &effects)
    }

    /// Tiering was switched on or off. The records that the local retention has removed are given up with it, and the
    /// `LogRetriever` brings the others back.
    mutating func storageChanged(now: Instant, effects: inout ReplicaEffects) {
        self.agreement.storageChanged(to: self.policy.log.storage)
        guard self.policy.log.storage == .local else { return }
        do throws(LogError) {
            try self.log.noteLocalPolicy()
            try self.advanceLogStart(to: self.log.startAsLocal, effects: &effects)
            if !self.log.hasRemoteRecords { self.agreement.leftStore() }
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
        let manifest = self.agreement.manifest
        if let manifest, self.agreement.marksManifest(isItsWriter: self.leads(in: manifest.id.epoch)) {
            try log.noteStored(manifest, in: self.agreement.storeID)
        }
        try log.expireWithoutUpload(now: time, highWatermark: self.expirableEnd)
        let leader = self.replica.leaderRole
        let outOfSync = leader?.replicas.map(\.id).filter { leader?.isr.contains($0) == false } ?? []
        guard !self.agreement.skipping.needSegments(outOfSync: outOfSync, at: time) else { return }
        let count =
            log.configuration.storage == .local
            ? log.expiredSegmentCount(now: time, highWatermark: self.deletableEnd(at: time))
            : log.droppableSegmentCount(manifest: manifest, now: time, highWatermark: highWatermark)
        guard log.configuration.binID == nil else { return try log.hideSegments(count) }
        result.deletedSegments = try log.dropSegments(count, now: time)
        if result.deletedSegments < count { result.needsFlush = true }
    }

    /// The lowest log start offset that no failure can undo: that of the live replicas, or of a cloud partition's manifest.
    var lowWatermark: Offset? {
        let isCloud = self.policy.log.storage == .cloud
        let stored = isCloud ? self.agreement.manifest?.logStartOffset ?? 0 : self.log.storedLogStartOffset
        return self.replica.lowWatermark.map { min($0, stored) }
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
