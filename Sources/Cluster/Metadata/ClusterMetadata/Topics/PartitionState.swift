package import Core

/// The state of a partition in the metadata log.
///
/// `isr` and `eligibleLeaders` are disjoint and contain only replicas. `leader` is in `isr`, or -1.
package struct PartitionState: Hashable, Sendable {
    /// The replicas in order of preference; the first is the preferred leader.
    package var replicas: [NodeID]
    /// The log directory of each replica, in the order of `replicas`.
    package var directories: [KafkaUUID]
    package var isr: [NodeID]
    /// Replicas outside of the ISR that have all committed records (ELR, KIP-966), ascending.
    package var eligibleLeaders: [NodeID]
    /// The last leader of a partition that has none (KIP-966). If it has lost its log, the other replicas are listed after it.
    package var lastKnownEligibleLeaders: [NodeID]
    /// Replicas that are removed by the current reassignment.
    package var removingReplicas: [NodeID]
    /// Replicas that are added by the current reassignment.
    package var addingReplicas: [NodeID]
    /// The leader, or -1 if there is none.
    package var leader: NodeID
    package var leaderRecoveryState: LeaderRecoveryState
    package var leaderEpoch: LeaderEpoch
    package var partitionEpoch: PartitionEpoch

    package init(
        replicas: [NodeID], directories: [KafkaUUID], isr: [NodeID], leader: NodeID,
        leaderEpoch: LeaderEpoch = 0, partitionEpoch: PartitionEpoch = 0,
        leaderRecoveryState: LeaderRecoveryState = .recovered,
        eligibleLeaders: [NodeID] = [], lastKnownEligibleLeaders: [NodeID] = [],
        removingReplicas: [NodeID] = [], addingReplicas: [NodeID] = []
    ) {
        self.replicas = replicas
        self.directories = directories
        // Most partitions are fully in sync, so let both lists share their storage.
        self.isr = isr == replicas ? replicas : isr
        self.leader = leader
        self.leaderEpoch = leaderEpoch
        self.partitionEpoch = partitionEpoch
        self.leaderRecoveryState = leaderRecoveryState
        self.eligibleLeaders = eligibleLeaders
        self.lastKnownEligibleLeaders = lastKnownEligibleLeaders
        self.removingReplicas = removingReplicas
        self.addingReplicas = addingReplicas
    }

    package var hasLeader: Bool { self.leader != .none }

    /// Whether the partition has no leader, and the last one has returned without its log.
    package var hasLostLastLog: Bool { self.lastKnownEligibleLeaders.count > 1 }

    /// The preferred leader, or -1 for a partition without replicas.
    package var preferredLeader: NodeID { self.replicas.first ?? .none }

    package var isReassigning: Bool { !self.removingReplicas.isEmpty || !self.addingReplicas.isEmpty }

    /// The added replicas that will stay. One of a replaced reassignment can also be among those being removed.
    package var awaitedReplicas: [NodeID] { self.addingReplicas.filter { !self.removingReplicas.contains($0) } }

    /// The replica of a reassignment that adds only this one and removes none, unless it is an eligible leader.
    package var newcomer: NodeID? {
        guard self.addingReplicas.count == 1, self.removingReplicas.isEmpty else { return nil }
        return self.addingReplicas.first { !self.eligibleLeaders.contains($0) }
    }

    /// The number of replicas without those that a reassignment is adding.
    package var replicationFactor: Int { self.replicas.count - self.addingReplicas.count }

    /// Whether the ISR is smaller than the replication factor. As in Kafka, a reassignment alone does not cause this.
    package var isUnderReplicated: Bool { self.isr.count < self.replicationFactor }

    /// The log directory of the replica on `node`; nil if there is none.
    package func directory(of node: NodeID) -> KafkaUUID? {
        guard let index = self.replicas.firstIndex(of: node) else { return nil }
        return index < self.directories.count ? self.directories[index] : DirectoryID.migrating
    }
}

/// Reserved ids of log directories (KIP-858). Ids below 100 are reserved.
package enum DirectoryID {
    /// The directory is unknown, because the record was written before directories were supported.
    package static let migrating = KafkaUUID(high: 0, low: 0)
    /// The broker has not assigned the replica to a directory yet.
    package static let unassigned = KafkaUUID(high: 0, low: 1)
    /// The directory is not known to be online.
    package static let lost = KafkaUUID(high: 0, low: 2)

    /// Whether the id is reserved.
    package static func isReserved(_ id: KafkaUUID) -> Bool {
        id.high == 0 && id.low < 100
    }

    /// Whether `directory` is one of the `online` directories of a broker.
    ///
    /// Brokers that registered without directories have none; their replicas count as online.
    package static func isOnline(_ directory: KafkaUUID, online: [KafkaUUID]) -> Bool {
        if directory == Self.unassigned || directory == Self.migrating { return true }
        if directory == Self.lost { return false }
        return online.isEmpty || online.contains(directory)
    }
}
