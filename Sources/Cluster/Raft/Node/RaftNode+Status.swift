package import Core

/// What a replica contributes to its quorum at the moment.
package struct RaftStatus: Hashable, Sendable {
    package enum Membership: Hashable, Sendable {
        /// A voter of a committed set, which the others reach at its listed address.
        case voter
        /// A node without the controller role that no voter set needs.
        case broker
        /// A controller that is not among the voters.
        case observer
        /// The voters have this node id with another directory, whose disk this node has lost.
        case replacement(of: ReplicaKey)
        /// A static voter that began with an empty disk, and does not vote yet.
        case catchingUp
        /// A voter of a set that is not known to be committed.
        case uncommitted
        /// A voter whose advertised address is not in the set yet.
        case moved
        /// The voters have this node id, but the node lacks the controller role.
        case withoutRole
    }

    /// The leader, if it has answered the latest fetch or is this replica and has a majority.
    package var leaderID: NodeID?
    package var membership: Membership
}

extension RaftNode {
    package var status: RaftStatus { RaftStatus(leaderID: self.leaderInContact, membership: self.membership) }

    /// A voter that cannot win an election keeps following its lost leader, so `leaderID` does not show that one is alive.
    private var leaderInContact: NodeID? {
        switch self.role {
        case .leader(let leader): leader.isEstablished ? self.localID : nil
        case .follower(let follower): follower.isHearingLeader ? follower.leaderID : nil
        case .unattached, .prospective, .candidate, .resigned: nil
        }
    }

    private var membership: RaftStatus.Membership {
        let listed = self.voters[self.localID]
        guard !self.configuration.isBrokerOnly else { return listed == nil ? .broker : .withoutRole }
        guard let listed else { return .observer }
        guard self.isVoter else { return .replacement(of: listed.key) }
        guard !self.election.isCatchingUp else { return .catchingUp }
        guard !self.isDynamic || self.areVotersCommitted else { return .uncommitted }
        return self.hasMoved ? .moved : .voter
    }
}
