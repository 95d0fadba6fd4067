package import Core

/// The replication state of one replica on one broker. It makes all decisions about leading and following, but does no
/// I/O.
///
/// The driver protects this value and the log with one lock, passes events to it, and executes `ReplicaEffects`.
///
/// Transitions (any other pair is the same role with new epochs):
///
/// | from | to | cause |
/// |---|---|---|
/// | offline | leader | `partitionChanged` with this broker as leader |
/// | offline | follower | `partitionChanged` with another leader or none |
/// | follower | leader | `partitionChanged` with a newer partition epoch |
/// | leader | follower | `partitionChanged` with a newer partition epoch |
/// | leader, follower | offline | `stopped` |
///
/// An assignment with an older partition epoch than the known one is ignored in every role.
///
/// Invariants: log start offset <= high watermark <= log end offset. A leader's high watermark never decreases. At most
/// one ISR change is pending. The high watermark is not above the fetch offset of any member of the maximal ISR.
///
/// Source: Kafka 4.3's partition and replica state; KIP-101, KIP-279, KIP-320, KIP-392, KIP-497, KIP-841, KIP-903,
/// KIP-966.
package struct PartitionReplica: Equatable, Sendable {
    /// The id of this broker.
    package let localID: NodeID
    package internal(set) var role: ReplicaRole
    /// The latest leader epoch known to this replica; -1 initially.
    package internal(set) var leaderEpoch: LeaderEpoch = .unknown
    /// The latest partition epoch known to this replica; -1 initially.
    package internal(set) var partitionEpoch: PartitionEpoch = -1
    /// The latest leader epoch in which this replica has taken offsets from the leader or the store; -1 initially.
    var replicatedEpoch: LeaderEpoch = .unknown
    /// The bounds of the log after the last input that contained them.
    package internal(set) var log: LogBounds
    /// All records below this offset are committed.
    package internal(set) var highWatermark: Offset
    package internal(set) var policy: ReplicaPolicy
    /// The current epoch of this broker, for proposals.
    var localBrokerEpoch: BrokerEpoch = .unknown
    var nextProposalID: UInt64 = 0
    package internal(set) var produceWaiters = ProduceWaiters()
    package internal(set) var fetchWaiters = FetchWaiters()
    /// Records that must be flushed before they are acknowledged; nil if there are none.
    package internal(set) var dueFlush: DueFlush?
    /// The first record that the log has not stored yet; nil if it has stored all.
    var unwrittenStart: Offset?
    /// Produce requests with `acks=1` that wait for a write, a flush or the lease.
    var flushWaiters = ProduceWaiters()
    /// Produce requests with `acks=0`, which promise nothing and so need no lease.
    var writeWaiters = ProduceWaiters()
    var lease = LeaderLease()

    /// Creates a replica without a role.
    ///
    /// - Parameter highWatermark: the high watermark from the checkpoint file, or the log start offset. It is limited
    ///   to the log.
    package init(localID: NodeID, policy: ReplicaPolicy, log: LogBounds, highWatermark: Offset) {
        self.localID = localID
        self.policy = policy
        self.log = log
        self.highWatermark = log.clamped(highWatermark)
        self.role = .offline(OfflineRole(refusal: .notLeaderOrFollower))
    }

    /// The leader's state; nil if this replica is not leader.
    package var leaderRole: LeaderRole? {
        switch self.role {
        case .leader(let leader): leader
        case .follower, .offline: nil
        }
    }

    package var isLeader: Bool {
        switch self.role {
        case .leader: true
        case .follower, .offline: false
        }
    }

    /// Removes and returns the leader's state, so that its arrays are mutated in place. `put` must follow immediately.
    mutating func takeLeader() -> LeaderRole? {
        switch self.role {
        case .leader(let leader):
            self.role = .offline(OfflineRole(refusal: .notLeaderOrFollower))
            return leader
        case .follower, .offline:
            return nil
        }
    }

    mutating func put(_ leader: LeaderRole) {
        self.role = .leader(leader)
    }

    /// Followers that had nothing more to read must read this partition again.
    mutating func notifySessions(effects: inout ReplicaEffects) {
        guard var leader = self.takeLeader() else { return }
        leader.notifySessions(effects: &effects)
        self.put(leader)
    }

    // MARK: - Changes of the log

    /// Records were appended to the leader's log, which now ends at `endOffset`.
    ///
    /// If the ISR contains only this replica, the high watermark advances immediately.
    package mutating func appended(endOffset: Offset, now: Instant, effects: inout ReplicaEffects) {
        precondition(endOffset >= self.log.endOffset, "the log end offset decreased")
        guard var leader = self.takeLeader() else { preconditionFailure("this replica is not leader") }
        for index in leader.replicas.indices { leader.replicas[index].leaderAppends(at: self.log.endOffset, now: now) }
        leader.notifySessions(effects: &effects)
        self.log.endOffset = endOffset
        self.lease.appended(endOffset: endOffset, in: self.leaderEpoch, now: now)
        self.advanceHighWatermark(leader, now: now, effects: &effects)
        self.put(leader)
        self.fetchWaiters.advance(.logEnd, to: endOffset, into: &effects.wokenFetches)
    }

    /// A follower has processed a fetch response, which may have contained no records.
    ///
    /// The high watermark becomes that of the leader, limited by the local log end offset. It does not decrease if a
    /// new leader has a lower one, because committed records remain committed. Only a truncation decreases it.
    package mutating func replicated(
        endOffset: Offset, leaderHighWatermark: Offset, effects: inout ReplicaEffects
    ) {
        precondition(endOffset >= self.log.endOffset, "the log end offset decreased")
        precondition(!self.isLeader, "a leader must not replicate")
        self.replicatedEpoch = self.leaderEpoch
        self.log.endOffset = endOffset
        self.fetchWaiters.advance(.logEnd, to: endOffset, into: &effects.wokenFetches)
        let highWatermark = self.log.clamped(max(leaderHighWatermark, self.highWatermark))
        if highWatermark != self.highWatermark {
            self.moveHighWatermark(to: highWatermark, effects: &effects)
        }
    }

    /// A follower's log was truncated, or deleted and restarted at another offset. `log` contains its new bounds.
    package mutating func truncated(to log: LogBounds, effects: inout ReplicaEffects) {
        precondition(!self.isLeader, "a leader must not truncate its log")
        self.log = log
        self.unwrittenStart = nil
        self.forgetDueFlush(beyond: log.endOffset)
        let highWatermark = log.clamped(self.highWatermark)
        if highWatermark != self.highWatermark {
            self.highWatermark = highWatermark
            effects.highWatermark = highWatermark
        }
        self.fetchWaiters.wakeAll(into: &effects.wokenFetches)
    }

    /// The log start offset increased because of retention or DeleteRecords, or because a follower took over the
    /// leader's.
    package mutating func logStartAdvanced(to startOffset: Offset, effects: inout ReplicaEffects) {
        precondition(startOffset <= self.log.endOffset, "the log start offset is above the log end offset")
        guard startOffset > self.log.startOffset else { return }
        let before = self.lowWatermark
        self.log.startOffset = startOffset
        if startOffset > self.highWatermark {
            self.moveHighWatermark(to: startOffset, effects: &effects)
        }
        self.noteLowWatermark(before: before, effects: &effects)
        self.notifySessions(effects: &effects)
    }

    /// The topic configuration has changed. If `min.insync.replicas` is now lower, the high watermark may advance.
    package mutating func policyChanged(_ policy: ReplicaPolicy, now: Instant, effects: inout ReplicaEffects) {
        self.policy = policy
        guard let leader = self.leaderRole else { return }
        self.advanceHighWatermark(leader, now: now, effects: &effects)
    }

    // MARK: - Delayed fetches

    /// Registers a fetch that is woken up when the end offset for `isolation` passes `offset`. Returns `nil` if there
    /// are too many; the fetch must then be answered with the available records.
    package mutating func awaitFetch(
        _ waiter: FetchWaiterID, isolation: FetchIsolation, offset: Offset
    ) -> FetchWaitToken? {
        self.fetchWaiters.add(waiter, isolation: isolation, offset: offset)
    }

    /// Removes the registration of a fetch that is being answered.
    package mutating func cancelFetch(_ token: FetchWaitToken) {
        self.fetchWaiters.cancel(token)
    }
}
