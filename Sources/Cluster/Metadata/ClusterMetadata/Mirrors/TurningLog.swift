package import Core

/// The log of one replica, as its broker reports it for a failback or a reversal.
package struct TurningLog: Hashable, Sendable {
    package var id: TopicIDPartition
    package var broker: NodeID
    package var isLeader: Bool
    /// The replica has made the cuts of all epochs up to this one.
    package var leaderEpoch: LeaderEpoch
    /// Whether clients cannot write. The leader of a stopping topic also requires that no clean election can bring a longer log.
    package var isStopped: Bool
    package var startOffset: Offset
    package var highWatermark: Offset
    package var endOffset: Offset
    /// The producers of the transactions without a marker, the oldest first.
    package var openProducers: [ProducerID]
    /// The lowest offset at which it can be cut. Earlier records may be deleted, compacted or in the object store.
    package var cutFloor: Offset

    /// The topics whose logs a broker reports.
    package enum Query: Hashable, Sendable {
        /// None unless the broker knows the link with this id.
        case link(Int64)
        case topics([TopicID])
    }

    package init(
        id: TopicIDPartition, broker: NodeID, isLeader: Bool, leaderEpoch: LeaderEpoch, isStopped: Bool,
        startOffset: Offset, highWatermark: Offset, endOffset: Offset, openProducers: [ProducerID], cutFloor: Offset
    ) {
        self.id = id
        self.broker = broker
        self.isLeader = isLeader
        self.leaderEpoch = leaderEpoch
        self.isStopped = isStopped
        self.startOffset = startOffset
        self.highWatermark = highWatermark
        self.endOffset = endOffset
        self.openProducers = openProducers
        self.cutFloor = cutFloor
    }
}
