/// The values of `apus.balancer.mode`.
package enum BalancerMode: String, Hashable, Sendable, CaseIterable {
    /// Replicas only move off decommissioned brokers.
    case off
    /// Replicas also move after brokers have joined, left or died.
    case membership
    /// Replicas also move whenever the cluster is uneven.
    case continuous
}
