package import Core
package import Log
package import Metadata
package import Replication
package import Wire

/// The configuration of a topic as its partitions on this broker use it. They share one object.
package final class TopicPolicy: Sendable {
    package let log: LogConfiguration
    package let replica: ReplicaPolicy
    /// The validation rules for produced batches.
    package let validation: BatchValidator
    /// `transaction.partition.verification.enable`
    package let verifiesTransactions: Bool
    package let writers: TopicWriters
    /// Whether a failback may cut the log, so that its last records must not replace earlier ones in a compaction.
    let isTurning: Bool
    /// How long a record waits for the topic's table; nil if it does not.
    let tableHoldMax: Interval?
    /// Whether the topic takes dead letters and has no retention of its own. The brokers' retention then spares it.
    let keepsDeadLetters: Bool
    /// `retention.ms`, which `log` lacks for a mirror.
    let retentionMilliseconds: Int64
    /// See `MetadataImage.undeletedEpoch`.
    let undeletedEpoch: LeaderEpoch?
    let producerLimits: ProducerLimits
    /// `leader.replication.throttled.replicas`
    package let throttledAsLeader: ThrottledPartitions
    /// `follower.replication.throttled.replicas`
    package let throttledAsFollower: ThrottledPartitions

    package init(
        log: LogConfiguration, replica: ReplicaPolicy, validation: BatchValidator,
        verifiesTransactions: Bool = true, throttledAsLeader: ThrottledPartitions = ThrottledPartitions(),
        throttledAsFollower: ThrottledPartitions = ThrottledPartitions(),
        producerLimits: ProducerLimits = ProducerLimits(), writers: TopicWriters = .clients, isTurning: Bool = false,
        tableHoldMax: Interval? = nil, retentionMilliseconds: Int64 = -1, undeletedEpoch: LeaderEpoch? = nil,
        keepsDeadLetters: Bool = false
    ) {
        self.writers = writers
        self.isTurning = isTurning
        self.tableHoldMax = tableHoldMax
        self.keepsDeadLetters = keepsDeadLetters
        self.retentionMilliseconds = retentionMilliseconds
        self.undeletedEpoch = undeletedEpoch
        self.log = log
        self.replica = replica
        self.validation = validation
        self.verifiesTransactions = verifiesTransactions
        self.producerLimits = producerLimits
        self.throttledAsLeader = throttledAsLeader
        self.throttledAsFollower = throttledAsFollower
    }
}
