package import Core

/// Identifies a proposed ISR change of a replica.
package struct ISRProposalID: Hashable, Sendable {
    package var rawValue: UInt64
}

/// An ISR change that the leader requests from the controller: one partition of `AlterPartitionRequest`.
///
/// Each proposal must be completed exactly once with `PartitionReplica.alterPartitionCompleted`. A lost connection is
/// reported as `ErrorCode.networkException`. If the request times out, close its connection first. Otherwise the
/// controller could commit a request that the leader has given up.
package struct ISRProposal: Equatable, Sendable {
    /// A member of the proposed ISR with the broker epoch of its last fetch, or -1 (KIP-903).
    package struct Member: Equatable, Sendable {
        package var id: NodeID
        package var brokerEpoch: BrokerEpoch
    }

    package var id: ISRProposalID
    package var leaderEpoch: LeaderEpoch
    /// The partition epoch that the proposal is based on.
    package var partitionEpoch: PartitionEpoch
    /// The ISR in ascending order of broker id. It always contains the leader.
    package var isr: [Member]
    package var recoveryState: LeaderRecoveryState
    /// The proposal must not be sent before this time, because a retry waits for the backoff.
    package var notBefore: Instant
}

/// The response of the controller to a proposal.
package enum ISRProposalOutcome: Equatable, Sendable {
    /// The state of the partition after the change, from the response.
    case committed(
        leaderEpoch: LeaderEpoch, partitionEpoch: PartitionEpoch, isr: [NodeID], recoveryState: LeaderRecoveryState)
    /// The error code of the partition or of the response, or `networkException`.
    case refused(ErrorCode)
}

/// A pending proposal and the replica that it adds.
struct PendingISRChange: Equatable, Sendable {
    var proposal: ISRProposal
    /// The replica that joins the ISR; `nil` if the ISR shrinks. A removed replica stays in the maximal ISR until the
    /// change is committed.
    var added: NodeID?
}
