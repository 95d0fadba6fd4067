package import Core

/// What a broker states to the controller about one of its replicas.
package struct ReplicaStatement: Hashable, Sendable {
    package var partition: TopicIDPartition
    /// For a log, the epoch in which the partition has no leader. For a return, the epoch of the report.
    package var leaderEpoch: LeaderEpoch
    package var content: Content

    package enum Content: Hashable, Sendable {
        case log(ReplicaLog)
        /// The replica is in sync again, and has set these records aside.
        case returned(LostTail?)
    }

    package init(partition: TopicIDPartition, leaderEpoch: LeaderEpoch, _ content: Content) {
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.content = content
    }
}

/// The statements of one process of a broker.
package struct BrokerStatements: Hashable, Sendable {
    package var broker: NodeID
    package var brokerEpoch: BrokerEpoch
    package var statements: [ReplicaStatement]

    package init(broker: NodeID, brokerEpoch: BrokerEpoch, statements: [ReplicaStatement]) {
        self.broker = broker
        self.brokerEpoch = brokerEpoch
        self.statements = statements
    }
}

/// Unclean elections that an operator asks for. The broker that sends it has checked the operator's rights.
package struct RecoveryRequest: Hashable, Sendable {
    package var partitions: [TopicPartition]
    /// Nil for the best replica.
    package var leader: NodeID?
    package var isDryRun: Bool
    /// The operator, for the controller's log.
    package var principal: String

    /// The most partitions of a request, so that the elections and their reports fit into one batch.
    package static let partitionsMax = 1000

    package init(partitions: [TopicPartition], leader: NodeID?, isDryRun: Bool, principal: String) {
        self.partitions = partitions
        self.leader = leader
        self.isDryRun = isDryRun
        self.principal = principal
    }
}

/// The result of a `RecoveryRequest` for one partition.
package struct RecoveryOutcome: Hashable, Sendable {
    package var partition: TopicPartition
    /// As in ElectLeaders.
    package var error: ErrorCode
    package var message: String?
    /// The leader afterwards; -1 if there is none.
    package var leader: NodeID
    /// Nil unless the election is unclean.
    package var report: LossReport?

    package init(
        partition: TopicPartition, error: ErrorCode = .noError, message: String? = nil, leader: NodeID,
        report: LossReport? = nil
    ) {
        self.partition = partition
        self.error = error
        self.message = message
        self.leader = leader
        self.report = report
    }
}
