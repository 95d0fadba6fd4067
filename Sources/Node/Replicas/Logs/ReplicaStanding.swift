package import Core
package import Metadata

/// How much the cluster relies on an earlier log of a replica, which may be in a log directory that has failed.
package enum ReplicaStanding: Sendable {
    /// An election may count on its records.
    case eligible
    /// It is out of sync. It waits for its log directory, because all replicas of a failed disk could fill the others.
    case behind
    /// A reassignment is adding it, and it is not in sync yet. It may start empty in any log directory that works.
    case arriving

    package init(of broker: NodeID, in state: PartitionState) {
        if state.isr.contains(broker) || state.eligibleLeaders.contains(broker)
            || state.lastKnownEligibleLeaders.contains(broker)
        {
            self = .eligible
        } else {
            self = state.addingReplicas.contains(broker) ? .arriving : .behind
        }
    }
}
