package import Core

/// Records that must be flushed before they are acknowledged, because of the topic's `flush.messages`.
package struct DueFlush: Equatable, Sendable {
    /// The log is durable up to this offset. Records from here on are not acknowledged, and the high watermark stays at
    /// or below it.
    package var durableEnd: Offset
    /// The log must be flushed up to this offset.
    package var endOffset: Offset
}

extension PartitionReplica {
    /// The end of the records that this replica may acknowledge: they are written, and flushed if the topic requires it.
    package var storedEnd: Offset {
        let end = self.log.endOffset
        return min(end, self.unwrittenStart ?? end, self.dueFlush?.durableEnd ?? end)
    }

    /// The records of the next `appended` or `replicated` are only in memory until `written` is called.
    package mutating func writeOwed() { self.unwrittenStart = self.unwrittenStart ?? self.log.endOffset }

    /// The log has stored the records below `endOffset`: they survive `kill -9`, and a power loss if the topic is durable.
    /// Completes the requests that waited for this.
    package mutating func written(upTo endOffset: Offset, now: Instant, effects: inout ReplicaEffects) {
        guard let start = self.unwrittenStart, endOffset >= start else { return }
        self.unwrittenStart = endOffset < self.log.endOffset ? endOffset : nil
        self.acknowledgeStored(now: now, effects: &effects)
    }

    /// An append that ends at `endOffset` requires a flush. Must be called before `appended`.
    ///
    /// Until `flushed` is called with this offset, the leader does not count as a replica that has the records. They
    /// are not committed, even if all followers have them.
    package mutating func flushOwed(upTo endOffset: Offset) {
        precondition(endOffset >= self.log.endOffset, "the flush offset is below the log end offset")
        self.dueFlush = DueFlush(
            durableEnd: self.dueFlush?.durableEnd ?? self.log.endOffset, endOffset: endOffset)
    }

    /// The log is durable up to `endOffset`. Completes the requests that waited for this.
    package mutating func flushed(upTo endOffset: Offset, now: Instant, effects: inout ReplicaEffects) {
        guard let due = self.dueFlush else { return }
        self.dueFlush =
            endOffset >= due.endOffset
            ? nil : DueFlush(durableEnd: max(due.durableEnd, endOffset), endOffset: due.endOffset)
        self.acknowledgeStored(now: now, effects: &effects)
    }

    private mutating func acknowledgeStored(now: Instant, effects: inout ReplicaEffects) {
        if let leader = self.leaderRole { self.advanceHighWatermark(leader, now: now, effects: &effects) }
    }

    /// Completes the requests without `acks=all` whose records are stored, unless this leader may have been replaced.
    mutating func acknowledgeAlone(_ leader: LeaderRole, now: Instant, effects: inout ReplicaEffects) {
        var followedEnd: Offset?
        for index in leader.replicas.indices where leader.replicas[index].isInSync {
            followedEnd = max(followedEnd ?? .unknown, leader.replicas[index].logEndOffset)
        }
        var end = self.storedEnd
        self.writeWaiters.complete(upTo: end, error: .noError, into: &effects.completedProduces)
        if let followedEnd {
            self.lease.followed(upTo: followedEnd)
            if !self.lease.holds(at: now) { end = min(end, followedEnd) }
        }
        guard !self.flushWaiters.isEmpty else { return }
        self.flushWaiters.complete(upTo: end, error: .noError, into: &effects.completedProduces)
    }

    /// Whether an append that ends at `endOffset` must still be flushed.
    package func isFlushOwed(upTo endOffset: Offset) -> Bool {
        self.dueFlush.map { endOffset > $0.durableEnd } ?? false
    }

    /// Delays the response to an append that does not wait for its commit, until `storedEnd` reaches `requiredOffset` and the
    /// `LeaderLease` allows it. As with `awaitReplication`, there is exactly one `ProduceCompletion`, possibly immediately.
    ///
    /// - Parameter deadline: nil for `acks=0`, which waits for no lease.
    package mutating func awaitFlush(
        _ waiter: ProduceWaiterID, requiredOffset: Offset, deadline: Instant?, now: Instant,
        effects: inout ReplicaEffects
    ) {
        guard let leader = self.leaderRole else {
            return effects.completedProduces.append(ProduceCompletion(waiter: waiter, error: .notLeaderOrFollower))
        }
        if let deadline {
            // As in Kafka, the request's timeout does not limit the leader's own write.
            let awaitsOnlyWrite = leader.isr.count == 1 && !self.isFlushOwed(upTo: requiredOffset)
            self.flushWaiters.add(
                waiter, requiredOffset: requiredOffset, deadline: awaitsOnlyWrite ? .distantFuture : deadline)
        } else {
            self.writeWaiters.add(waiter, requiredOffset: requiredOffset, deadline: .distantFuture)
        }
        self.acknowledgeAlone(leader, now: now, effects: &effects)
    }

    /// Adjusts the required flush after a truncation.
    mutating func forgetDueFlush(beyond endOffset: Offset) {
        guard let due = self.dueFlush else { return }
        self.dueFlush =
            endOffset <= due.durableEnd
            ? nil : DueFlush(durableEnd: due.durableEnd, endOffset: min(due.endOffset, endOffset))
    }
}
