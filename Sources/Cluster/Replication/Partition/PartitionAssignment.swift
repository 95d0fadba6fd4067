package import Core

/// The committed state of a partition in the metadata image.
package struct PartitionAssignment: Equatable, Sendable {
    /// The leader, or `NodeID.none`.
    package var leader: NodeID
    package var leaderEpoch: LeaderEpoch
    package var partitionEpoch: PartitionEpoch
    /// All replicas in the order of preference.
    package var replicas: [NodeID]
    /// The committed ISR in any order.
    package var isr: [NodeID]
    package var recoveryState: LeaderRecoveryState
    /// The replica of a reassignment that adds only this one and removes none. It is not an eligible leader.
    package var newcomer: NodeID?

    package init(
        leader: NodeID, leaderEpoch: LeaderEpoch, partitionEpoch: PartitionEpoch, replicas: [NodeID], isr: [NodeID],
        recoveryState: LeaderRecoveryState = .recovered, newcomer: NodeID? = nil
    ) {
        self.leader = leader
        self.leaderEpoch = leaderEpoch
        self.partitionEpoch = partitionEpoch
        self.replicas = replicas
        self.isr = isr
        self.recoveryState = recoveryState
        self.newcomer = newcomer
    }
}

/// The effect of an assignment on a replica.
package enum AssignmentOutcome: Equatable, Sendable {
    /// The assignment is older than the replica's state and was ignored.
    case stale
    /// The leader epoch is unchanged. A follower continues to fetch from its position.
    case sameEpoch
    /// The leader epoch or the role has changed. A leader stores the start offset of its epoch
    /// (`ReplicaEffects.epochStart`); a follower starts to fetch from its log end offset.
    case newEpoch
}
