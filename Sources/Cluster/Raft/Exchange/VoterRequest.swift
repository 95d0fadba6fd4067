package import Core

/// A request to the leader to change the voter set (KIP-853).
package enum VoterRequest: Hashable, Sendable {
    /// Makes an observer a voter (AddRaftVoterRequest version 1). The leader asks it for its supported versions.
    case add(ReplicaKey, endpoints: [QuorumEndpoint], timeout: Interval, waitsForCommit: Bool)
    /// Makes a voter an observer (RemoveRaftVoterRequest version 0).
    case remove(ReplicaKey)
    /// A voter reports its endpoints and supported versions to the leader of `epoch` (UpdateRaftVoterRequest version 0).
    case update(Voter, epoch: LeaderEpoch)
}
