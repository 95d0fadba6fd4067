package import Core

/// Asks the followers whether a leader is still the leader, without an append.
///
/// A leader does not notice that it stood still and was replaced. But a successor commits nothing before
/// `min.insync.replicas` replicas know its epoch. So the leader is confirmed if the followers that know no later epoch
/// leave too few for that, or if they include all that a clean election can choose.
package struct LeadershipPoll: Equatable, Sendable {
    /// The epoch to ask about.
    package let epoch: LeaderEpoch
    /// The followers that have not answered.
    package private(set) var awaited: [NodeID]
    /// The followers that have not agreed.
    private var doubted: [NodeID]
    /// The followers that a clean election can choose.
    private let successors: [NodeID]
    private let minISR: Int

    /// Nil unless `replica` has been leader without interruption from `epoch` on.
    package init?(of replica: PartitionReplica, leadingSince epoch: LeaderEpoch) {
        guard let leader = replica.leaderRole, replica.leads(since: epoch) else { return nil }
        // Below the minimum, replicas stay eligible after they have left the ISR.
        let hasEligible = leader.isUnderMinISR(replica.policy)
        self.epoch = replica.leaderEpoch
        self.awaited = leader.replicas.map(\.id)
        self.doubted = self.awaited
        self.successors = leader.replicas.filter { $0.isInMaximalISR || hasEligible }.map(\.id)
        self.minISR = leader.effectiveMinISR(replica.policy)
    }

    /// Whether no other leader had committed a record when the poll began; nil while answers are missing.
    package var isConfirmed: Bool? {
        if self.doubted.count < self.minISR || !self.doubted.contains(where: self.successors.contains) { return true }
        return self.awaited.isEmpty ? false : nil
    }

    /// - Parameter agrees: whether the follower has the partition and knows no later epoch. False if it did not respond.
    package mutating func answered(by follower: NodeID, agrees: Bool) {
        precondition(self.awaited.contains(follower), "a follower answers once")
        self.awaited.removeAll { $0 == follower }
        if agrees { self.doubted.removeAll { $0 == follower } }
    }
}
