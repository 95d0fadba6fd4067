package import Core
package import Metadata

/// The configuration of the controller.
package struct ControllerConfiguration: Sendable {
    package var nodeID: NodeID
    /// The cluster id that brokers must have when they register.
    package var clusterID: String
    /// `num.partitions`.
    package var defaultPartitionCount: Int32 = 1
    /// `default.replication.factor`; nil if it is not set, so that it follows the number of brokers.
    package var defaultReplicationFactor: Int16?
    /// `apus.log.storage`, if the cluster does not set it.
    package var defaultStorage: String?
    /// `delete.topic.enable`
    package var isTopicDeletionEnabled = true
    /// `apus.bin.ms`
    package var binMilliseconds: Int64 = 86_400_000
    /// `min.insync.replicas`, if neither the topic nor the cluster sets it; nil if the file does not either.
    package var minInsyncReplicas: Int?
    /// `unclean.leader.election.enable`, if neither the topic nor the cluster sets it.
    package var isUncleanLeaderElectionEnabled = false
    /// `broker.session.timeout.ms`: a broker is fenced without a heartbeat for this time.
    package var sessionTimeout: Interval = .seconds(9)
    /// The maximum time that a broker needs to find the new leader of the quorum: the timeout of the old leader plus
    /// that of a request to another node.
    package var leaderDiscoveryTime: Interval = .seconds(4)
    /// `apus.broker.disconnect.fencing.ms`: a broker is fenced if it does not reconnect within this time. With
    /// zero, only the session timeout counts.
    package var disconnectGrace: Interval = .milliseconds(200)
    /// `apus.failover.silence.ms` when the controller begins; nil if only sessions count.
    package var failoverThreshold: Threshold?
    /// `metadata.max.idle.interval.ms`: the interval of no-op records in an idle log; zero for none.
    package var idleIntervalMax: Interval = .milliseconds(500)
    /// `auto.leader.rebalance.enable`.
    package var isLeaderBalancingEnabled = true
    /// `leader.imbalance.check.interval.seconds`.
    package var leaderImbalanceCheckInterval: Interval = .seconds(300)
    /// `leader.imbalance.per.broker.percentage`.
    package var leaderImbalancePercentage = 10
    /// `unclean.leader.election.interval.ms`: how often partitions without a leader are checked.
    package var uncleanElectionInterval: Interval = .seconds(300)
    /// `controller.quota.window.num` and `controller.quota.window.size.seconds`.
    package var quotaWindows = QuotaWindows.standard
    /// Nil without `delegation.token.secret.key`: there are no delegation tokens then.
    package var delegationTokens: DelegationTokenLimits?
    /// The levels of each feature that this program supports.
    package var supportedFeatures: [String: FeatureRange] = SupportedFeatures.ranges

    package init(nodeID: NodeID, clusterID: String) {
        self.nodeID = nodeID
        self.clusterID = clusterID
    }

    /// The start of the session of a broker that a new controller has not heard from.
    ///
    /// A broker that was cut off together with the previous controller has sent nothing since then. But an active
    /// broker first has to find the new controller, and sends heartbeats every half session timeout, so it has at least
    /// that much time from now on.
    func sessionStart(leaderHeardAt: Instant?, now: Instant) -> Instant {
        let half = Interval(nanoseconds: self.sessionTimeout.nanoseconds / 2)
        let rest = min(max(half, self.leaderDiscoveryTime), self.sessionTimeout)
        return max(leaderHeardAt ?? now, now - (self.sessionTimeout - rest))
    }
}

/// The features of this program, and the levels of a new cluster, as in Kafka 4.3.1.
package enum SupportedFeatures {
    /// The supported levels, inclusive. Nodes register with them.
    package static let ranges: [String: FeatureRange] = [
        MetadataVersion.featureName: FeatureRange(
            min: MetadataVersion.oldest.rawValue, max: MetadataVersion.newest.rawValue),
        FeatureName.kraft: FeatureRange(min: 0, max: 1),
        FeatureName.transaction: FeatureRange(min: 0, max: 2),
        FeatureName.group: FeatureRange(min: 0, max: 1),
        FeatureName.eligibleLeaderReplicas: FeatureRange(min: 0, max: 1),
        FeatureName.share: FeatureRange(min: 0, max: 2),
        FeatureName.streams: FeatureRange(min: 0, max: 1),
    ]

    /// The finalized levels of a new cluster, in the order of the log. The quorum stores `kraft.version`.
    package static let initialLevels: [(name: String, level: Int16)] = [
        (MetadataVersion.featureName, MetadataVersion.newest.rawValue),
        (FeatureName.eligibleLeaderReplicas, 1),
        (FeatureName.group, 1),
        (FeatureName.share, 1),
        (FeatureName.streams, 1),
        (FeatureName.transaction, 2),
    ]
}
