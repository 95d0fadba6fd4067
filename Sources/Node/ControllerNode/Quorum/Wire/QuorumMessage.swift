package import Core
package import Messages
package import Raft

/// A quorum request as a protocol message.
package enum QuorumRequest: Sendable, Equatable {
    case vote(VoteRequest)
    case beginQuorumEpoch(BeginQuorumEpochRequest)
    case endQuorumEpoch(EndQuorumEpochRequest)
    case fetch(FetchRequest)
    case fetchSnapshot(FetchSnapshotRequest)
    case addVoter(AddRaftVoterRequest)
    case removeVoter(RemoveRaftVoterRequest)
    case updateVoter(UpdateRaftVoterRequest)
    /// Asks for the supported levels of `kraft.version`.
    case apiVersions

    package var apiKey: APIKey {
        switch self {
        case .vote: .vote
        case .beginQuorumEpoch: .beginQuorumEpoch
        case .endQuorumEpoch: .endQuorumEpoch
        case .fetch: .fetch
        case .fetchSnapshot: .fetchSnapshot
        case .addVoter: .addRaftVoter
        case .removeVoter: .removeRaftVoter
        case .updateVoter: .updateRaftVoter
        case .apiVersions: .apiVersions
        }
    }

    /// The minimum version. In earlier versions, a pre-vote would be understood as a vote, a fetch would not
    /// contain the epoch of the last record, and ApiVersions would omit `kraft.version`.
    package var versionMin: Int16 {
        switch self {
        case .vote(let request): request.topics.first?.partitions.first?.preVote == true ? 2 : 0
        case .fetch: 12
        case .addVoter(let request): request.ackWhenCommitted ? 0 : 1
        case .apiVersions: 4
        case .beginQuorumEpoch, .endQuorumEpoch, .fetchSnapshot, .removeVoter, .updateVoter: 0
        }
    }
}

/// The response to a `QuorumRequest`.
package enum QuorumResponse: Sendable, Equatable {
    case vote(VoteResponse)
    case beginQuorumEpoch(BeginQuorumEpochResponse)
    case endQuorumEpoch(EndQuorumEpochResponse)
    case fetch(FetchResponse)
    case fetchSnapshot(FetchSnapshotResponse)
    case addVoter(AddRaftVoterResponse)
    case removeVoter(RemoveRaftVoterResponse)
    case updateVoter(UpdateRaftVoterResponse)
    case apiVersions(ErrorCode, KRaftVersionRange)
    /// The result of `QuorumDriver.upgradeKRaftVersion`.
    case upgrade(ErrorCode, message: String?)
}
