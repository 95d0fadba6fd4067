package import Core

/// The actions of the driver. It must execute them strictly in order and before it passes the next input to `RaftNode`.
///
/// Some effects require an input (`appended`, `snapshotInstalled`). Pass that input immediately, and execute the
/// effects it returns after the remaining ones.
///
/// If an effect fails, for example because of a disk error, the process must exit, because the state of `RaftNode`
/// already assumes its success.
package enum RaftEffect: Hashable, Sendable {
    /// Replace the `quorum-state` file. The file must be durable before the next effect is executed.
    case persist(ElectionState)
    /// Send a request to `RaftNode.endpoint(of:)`. The driver reports its response or failure with this id.
    case send(OutboundRequestID, to: NodeID, RaftRequest)
    /// Respond to a received request. The driver reads the records for `Content.records` or the bytes of a snapshot
    /// part.
    case respond(InboundRequestID, RaftResponse)
    /// Truncate the log to this offset.
    case truncate(to: Offset)
    /// Append a control batch with the leader change message, and report it with `appended`.
    case appendLeaderChange(LeaderChange)
    /// If this replica is still leader, append a control batch with the Voters record, and report it with `appended`.
    /// For an upgrade, the batch begins with the KRaftVersion record.
    case appendVoters(VoterSet, isUpgrade: Bool)
    /// Append the records of the response that was just received, and report each batch with `appended`. If none can be
    /// appended, call `appendRefused`.
    case appendFetchedRecords
    /// Write the bytes of the response that was just received to this position of the snapshot that is being
    /// downloaded. Position 0 restarts the snapshot.
    case appendSnapshotPiece(OffsetAndEpoch, position: Int64)
    /// The snapshot is complete. Verify it, make it durable, start an empty log after it, and call `snapshotInstalled`.
    /// If it is corrupt, delete it and call `snapshotRefused`.
    case installSnapshot(OffsetAndEpoch)
    /// This replica became leader and its leader change record is appended. New records may be appended. Earlier
    /// records are only known to be committed after `leadershipEstablished`.
    case becameLeader(LeaderEpoch)
    /// The first record of the leader's own epoch is committed, and therefore also all earlier records.
    case leadershipEstablished(LeaderEpoch)
    /// This replica is no longer leader of this epoch. Its uncommitted records may be lost.
    case resigned(LeaderEpoch)
    /// Another replica became leader.
    case becameFollower(of: NodeID, LeaderEpoch)
    /// The leader of this epoch is unknown. If a leader was reported before, it resigned or this replica lost contact
    /// with it.
    case leaderLost(LeaderEpoch)
    /// All records below the offset are committed. The offset never decreases.
    case highWatermarkAdvanced(to: Offset)
    /// Call `timerFired` at this time. The new timer replaces the previous one.
    case setTimer(at: Instant)
    /// Log a protocol violation of another replica. `RaftNode` has already handled it.
    case report(RaftAnomaly)
}

/// The content of the control record that starts a leader's epoch (LeaderChangeMessage version 1).
package struct LeaderChange: Hashable, Sendable {
    package var epoch: LeaderEpoch
    package var leaderID: NodeID
    /// The voters in ascending order.
    package var voters: [ReplicaKey]
    /// The voters that voted for the leader, in ascending order.
    package var grantingVoters: [ReplicaKey]
    /// The voters that the directory was formatted with, if the log is empty. The KRaftVersion and Voters records then
    /// follow in the same batch.
    package var initialVoters: VoterSet?
}
