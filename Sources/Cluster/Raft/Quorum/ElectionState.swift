package import Core

/// The durable election state of a replica: its epoch, and the leader and its vote in this epoch.
///
/// This is the content of the `quorum-state` file. A replica that restarts with an older version of the file may vote
/// twice. Source: QuorumStateData version 1.
package struct ElectionState: Hashable, Sendable {
    package var epoch: LeaderEpoch
    /// The known leader of `epoch`. Once it is known, the replica does not vote in this epoch.
    package var leaderID: NodeID?
    /// The candidate that this replica voted for in `epoch`.
    package var voted: ReplicaKey?
    /// Whether this static voter began with an empty disk, and may still lack records that it acknowledged with an
    /// earlier disk. It votes only for an empty log, including its own: such a log wins only in a new cluster.
    package var isCatchingUp: Bool

    package init(epoch: LeaderEpoch, leaderID: NodeID? = nil, voted: ReplicaKey? = nil, isCatchingUp: Bool = false) {
        precondition(epoch >= 0)
        self.epoch = epoch
        self.leaderID = leaderID
        self.voted = voted
        self.isCatchingUp = isCatchingUp
    }

    /// The state of a replica that has never taken part in an election.
    package static var initial: ElectionState { ElectionState(epoch: 0) }
}
