extension BrokerConfigs {
    /// Transactions.
    static let transactions: [ConfigKey] = [
        ConfigKey(
            "transactional.id.expiration.ms", .int, "604800000", valid: .atLeast(1), .high,
            "How long the state of an idle transactional id is kept."),
        ConfigKey(
            "transaction.max.timeout.ms", .int, "900000", valid: .atLeast(1), .high,
            "The maximum timeout of a transaction."),
        ConfigKey(
            "transaction.state.log.load.buffer.size", .int, "5242880", valid: .atLeast(1), .high,
            "Bytes read at a time when transaction state is loaded."),
        ConfigKey(
            "transaction.state.log.min.isr", .int, "2", valid: .atLeast(1), .high,
            "min.insync.replicas of the transaction topic."),
        ConfigKey(
            "transaction.state.log.num.partitions", .int, "50", valid: .atLeast(1), .high,
            "The number of partitions of the transaction topic."),
        ConfigKey(
            "transaction.state.log.replication.factor", .short, "3", valid: .atLeast(1), .high,
            "The replication factor of the transaction topic. If it is not set, it follows the number of brokers."),
        ConfigKey(
            "transaction.state.log.segment.bytes", .int, "104857600", valid: .atLeast(1), .high,
            "The segment size of the transaction topic."),
        ConfigKey(
            "transaction.abort.timed.out.transaction.cleanup.interval.ms", .int, "10000", valid: .atLeast(1), .low,
            "How often timed out transactions are aborted."),
        ConfigKey(
            "transaction.remove.expired.transaction.cleanup.interval.ms", .int, "3600000", valid: .atLeast(1), .low,
            "How often expired transactional ids are removed."),
        ConfigKey(
            "transaction.partition.verification.enable", .boolean, "true", .low, update: .clusterWide,
            "Verify that a partition was added to the transaction before appending."),
        ConfigKey(
            "transaction.two.phase.commit.enable", .boolean, "false", .low,
            "Allow two-phase commit with an external coordinator."),
        ConfigKey(
            "add.partitions.to.txn.retry.backoff.ms", .int, "20", valid: .atLeast(1), .high,
            "The delay before adding a partition to a transaction is retried."),
        ConfigKey(
            "add.partitions.to.txn.retry.backoff.max.ms", .int, "100", valid: .atLeast(0), .high,
            "The maximum time for adding a partition to a transaction."),
    ]
}
