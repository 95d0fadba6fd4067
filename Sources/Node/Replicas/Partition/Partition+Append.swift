import Coordination
package import Core
package import Log
import Metadata
package import Replication
import Wire

/// The result of appending a batch on the leader.
package struct AppendReply: Sendable {
    package var error: ErrorCode = .noError
    /// The offset of the batch's first record; -1 if nothing was appended.
    package var baseOffset: Offset = .unknown
    /// The log append time of the stored batch, which for a retry is that of the first attempt; -1 if it has create times.
    package var logAppendTime: Timestamp = .none
    package var logStartOffset: Offset = .unknown
    /// The log already had the batch, from an earlier attempt of its producer.
    package var isDuplicate = false
    /// The batch was appended, but an earlier leader may have stored and deleted it.
    package var mayBeRepeated = false
    /// The batch was appended, but its producer may have expired after an earlier attempt.
    package var mayHaveExpired = false
    /// After a successful append, this broker and the epoch of the append.
    package var leader: LeaderHint?
    package var writes = PendingWrites()
    /// The disk has no room for records.
    var isDiskFull = false
    /// The batch was refused once, because an earlier one of its producer may still arrive.
    var mayOvertake = false

    /// Returns the offset after the stored batch; nil if the log has refused it.
    fileprivate mutating func take(_ outcome: AppendOutcome, of header: RecordBatchHeader) -> Offset? {
        switch outcome {
        case .refused(let error):
            self.error = error
            return nil
        case .appended(let baseOffset, let lastOffset):
            self.baseOffset = baseOffset
            if header.timestampType == .logAppendTime { self.logAppendTime = header.maxTimestamp }
            return lastOffset + 1
        case .duplicate(let baseOffset, let lastOffset, let timestamp):
            self.baseOffset = baseOffset
            self.isDuplicate = true
            // With create times, the two differ only if the topic had log append times at the first attempt.
            if header.timestampType == .logAppendTime || timestamp != header.maxTimestamp {
                self.logAppendTime = timestamp
            }
            return lastOffset + 1
        }
    }

    /// The explanation of `error` for the client; nil if the code says everything.
    package var errorMessage: String? {
        switch self.error {
        case .throttlingQuotaExceeded:
            "The broker accepts no new producer for this partition until others expire, because it has reached "
                + "apus.producers.per.partition.max or apus.producers.per.broker.max."
        case .kafkaStorageError where self.isDiskFull:
            "The broker's disk is nearly full. Delete topics, lower their retention, or enlarge the disk."
        case .notEnoughReplicas where self.mayOvertake:
            "The partition has no earlier batch of this producer. Send the unacknowledged batches again, in order."
        case .policyViolation:
            "The topic is a read-only mirror, or is becoming one in a failback or reversal. Write to its source, or "
                + "make the mirror writable with 'apus mirror promote'."
        default: nil
        }
    }
}

/// The leader that a replica knows, which helps clients that sent a request to the wrong broker (KIP-951).
package struct LeaderHint: Sendable {
    package let id: NodeID
    package let epoch: LeaderEpoch
}

/// What remains to be written to the disk or the object store after an append. `StorageWork.follow` starts the writes.
package struct PendingWrites: Sendable {
    /// A segment was rolled and must be flushed soon.
    package var mustFlush = false
    /// `flush.messages` requires a flush, and none is in progress.
    package var mustStartDueFlush = false
    /// Enough records are in the page cache to write them to the disk (`StorageWork.writeOut`).
    package var mustWriteOut = false
    /// The size of the partition's records that are only in the page cache.
    package var cachedByteCount = 0
    /// So many records are only in memory that their sender must wait for `afterWrite`.
    package var isWriterBehind = false
    /// Without `acks=all`, the request must wait until the log is written or flushed up to this offset (`awaitFlush`).
    package var unflushedEnd: Offset?
    /// The batch waits for the object store.
    package var isWrittenAhead = false
    /// For a cloud partition, the inbox that must be told of it.
    var writeAheadInbox: WriteAheadInbox?
}

/// A produce request with `acks=all` that waits for its replicas, with its timeout.
package struct AppendWaiter {
    package var id: ProduceWaiterID
    package var deadline: Instant

    package init(id: ProduceWaiterID, deadline: Instant) {
        self.id = id
        self.deadline = deadline
    }
}

/// Additional parameters for appends of a coordinator.
package struct CoordinatorAppend {
    /// The epoch in which the coordinator loaded the log. If this replica has not been leader ever since, the
    /// decision may be outdated, and the append fails. Nil if the epoch does not matter.
    package var leaderEpoch: LeaderEpoch?
    /// The transaction version of a transaction marker.
    package var transactionVersion: Int16
    /// The marker is rejected if its producer has written since this time. Nil if that does not matter.
    package var idleSince: Timestamp?

    package init(leaderEpoch: LeaderEpoch?, transactionVersion: Int16 = 0, idleSince: Timestamp? = nil) {
        self.leaderEpoch = leaderEpoch
        self.transactionVersion = transactionVersion
        self.idleSince = idleSince
    }
}

extension Partition {
    /// Appends a validated batch on the leader.
    ///
    /// The batch survives kill -9 of this process when the waiter is completed, or without a waiter, when `awaitFlush` is
    /// completed. If `flush.messages` requires a flush, it then also survives a power loss.
    /// With a waiter and without an error, there is exactly one completion,
    /// immediately or later. For a cloud partition, the flush is a write to the object store.
    ///
    /// - Parameter transaction: the result of the verification by the transaction coordinator, for a client's batch
    ///   that starts a transaction in this partition.
    package func append(
        _ batch: LeaderBatch, requiredAcks: Int16, waiter: AppendWaiter?, coordinator: CoordinatorAppend? = nil,
        transaction: ConfirmedTransaction? = nil, urgency: AppendUrgency = .immediate, now: Instant, time: Timestamp
    ) -> AppendReply {
        let writer = self.writer
        return self.change { state, effects in
            var reply = state.reply()
            if state.policy.writers != .clients, state.replica.isLeader, !state.passesStop(batch.header) {
                reply.error = state.refuseInMirror(batch.header, waiter: waiter, time: time, effects: &effects)
                return reply
            }
            reply.error = state.admit(
                batch.header, requiredAcks: requiredAcks, coordinator: coordinator, writer: writer, time: time)
            reply.isDiskFull = reply.error == .kafkaStorageError && writer?.space.hasRoom(for: .records) == false
            if reply.error == .noError, state.mayOvertake(batch.header) {
                state.expect(batch.header, time: time)
                (reply.error, reply.mayOvertake) = (.notEnoughReplicas, true)
            }
            guard reply.error == .noError else { return reply }
            let producerCount = state.log.trackedProducerCount
            let mayBeRepeated = state.mayHaveForgotten(batch.header, time: time)
            let mayHaveExpired = state.log.mayHaveExpired(producerOf: batch.header, now: time)
            state.prepareAppend(to: self, time: time)
            do throws(LogError) {
                let (outcome, result) = try state.log.appendAsLeader(
                    batch, leaderEpoch: state.replica.leaderEpoch,
                    origin: coordinator == nil ? .client : .coordinator,
                    transactionVersion: coordinator?.transactionVersion ?? 0,
                    admission: coordinator == nil
                        ? state.admission(of: batch, transaction) : state.admission(ofCoordinators: batch), now: time)
                guard let requiredOffset = reply.take(outcome, of: batch.header) else { return reply }
                reply.mayBeRepeated = mayBeRepeated && !reply.isDuplicate
                reply.mayHaveExpired = mayHaveExpired && !reply.isDuplicate
                state.policy.producerLimits.tally.add(state.log.trackedProducerCount - producerCount)
                if batch.header.isControl { state.guards.markerAppended(batch.header.producerID) }
                effects.urgency = urgency
                state.announced.isPostponed = urgency == .mayLinger && requiredAcks == -1 && !reply.isDuplicate
                state.appended(
                    result, byteCount: batch.header.sizeInBytes, writer: writer, reply: &reply, now: now,
                    effects: &effects)
                // With `acks=0`, later requests of the connection must find the batch, but they do not wait for `flush.messages`.
                if requiredOffset > state.replica.storedEnd, requiredAcks != 0 || state.replica.dueFlush == nil {
                    reply.writes.unflushedEnd = requiredOffset
                }
                if let waiter {
                    state.replica.awaitReplication(
                        waiter.id, requiredOffset: requiredOffset, appendEpoch: state.replica.leaderEpoch,
                        deadline: waiter.deadline, effects: &effects)
                }
            } catch {
                reply.error = state.fail(error, effects: &effects)
            }
            return reply
        }
    }

    /// Whether this replica has been leader without interruption from `epoch` on.
    package func leads(since epoch: LeaderEpoch) -> Bool { self.withState { $0.replica.leads(since: epoch) } }

    /// Completes `waiter` when the in-sync replicas have the log up to `endOffset`, if this replica has been leader from
    /// `appendEpoch` on. Does not append anything.
    package func awaitReplication(
        _ waiter: ProduceWaiterID, upTo endOffset: Offset, appendEpoch: LeaderEpoch
    ) {
        self.change { state, effects in
            let epoch = state.replica.leads(since: appendEpoch) ? state.replica.leaderEpoch : .unknown
            state.replica.awaitReplication(
                waiter, requiredOffset: endOffset, appendEpoch: epoch, deadline: .distantFuture, effects: &effects)
        }
    }
}

extension Partition.State {
    /// The reason why a batch is not passed to the log, or `noError`.
    fileprivate func admit(
        _ header: RecordBatchHeader, requiredAcks: Int16, coordinator: CoordinatorAppend?, writer: LogWriter?,
        time: Timestamp
    ) -> ErrorCode {
        let error = self.admission(requiredAcks: requiredAcks, isMarker: coordinator != nil, writer: writer)
        if let coordinator {
            if let idleSince = coordinator.idleSince,
                self.log.producerStates[header.producerID]?.lastTimestamp != idleSince
            {
                return .invalidTxnState
            }
            if let epoch = coordinator.leaderEpoch, !self.replica.leads(since: epoch) { return .notLeaderOrFollower }
            return error
        }
        // The commit of this batch would also commit the earlier records, which may have been aborted.
        if error == .noError, self.hasBinnedTransaction(of: header.producerID) { return .invalidTxnState }
        // The client repeats the batch, and the cause may be gone when its next one arrives.
        let isPassing = error == .notEnoughReplicas || error == .notLeaderOrFollower || error == .kafkaStorageError
        if isPassing { self.expect(header, time: time) }
        guard error == .noError, !self.hasRoom(forProducerOf: header) else { return error }
        self.policy.producerLimits.tally.noteRefusal()
        return .throttlingQuotaExceeded
    }

    /// Why this replica appends nothing now, or `noError`.
    func admission(requiredAcks: Int16, isMarker: Bool, writer: LogWriter?) -> ErrorCode {
        var error = self.replica.produceAdmission(requiredAcks: requiredAcks)
        if error == .noError, self.policy.log.storage == .cloud { error = self.writeAheadAdmission(isMarker: isMarker) }
        if error == .noError, writer?.space.hasRoom(for: isMarker ? .internalRecords : .records) == false {
            // A coordinator would take a storage error for the loss of its log.
            return isMarker ? .notEnoughReplicas : .kafkaStorageError
        }
        let isDisputed = self.agreement.comparison == .disputed(self.replica.leaderEpoch)
        return error == .noError && (isDisputed || writer?.isFull == true) ? .notEnoughReplicas : error
    }

    /// Whether a stopping topic passes a batch to its log: the marker of an open transaction, or the retry of a stored batch.
    /// So a log without an open transaction does not grow any more.
    fileprivate func passesStop(_ header: RecordBatchHeader) -> Bool {
        guard self.policy.writers == .coordinators else { return false }
        if header.isControl { return self.log.producerStates[header.producerID]?.transactionFirstOffset != nil }
        guard case .duplicate = self.log.producerStates.check(header, origin: .client) else { return false }
        return true
    }

    /// The answer of a mirror, in which any other batch than the source's would shift the offsets.
    ///
    /// A transaction of this cluster may include the partition although it has written nothing. Its marker succeeds without
    /// an append, or its coordinator would try forever.
    fileprivate mutating func refuseInMirror(
        _ header: RecordBatchHeader, waiter: AppendWaiter?, time: Timestamp, effects: inout ReplicaEffects
    ) -> ErrorCode {
        if header.isControl, self.policy.writers == .coordinators {
            self.guards.markerAppended(header.producerID)
            // It may repeat a marker that is not replicated yet.
            let error = self.replica.produceAdmission(requiredAcks: -1)
            guard error == .noError, let waiter else { return error }
            self.replica.awaitReplication(
                waiter.id, requiredOffset: self.log.logEndOffset, appendEpoch: self.replica.leaderEpoch,
                deadline: waiter.deadline, effects: &effects)
            return .noError
        }
        if header.isControl, header.producerID < .firstMirrored {
            self.guards.markerAppended(header.producerID)
            if let waiter { effects.completedProduces.append(ProduceCompletion(waiter: waiter.id, error: .noError)) }
            return .noError
        }
        guard self.policy.writers == .mirrorUntilPromoted, !header.isControl else { return .policyViolation }
        self.expect(header, time: time)
        return .notEnoughReplicas
    }

    /// Tells replication of an append on the leader, and notes in `reply` what must be written.
    mutating func appended(
        _ result: AppendResult, byteCount: Int, writer: LogWriter?, reply: inout AppendReply, now: Instant,
        effects: inout ReplicaEffects
    ) {
        if self.writeAhead == nil {
            reply.writes.mustStartDueFlush = self.noteDueFlush()
        } else {
            reply.writes.isWrittenAhead = true
            reply.writes.writeAheadInbox = self.noteWriteAhead(byteCount: byteCount)
        }
        reply.writes.mustFlush = result.rolled
        (reply.writes.mustWriteOut, reply.writes.cachedByteCount) = self.noteCachedBytes()
        reply.writes.isWriterBehind = writer?.isBehind(unwrittenByteCount: self.log.unwrittenByteCount) == true
        if self.unwrittenUrgency != .immediate { self.unwrittenUrgency = effects.urgency }
        self.lingerStart = effects.urgency == .mayLinger ? self.lingerStart ?? result.previousEndOffset : nil
        self.noteUnwritten()
        self.replica.appended(endOffset: result.logEndOffset, now: now, effects: &effects)
    }

    func reply() -> AppendReply {
        AppendReply(logStartOffset: self.log.logStartOffset, leader: self.leaderHint)
    }

    /// Nil if no leader is known. An epoch without a leader would make librdkafka read uninitialized memory.
    var leaderHint: LeaderHint? {
        let leader = self.knownLeader
        return leader == .none ? nil : LeaderHint(id: leader, epoch: self.replica.leaderEpoch)
    }

    private var knownLeader: NodeID {
        switch self.replica.role {
        case .offline: .none
        case .follower(let follower): follower.leader
        case .leader: self.replica.localID
        }
    }

    /// The error code for a log error. After an I/O error, the replica is stopped.
    mutating func fail(_ error: LogError, effects: inout ReplicaEffects) -> ErrorCode {
        let code = LogErrorCodes.code(of: error)
        if code == .kafkaStorageError { self.replica.stopped(refusal: code, effects: &effects) }
        if error.code == .storage {
            effects.hasLogFailed = true
            self.failure = self.failure ?? error
        }
        return code
    }
}

/// Maps log errors to Kafka's error codes.
enum LogErrorCodes {
    static func code(of error: LogError) -> ErrorCode {
        switch error.code {
        case .offsetOutOfRange: .offsetOutOfRange
        case .offsetMoved: .offsetMovedToTieredStorage
        case .offsetsOutOfOrder, .corruptBatch: .corruptMessage
        case .batchTooLarge: .recordListTooLarge
        case .corruptFile, .locked, .storage, .unavailable: .kafkaStorageError
        }
    }
}
