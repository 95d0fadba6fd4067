package import Core
package import Log
package import Replication
import Wire

/// The current state of a replica, for tests that check invariants. Creating it copies neither records nor arrays.
package struct PartitionFigures: Equatable, Sendable {
    package enum Role: Equatable, Sendable {
        case offline
        /// `NodeID.none` if the partition has no leader.
        case follower(of: NodeID)
        case leader
    }

    package let id: TopicIDPartition
    package let name: TopicPartition
    package let role: Role
    /// The latest epochs known to this replica; -1 before the first.
    package let leaderEpoch: LeaderEpoch
    package let partitionEpoch: PartitionEpoch
    package let logStartOffset: Offset
    /// The first offset of the local log. The object store has the records between `logStartOffset` and it.
    package let localStartOffset: Offset
    package let logEndOffset: Offset
    /// All records below this offset are flushed.
    package let recoveryPoint: Offset
    /// All records below this offset are compacted.
    package let compactedEnd: Offset
    /// All records below this offset are committed, as far as this replica knows.
    package let highWatermark: Offset
    /// The committed ISR in ascending order if this replica is leader; otherwise empty.
    package let isr: [NodeID]
    /// The leader's view of its followers if this replica is leader; otherwise empty.
    package let followers: [RemoteReplica]
    /// The start offsets of the leader epochs in the log.
    package var epochs: [LeaderEpochCache.Entry]
    /// Whether an I/O error has occurred in the log. The state on disk is then unknown, and the log rejects all
    /// changes.
    package let isLogFailed: Bool

    package init(
        id: TopicIDPartition, name: TopicPartition, role: Role, leaderEpoch: LeaderEpoch,
        partitionEpoch: PartitionEpoch, logStartOffset: Offset, logEndOffset: Offset, recoveryPoint: Offset,
        compactedEnd: Offset, highWatermark: Offset, isr: [NodeID], followers: [RemoteReplica],
        epochs: [LeaderEpochCache.Entry],
        isLogFailed: Bool, localStartOffset: Offset? = nil
    ) {
        self.id = id
        self.name = name
        self.role = role
        self.leaderEpoch = leaderEpoch
        self.partitionEpoch = partitionEpoch
        self.logStartOffset = logStartOffset
        self.localStartOffset = localStartOffset ?? logStartOffset
        self.logEndOffset = logEndOffset
        self.recoveryPoint = recoveryPoint
        self.compactedEnd = compactedEnd
        self.highWatermark = highWatermark
        self.isr = isr
        self.followers = followers
        self.epochs = epochs
        self.isLogFailed = isLogFailed
    }
}

extension Partition {
    /// The current state of the replica. Thread-safe.
    package var figures: PartitionFigures {
        self.withState { state in
            let replica = state.replica
            let leader = replica.leaderRole
            return PartitionFigures(
                id: self.id, name: self.topicPartition, role: PartitionFigures.Role(replica.role),
                leaderEpoch: replica.leaderEpoch, partitionEpoch: replica.partitionEpoch,
                logStartOffset: state.log.logStartOffset, logEndOffset: state.log.logEndOffset,
                recoveryPoint: state.log.recoveryPoint, compactedEnd: state.log.compactedEnd,
                highWatermark: replica.highWatermark, isr: leader?.isr ?? [], followers: leader?.replicas ?? [],
                epochs: state.log.epochs.entries, isLogFailed: state.log.isFailed,
                localStartOffset: state.log.localStartOffset)
        }
    }

    /// The path of the partition directory. Thread-safe.
    package var folder: String { self.withState { $0.log.folder } }

    /// The producers with an open transaction in this replica's log, with the first offset of each transaction. From any
    /// thread.
    package var openTransactions: [(producer: ProducerID, epoch: ProducerEpoch, firstOffset: Offset)] {
        self.activeProducers.compactMap { id, entry in
            entry.transactionFirstOffset.map { (id, entry.epoch, $0) }
        }
    }

    /// The stored batches from the one that contains `offset` up to `endOffset`: at least one and about `bytesMax`
    /// bytes at most. The last batch may be incomplete. Empty if there are none. May block on the disk.
    package func storedBatches(
        from offset: Offset, to endOffset: Offset, bytesMax: Int
    ) throws(LogError) -> ByteSlice {
        let plan = try self.withState { (state) throws(LogError) in
            try state.log.planRead(from: offset, maxBytes: bytesMax, minOneBatch: true, endOffset: endOffset)
        }
        return try plan.perform().region?.contents() ?? .empty
    }
}

extension PartitionFigures.Role {
    init(_ role: ReplicaRole) {
        switch role {
        case .offline: self = .offline
        case .follower(let follower): self = .follower(of: follower.leader)
        case .leader: self = .leader
        }
    }
}
