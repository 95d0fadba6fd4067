package import Core
package import Raft

/// The current state of a replica of the metadata log, for tests that check invariants.
package struct QuorumFigures: Equatable, Sendable {
    package let id: NodeID
    package let role: RaftRole.Name
    /// The vote and the known leader of this replica, which must survive a crash.
    package let election: ElectionState
    /// The leader of the epoch if this replica is or follows it.
    package let leader: NodeID?
    package let logStartOffset: Offset
    package let logEndOffset: Offset
    /// All records below this offset are flushed.
    package let flushedOffset: Offset
    /// All records below this offset are committed; nil after a start until it is known.
    package let highWatermark: Offset?
    /// The start offsets of the epochs in the log.
    package let epochs: [EpochHistory.Entry]
    /// The latest snapshot.
    package let snapshot: OffsetAndEpoch?
    /// The node id with the id of its metadata directory.
    package var replica: ReplicaKey
    /// The voters that the replica uses.
    package var voters = VoterSet(members: [])
    /// The voter sets in its log and latest snapshot.
    package var voterSets: [VoterHistory.Entry] = []
    /// See `RaftNode.isChangingVoters`.
    package var isChangingVoters = false

    package init(
        id: NodeID, role: RaftRole.Name, election: ElectionState, leader: NodeID?, logStartOffset: Offset,
        logEndOffset: Offset, flushedOffset: Offset, highWatermark: Offset?, epochs: [EpochHistory.Entry],
        snapshot: OffsetAndEpoch?
    ) {
        self.id = id
        self.replica = ReplicaKey(id: id)
        self.role = role
        self.election = election
        self.leader = leader
        self.logStartOffset = logStartOffset
        self.logEndOffset = logEndOffset
        self.flushedOffset = flushedOffset
        self.highWatermark = highWatermark
        self.epochs = epochs
        self.snapshot = snapshot
    }

    /// A replica takes up a role only when its election state is durable.
    init(_ raft: RaftNode, durable election: ElectionState) {
        let isDurable = raft.election == election
        self.init(
            id: raft.configuration.local.id, role: isDurable ? raft.role.name : .unattached, election: election,
            leader: isDurable ? raft.leaderID : nil,
            logStartOffset: raft.log.start.offset, logEndOffset: raft.log.endOffset,
            flushedOffset: raft.flushedOffset, highWatermark: raft.highWatermark, epochs: raft.log.entries,
            snapshot: raft.snapshotID)
        self.replica = raft.configuration.local
        self.voters = raft.voters
        self.voterSets = raft.voterHistory.entries
        self.isChangingVoters = raft.isChangingVoters
    }
}
