package import Core

/// A wrong address, or a violation of the Raft protocol by another replica. Possible causes of a violation are lost
/// state or another quorum at the same address.
package enum RaftAnomaly: Hashable, Sendable {
    /// A second replica claims to be the leader of this epoch.
    case secondLeader(NodeID, LeaderEpoch)
    /// The leader requests a truncation that would remove committed records. The request is ignored.
    case truncationOfCommitted(to: Offset, highWatermark: Offset)
    /// The leader offers a snapshot that ends below the local high watermark. The snapshot is ignored.
    case snapshotBelowCommitted(OffsetAndEpoch, highWatermark: Offset)
    /// The leader cannot reach itself at its new advertised address. It keeps the address in the voter set.
    case silentOwnAddress(QuorumEndpoint)
}
