package import Core

/// The current role of a replica. `PartitionReplica` lists the transitions.
package enum ReplicaRole: Equatable, Sendable {
    /// The replica has no open log: it is not assigned yet, stopped or deleted, or its log directory failed.
    case offline(OfflineRole)
    case follower(FollowerRole)
    case leader(LeaderRole)
}

/// A replica that serves no requests.
package struct OfflineRole: Equatable, Sendable {
    /// The error code for all requests: NOT_LEADER_OR_FOLLOWER, or KAFKA_STORAGE_ERROR if the log directory failed.
    package var refusal: ErrorCode
}

/// A replica that fetches from a leader.
package struct FollowerRole: Equatable, Sendable {
    /// The leader, or `NodeID.none` if the partition has no leader.
    package var leader: NodeID
}

/// A replica that accepts appends.
package struct LeaderRole: Equatable, Sendable {
    /// The log end offset at the start of this leader epoch.
    package internal(set) var epochStartOffset: Offset
    /// The followers, in the order of the assignment.
    package internal(set) var replicas: [RemoteReplica]
    /// The committed ISR in ascending order.
    package internal(set) var isr: [NodeID]
    /// The pending ISR change; there is at most one.
    var pending: PendingISRChange?
    /// The epoch in which this replica became leader. Later epochs with the same leader do not change it.
    var firstEpoch: LeaderEpoch = .unknown
    /// The recovery state in the next proposal. A new leader has recovered.
    var recoveryState: LeaderRecoveryState = .recovered

    /// See `PartitionAssignment.newcomer`. Nil once it has joined the ISR, which completes the reassignment.
    var newcomer: NodeID?

    /// Whether an ISR change is pending, either at the controller or until newer metadata replaces it.
    package var hasPendingISRChange: Bool { self.pending != nil }

    /// The minimum ISR size for `acks=all`: `min.insync.replicas` or the number of replicas, whichever is lower.
    ///
    /// A newcomer does not count, or writes would stop until it has copied the log. Where that lowers the minimum, all
    /// other replicas must be in sync, so no eligible leader can miss a committed record.
    func effectiveMinISR(_ policy: ReplicaPolicy) -> Int {
        min(policy.minInSyncReplicas, self.newcomer == nil ? self.replicas.count + 1 : self.replicas.count)
    }

    /// Whether the partition refuses `acks=all`.
    package func isUnderMinISR(_ policy: ReplicaPolicy) -> Bool {
        self.isr.count < self.effectiveMinISR(policy)
    }

    /// The position of a follower. A linear search is fast because there are only a few.
    func index(of id: NodeID) -> Int? {
        for index in self.replicas.indices where self.replicas[index].id == id { return index }
        return nil
    }

    /// The partition has changed. Followers that had nothing more to read must read it again.
    mutating func notifySessions(effects: inout ReplicaEffects) {
        for index in self.replicas.indices {
            guard let session = self.replicas[index].session.take() else { continue }
            effects.changedSessions.append(session)
        }
    }

    /// Updates the flags of each follower from the committed ISR and the pending change.
    mutating func refreshFlags() {
        if let newcomer = self.newcomer, self.isr.contains(newcomer) { self.newcomer = nil }
        for index in self.replicas.indices {
            let id = self.replicas[index].id
            let isInSync = self.isr.contains(id)
            if self.replicas[index].isInSync, !isInSync { self.replicas[index].forgetCatchingUp() }
            self.replicas[index].isInSync = isInSync
            self.replicas[index].isInMaximalISR = isInSync || self.pending?.added == id
        }
    }
}
