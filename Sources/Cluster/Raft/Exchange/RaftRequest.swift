package import Core

/// A request between replicas of the metadata log, without fields that only the wire protocol needs.
package enum RaftRequest: Hashable, Sendable {
    case vote(Vote)
    case beginQuorumEpoch(BeginQuorumEpoch)
    case endQuorumEpoch(EndQuorumEpoch)
    case fetch(Fetch)
    case fetchSnapshot(FetchSnapshot)
    case changeVoters(VoterRequest)
    /// The leader asks a new voter for its levels of `kraft.version` (ApiVersionsRequest version 4).
    case supportedVersions

    /// A vote request or a pre-vote request (KIP-595, KIP-996; VoteRequest version 2).
    package struct Vote: Hashable, Sendable {
        /// The candidate's epoch. For a pre-vote this is the current epoch of the sender.
        package var epoch: LeaderEpoch
        package var candidate: ReplicaKey
        /// The voter that the request is for; nil in version 0.
        package var voter: ReplicaKey?
        /// The end of the candidate's log.
        package var logEnd: OffsetAndEpoch
        package var isPreVote: Bool

        package init(
            epoch: LeaderEpoch, candidate: ReplicaKey, voter: ReplicaKey?, logEnd: OffsetAndEpoch, isPreVote: Bool
        ) {
            self.epoch = epoch
            self.candidate = candidate
            self.voter = voter
            self.logEnd = logEnd
            self.isPreVote = isPreVote
        }
    }

    /// Announces the sender as leader (BeginQuorumEpochRequest version 1).
    package struct BeginQuorumEpoch: Hashable, Sendable {
        package var epoch: LeaderEpoch
        package var leaderID: NodeID
        /// The voter that the request is for; nil in version 0.
        package var voter: ReplicaKey?
        /// Empty in version 0.
        package var leaderEndpoints: [QuorumEndpoint]

        package init(epoch: LeaderEpoch, leaderID: NodeID, voter: ReplicaKey?, leaderEndpoints: [QuorumEndpoint] = []) {
            self.leaderEndpoints = leaderEndpoints
            self.epoch = epoch
            self.leaderID = leaderID
            self.voter = voter
        }
    }

    /// Announces the resignation of the sender as leader (EndQuorumEpochRequest version 1).
    package struct EndQuorumEpoch: Hashable, Sendable {
        package var epoch: LeaderEpoch
        package var leaderID: NodeID
        /// The preferred successors, best first.
        package var preferredCandidates: [ReplicaKey]
        /// Empty in version 0.
        package var leaderEndpoints: [QuorumEndpoint]

        package init(
            epoch: LeaderEpoch, leaderID: NodeID, preferredCandidates: [ReplicaKey],
            leaderEndpoints: [QuorumEndpoint] = []
        ) {
            self.leaderEndpoints = leaderEndpoints
            self.epoch = epoch
            self.leaderID = leaderID
            self.preferredCandidates = preferredCandidates
        }
    }

    /// Fetches records. The fetch offset of a voter acknowledges that all lower offsets are durable (FetchRequest
    /// version 18).
    package struct Fetch: Hashable, Sendable {
        /// The current epoch of the sender.
        package var epoch: LeaderEpoch
        /// The node id is -1 if the sender is not a replica.
        package var replica: ReplicaKey
        /// The end of the sender's log and the epoch of its last record.
        package var position: OffsetAndEpoch
        /// How long the leader may delay the response if it has no new data.
        package var maxWait: Interval
        /// The sender's high watermark; -1 if it is unknown, and the largest offset if the request version does not
        /// contain it (KIP-1166). The leader responds immediately if its own high watermark is higher.
        package var highWatermark: Offset

        package init(
            epoch: LeaderEpoch, replica: ReplicaKey, position: OffsetAndEpoch, maxWait: Interval,
            highWatermark: Offset
        ) {
            self.epoch = epoch
            self.replica = replica
            self.position = position
            self.maxWait = maxWait
            self.highWatermark = highWatermark
        }
    }

    /// Fetches a part of a snapshot (KIP-630; FetchSnapshotRequest version 1).
    package struct FetchSnapshot: Hashable, Sendable {
        package var epoch: LeaderEpoch
        package var replica: ReplicaKey
        package var snapshotID: OffsetAndEpoch
        /// The byte position in the snapshot file.
        package var position: Int64

        package init(epoch: LeaderEpoch, replica: ReplicaKey, snapshotID: OffsetAndEpoch, position: Int64) {
            self.epoch = epoch
            self.replica = replica
            self.snapshotID = snapshotID
            self.position = position
        }
    }
}
