package import Core

/// The settings that affect the replication of a partition.
package struct ReplicaPolicy: Equatable, Sendable {
    /// `replica.lag.time.max.ms`: a follower that was not caught up for this long is removed from the ISR.
    package var lagTimeMax: Interval
    /// `min.insync.replicas` of the topic, limited to the number of replicas.
    package var minInSyncReplicas: Int
    /// The delay before a failed ISR proposal is sent again.
    package var proposalBackoff: Interval

    package init(
        lagTimeMax: Interval = .milliseconds(30_000), minInSyncReplicas: Int = 1,
        proposalBackoff: Interval = .milliseconds(50)
    ) {
        precondition(minInSyncReplicas >= 1, "min.insync.replicas must be at least 1")
        self.lagTimeMax = lagTimeMax
        self.minInSyncReplicas = minInSyncReplicas
        self.proposalBackoff = proposalBackoff
    }
}
