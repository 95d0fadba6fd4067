package import Core

/// The role of a replica in its epoch. The epoch, its leader and the vote are stored in
/// `RaftNode.election`, because they must survive role changes and restarts.
///
/// | From | To | Cause |
/// |---|---|---|
/// | unattached | unattached | a higher epoch is received, or a vote is given |
/// | unattached | prospective | the election delay has elapsed (voters) |
/// | unattached | follower | a leader is found in this epoch or a higher one |
/// | prospective | candidate | a majority would vote for this replica |
/// | prospective | unattached | no majority would, or a higher epoch is received, or a vote is given |
/// | prospective | follower | no majority would, and a leader was known; or a leader is found |
/// | candidate | leader | a majority voted for this replica |
/// | candidate | prospective | the election was lost or timed out |
/// | candidate | unattached | a higher epoch is received |
/// | candidate | follower | a leader is found in this epoch or a higher one |
/// | follower | prospective | the fetch timeout has expired, or the leader is unreachable or silent (voters) |
/// | follower | unattached | a higher epoch is received; observers: the connection to the leader was lost |
/// | follower | follower | a leader is found in a higher epoch |
/// | leader | resigned | shutdown, a request to resign, no fetches from a majority, or its removal is committed |
/// | leader | unattached | a higher epoch is received |
/// | leader | follower | a leader is found in a higher epoch |
/// | resigned | unattached | the election timeout has expired (in the next epoch), or a higher epoch is received |
/// | resigned | follower | a leader is found in a higher epoch |
///
/// An observer is unattached or a follower. A removed voter becomes an observer when it knows that its removal is
/// committed. Source: KIP-595, KIP-853, KIP-996.
package enum RaftRole: Hashable, Sendable {
    case unattached(UnattachedState)
    case prospective(ProspectiveState)
    case candidate(CandidateState)
    case follower(FollowerState)
    case leader(LeaderState)
    case resigned(ResignedState)

    /// The role without its state, for metrics and log messages.
    package enum Name: String, Hashable, Sendable {
        case unattached
        case prospective
        case candidate
        case follower
        case leader
        case resigned
    }

    package var name: Name {
        switch self {
        case .unattached: .unattached
        case .prospective: .prospective
        case .candidate: .candidate
        case .follower: .follower
        case .leader: .leader
        case .resigned: .resigned
        }
    }
}

/// The leader is unknown.
package struct UnattachedState: Hashable, Sendable {
    /// When a voter starts an election.
    var electionDeadline: Instant
    /// The search for the leader; nil if there is no node to ask.
    var discovery: Discovery?

    struct Discovery: Hashable, Sendable {
        var nextAttempt: Instant
        /// The voters and bootstrap servers that are asked in turn.
        let targets: [NodeID]
        /// The index of the next one, modulo their number.
        var targetIndex: Int
    }
}

/// Runs a pre-vote before it enters a new epoch (KIP-996).
package struct ProspectiveState: Hashable, Sendable {
    var tally: VoteTally
    var electionDeadline: Instant
    /// The lost leader of this epoch. The replica follows it again if the other voters are still in contact with it.
    var lostLeader: LostLeader?

    struct LostLeader: Hashable, Sendable {
        var id: NodeID
        /// Whether the connection was lost. The next election then need not wait for the fetch timeout.
        var isUnreachable: Bool
    }
}

/// Requests votes in a new epoch, after it voted for itself.
package struct CandidateState: Hashable, Sendable {
    var tally: VoteTally
    /// When the election ends. A lost election ends earlier than the election timeout.
    var electionDeadline: Instant
    var isGivenUp = false
}

/// Fetches from the leader.
package struct FollowerState: Hashable, Sendable {
    package let leaderID: NodeID
    /// When the replica starts an election: one fetch timeout after the last contact with the leader, or earlier if the
    /// connection was lost.
    var electionDeadline: Instant
    /// When the leader counts as silent; afterwards, when an observer asks the other voters again.
    var silenceDeadline = Instant.distantFuture
    /// Whether the leader responded to the last fetch. If so, pre-votes are rejected.
    package internal(set) var isHearingLeader = false
    /// Whether the connection to the leader was lost since the last contact.
    var isLeaderUnreachable = false
    /// The highest high watermark received from the leader. The local one is limited by the local log end offset.
    var leaderHighWatermark: Offset = .unknown
    /// Whether the last fetch acknowledged everything that the leader had committed at the fetch before.
    var wasCaughtUp = false
    /// Whether the leader knows the directory id, endpoints and versions of this static voter.
    var hasUpdatedLeader = false
    /// The earliest time for a `VoterRequest` in place of a fetch.
    var nextVoterRequest: Instant
    var fetching: Fetching

    enum Fetching: Hashable, Sendable {
        /// The next fetch is sent at this time.
        case due(Instant)
        case waitingForResponse
        /// The driver appends the fetched records.
        case appending
        /// The appended records must be durable before the next fetch acknowledges them.
        case flushing
        /// The next FetchSnapshot request is sent at `due`.
        case snapshotDue(SnapshotDownload, Instant)
        case waitingForSnapshotPiece(SnapshotDownload)
        /// The driver verifies and installs the snapshot.
        case installing(OffsetAndEpoch)

        /// When the next request is sent, if it does not depend on anything else.
        var due: Instant? {
            switch self {
            case .due(let due), .snapshotDue(_, let due): due
            case .waitingForResponse, .appending, .flushing, .waitingForSnapshotPiece, .installing: nil
            }
        }
    }

    struct SnapshotDownload: Hashable, Sendable {
        var snapshotID: OffsetAndEpoch
        /// The number of bytes already downloaded.
        var position: Int64
    }
}

/// The replica was leader of this epoch and resigned. It does not vote in this epoch.
package struct ResignedState: Hashable, Sendable {
    /// The best successors first.
    var preferredCandidates: [ReplicaKey]
    /// The voters that have not acknowledged the resignation, each with the time of the next request.
    var unacknowledged: [Notice]
    /// When the replica enters the next epoch to take part in elections again.
    var electionDeadline: Instant

    struct Notice: Hashable, Sendable {
        var voter: ReplicaKey
        var due: Instant
    }
}
