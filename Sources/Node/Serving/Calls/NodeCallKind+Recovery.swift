extension NodeCallKind {
    /// A broker sends `BrokerStatements` to the controller: the logs of partitions without a leader, and what replicas
    /// have set aside. The reply is empty.
    package static let replicaLogs = NodeCallKind(70, "replica-logs")
    package static let replicaReturns = NodeCallKind(71, "replica-returns")
    /// A broker sends a `RecoveryRequest` to the controller. The reply is a list of `RecoveryOutcome`.
    package static let uncleanRecovery = NodeCallKind(72, "unclean-recovery")
}
