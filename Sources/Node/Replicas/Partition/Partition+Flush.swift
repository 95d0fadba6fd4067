package import Core
package import Log
import Replication

/// Flushes before acknowledgements, which `flush.messages` requires of a topic that is not durable.
///
/// When the number of unflushed records reaches the setting, the log must be flushed (`DueFlush`). Until then the records are not
/// acknowledged, and a follower does not acknowledge them to its leader. One flush covers everything appended before it started.
extension Partition {
    /// Whether records were appended since the start of the last flush.
    var hasUnflushedRecords: Bool { self.withState { $0.log.unflushedRecords > 0 } }

    /// Flushes the log and completes the requests that wait for it. Blocks on the disk.
    ///
    /// - Returns: whether another flush is required because of records appended meanwhile.
    package func performDueFlush(now: Instant) throws(LogError) -> Bool {
        try self.flush()
        return self.change { state, effects in
            state.replica.flushed(upTo: state.log.recoveryPoint, now: now, effects: &effects)
            let isOwed = state.replica.dueFlush != nil
            if !isOwed { state.isFlushInProgress = false }
            return isOwed
        }
    }

    /// The acknowledgement that a request gets. In a durable topic, `acks=1` waits for the commit like `acks=all`.
    package func acks(for requested: Int16) -> Int16 {
        requested == 1 && self.withState { $0.policy.log.isDurable } ? -1 : requested
    }

    /// Registers a produce request that does not wait for its commit. There is exactly one completion, immediately or
    /// later.
    ///
    /// - Parameter appendEpoch: the leader epoch of the append. A cloud partition loses its unconfirmed records with it.
    package func awaitFlush(
        _ waiter: AppendWaiter, requiredOffset: Offset, acks: Int16 = 1, appendEpoch: LeaderEpoch = .unknown,
        now: Instant
    ) {
        self.change { state, effects in
            guard state.writeAhead == nil || state.writesAhead(in: appendEpoch) else {
                return effects.completedProduces.append(
                    ProduceCompletion(waiter: waiter.id, error: .notLeaderOrFollower))
            }
            state.replica.awaitFlush(
                waiter.id, requiredOffset: requiredOffset, deadline: acks == 0 ? nil : waiter.deadline, now: now,
                effects: &effects)
        }
    }
}

extension Partition.State {
    /// Requires a flush if the appended records reach the limit of `flush.messages`. Must be called before
    /// `PartitionReplica.appended`.
    ///
    /// - Returns: true if the caller must start the flush, false if none is required or one is in progress.
    mutating func noteDueFlush() -> Bool {
        guard self.log.isFlushDue else { return false }
        self.replica.flushOwed(upTo: self.log.logEndOffset)
        defer { self.isFlushInProgress = true }
        return !self.isFlushInProgress
    }
}
