import Coordination
package import Core
package import Log
import Metadata
package import Replication
import Synchronization
import System

/// Executes the effects of partitions outside of them: completes delayed requests, proposes ISR changes, and reports
/// failed logs.
package protocol ReplicaEffectHandler: AnyObject, Sendable {
    /// Called after each change with effects, by the thread that made the change, and without the partition's lock. Must
    /// not block.
    func execute(_ effects: borrowing ReplicaEffects, of partition: Partition)

    /// The writer of the partition's disk; nil if the owner of the partition calls `write` itself.
    func writer(of partition: Partition) -> LogWriter?
}

extension ReplicaEffectHandler {
    package func writer(of partition: Partition) -> LogWriter? { nil }
}

/// A replica on this broker: its replication state (`PartitionReplica`) and its log, protected by one lock.
///
/// Any loop with a request for the partition acquires the lock, updates both, and releases the lock. Then the partition
/// executes the effects, such as waking up delayed requests and proposing ISR changes. No code waits for the disk while it
/// holds the lock: the `LogWriter` of the disk stores all appends up to then without it.
package final class Partition: Sendable {
    package let id: TopicIDPartition
    package let topicPartition: TopicPartition
    /// Whether the records belong to a coordinator.
    package let isInternal: Bool
    /// Whether this process has created the log.
    let isNew: Bool
    /// Where the log ended when it was opened after a crash; nil without a crash.
    package let recoveredEnd: Offset?
    /// The id of this broker.
    package let localID: NodeID
    /// What clients have written to this replica and read from it.
    package let traffic = PartitionTraffic()
    /// The index of the log directory that has the replica.
    let directoryIndex = Atomic(0)
    /// The queued changes of the log's files.
    let changes: FileChanges
    private let state: Mutex<State>
    private let effectHandler: any ReplicaEffectHandler
    /// The running compaction of the log. Its lock must be acquired before that of the state.
    let compaction = PartitionCompaction()

    /// Locked during a flush, and before the state.
    let flushing = Mutex(())

    /// Locked while a truncation waits for the disk, and by what must not happen meanwhile: a change of the leader, the start
    /// and the end of a flush, retention and closing. Acquired after `flushing` and before the state, never on a data loop.
    private let truncating = Mutex(())

    /// The state that the lock protects.
    struct State {
        var replica: PartitionReplica
        let log: PartitionLog
        /// The topic configuration for validation and storage.
        var policy: TopicPolicy
        /// Guards against late transactional records.
        var guards = TransactionGuards()
        /// Whether a flush required by `flush.messages` is in progress.
        var isFlushInProgress = false
        var announced = AnnouncedWrites()
        /// The highest urgency of the leader's appends since the log was last written to its end.
        var unwrittenUrgency: AppendUrgency?
        /// From here on, the log has only records that may linger; nil if its last record is urgent.
        var lingerStart: Offset?
        var writeOut = WriteOut()
        var cache = CachedTail()
        var agreement: StoreAgreement
        var tableHold = TableHold()
        var queueHold = QueueHold()
        /// Nil unless this broker has led the replica as a cloud partition.
        var writeAhead: WriteAheadTerm?
        /// The log start offset of a mirror's source, until the leader of that epoch has advanced its own to it.
        var sourceStart: (offset: Offset, epoch: LeaderEpoch)?
        /// A log start offset that a mirror has had since `time`, and an earlier one that it has had for long enough.
        var mirroredStart: (offset: Offset, time: Timestamp, settled: Offset) = (0, 0, 0)
        /// Whether this process has created the log, and the replica has not been in the ISR since.
        var isJoining: Bool
        /// When the log last started again without the producers of earlier records. Survives no restart of the process.
        var producersForgottenAt: Timestamp?
        /// Whether the files of the log are being deleted.
        var isRetired = false
        /// The first I/O error of the log.
        var failure: LogError?
        /// The last high watermark passed to the log. Transactions that ended below it are stable.
        fileprivate var notedHighWatermark: Offset = .unknown
    }

    /// - Parameters:
    ///   - log: an open log that is not used elsewhere.
    ///   - effectHandler: must not own the partition.
    package init(
        id: TopicIDPartition, topicPartition: TopicPartition, localID: NodeID, policy: TopicPolicy,
        highWatermark: Offset, log: sending PartitionLog, isNew: Bool = false, hasCrashed: Bool = false,
        effectHandler: any ReplicaEffectHandler
    ) {
        self.id = id
        self.topicPartition = topicPartition
        self.isInternal = InternalTopic.isInternal(topicPartition.topic)
        self.isNew = isNew
        self.recoveredEnd = hasCrashed ? log.logEndOffset : nil
        self.localID = localID
        self.changes = log.changes
        self.effectHandler = effectHandler
        let replica = PartitionReplica(
            localID: localID, policy: policy.replica,
            log: LogBounds(startOffset: log.logStartOffset, endOffset: log.logEndOffset),
            highWatermark: highWatermark)
        let agreement = StoreAgreement(storage: policy.log.storage)
        self.state = Mutex(
            State(replica: replica, log: log, policy: policy, agreement: agreement, isJoining: isNew))
    }

    var writer: LogWriter? { self.effectHandler.writer(of: self) }

    /// Whether all appended records are stored.
    package var isWritten: Bool { self.withState { $0.log.isStored } }

    /// Calls `body` with the lock held. `body` must not use files, call callbacks, write log lines, or acquire other locks.
    func withState<Result: Sendable, Failure: Error>(
        _ body: (inout sending State) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        var queued: (byteCount: Int, lane: WriteLane)?
        defer {
            if let queued { self.writer?.add(self, byteCount: queued.byteCount, lane: queued.lane) }
        }
        if self.changes.isDeferred { FileCalls.beginForbidding() }
        defer { if self.changes.isDeferred { FileCalls.endForbidding() } }
        return try self.state.withLock { (state) throws(Failure) in
            defer {
                state.noteHighWatermark()
                queued = state.takeQueuedWrites()
            }
            return try body(&state)
        }
    }

    /// Changes the state like `withState`, then executes the effects without the lock.
    func change<Result: Sendable, Failure: Error>(
        _ body: (inout sending State, inout ReplicaEffects) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        var effects = ReplicaEffects()
        defer {
            if !effects.isEmpty { self.execute(&effects) }
        }
        return try self.withState { (state) throws(Failure) -> Result in
            let result = try body(&state, &effects)
            state.approachSourceStart(effects: &effects)
            return result
        }
    }

    /// Like `change`, but waits until no truncation is in progress. Must not be called on a data loop.
    func changeBetweenTruncations<Result: Sendable, Failure: Error>(
        _ body: (inout sending State, inout ReplicaEffects) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try self.withTruncationLock { (effects) throws(Failure) -> Result in
            try self.withState { (state) throws(Failure) -> Result in
                let result = try body(&state, &effects)
                state.approachSourceStart(effects: &effects)
                return result
            }
        }
    }

    /// Calls `body`, which may wait for the disk, with `truncating` held. Then executes the effects without any lock.
    func withTruncationLock<Result: Sendable, Failure: Error>(
        _ body: (inout ReplicaEffects) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        var effects = ReplicaEffects()
        defer {
            if !effects.isEmpty { self.execute(&effects) }
        }
        return try self.truncating.withLock { (_) throws(Failure) -> Result in try body(&effects) }
    }

    func execute(_ effects: inout ReplicaEffects) {
        if effects.mustCheckLastStableOffset {
            effects.mustCheckLastStableOffset = false
            self.withState { state in
                state.replica.lastStableOffsetChecked(state.lastStableOffset, effects: &effects)
            }
        }
        self.effectHandler.execute(effects, of: self)
    }
}

extension Partition: Hashable {
    package static func == (left: Partition, right: Partition) -> Bool { left === right }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

extension Partition {
    /// Whether replication to the followers of this partition is throttled.
    package var isThrottledAsLeader: Bool { self.withState { $0.policy.throttledAsLeader.contains(self.id.partition) } }

    /// Whether replication from the leader of this partition is throttled.
    var isThrottledAsFollower: Bool { self.withState { $0.policy.throttledAsFollower.contains(self.id.partition) } }
}

extension Partition.State {
    fileprivate mutating func noteHighWatermark() {
        guard self.replica.highWatermark != self.notedHighWatermark else { return }
        self.notedHighWatermark = self.replica.highWatermark
        self.log.highWatermarkAdvanced(to: self.notedHighWatermark)
    }

    var bounds: LogBounds { LogBounds(startOffset: self.log.logStartOffset, endOffset: self.log.logEndOffset) }

    /// The last stable offset: the start of the oldest open transaction, or the high watermark.
    var lastStableOffset: Offset {
        self.log.lastStableOffset(highWatermark: self.replica.highWatermark)
    }

    /// The end offset of `epoch` in the log, for replication.
    func epochEnd(of epoch: LeaderEpoch?) -> EpochEndOffset? {
        guard let epoch else { return nil }
        let end = self.log.epochs.end(of: epoch, logEndOffset: self.log.logEndOffset)
        return EpochEndOffset(leaderEpoch: end.epoch, endOffset: end.endOffset)
    }
}
