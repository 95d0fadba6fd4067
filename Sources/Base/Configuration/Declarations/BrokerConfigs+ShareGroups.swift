extension BrokerConfigs {
    /// Share groups (KIP-932).
    static let shareGroups: [ConfigKey] = [
        ConfigKey(
            "apus.share.hold.ms", .long, "604800000", valid: .atLeast(0), .medium,
            "How much longer than `retention.ms` a share group's unfinished job stays. With 0, dead letters expire too."
        ),
        ConfigKey(
            "errors.deadletterqueue.auto.create.topics.enable", .boolean, "false", .medium, update: .clusterWide,
            "Whether a missing dead-letter topic is created, with the permissions of the group's consumer."),
        ConfigKey(
            "errors.deadletterqueue.topic.name.prefix", .string, "dlq.", .medium, update: .clusterWide,
            "The required start of the names of dead-letter topics; empty allows any name."),
        ConfigKey(
            "group.share.session.timeout.ms", .int, "45000", valid: .atLeast(1), .medium,
            "A share group member that is silent for longer is removed."),
        ConfigKey(
            "group.share.min.session.timeout.ms", .int, "45000", valid: .atLeast(1), .medium,
            "The shortest session timeout of a share group."),
        ConfigKey(
            "group.share.max.session.timeout.ms", .int, "60000", valid: .atLeast(1), .medium,
            "The longest session timeout of a share group."),
        ConfigKey(
            "group.share.heartbeat.interval.ms", .int, "5000", valid: .atLeast(1), .medium,
            "How often share group members send a heartbeat."),
        ConfigKey(
            "group.share.min.heartbeat.interval.ms", .int, "5000", valid: .atLeast(1), .medium,
            "The shortest heartbeat interval of a share group."),
        ConfigKey(
            "group.share.max.heartbeat.interval.ms", .int, "15000", valid: .atLeast(1), .medium,
            "The longest heartbeat interval of a share group."),
        ConfigKey(
            "group.share.assignment.interval.ms", .int, "1000", valid: .atLeast(0), .medium, update: .clusterWide,
            "The minimum time between two assignments of a share group."),
        ConfigKey(
            "group.share.min.assignment.interval.ms", .int, "0", valid: .atLeast(0), .medium,
            "The smallest assignment interval of a share group."),
        ConfigKey(
            "group.share.max.assignment.interval.ms", .int, "15000", valid: .atLeast(0), .medium,
            "The largest assignment interval of a share group."),
        ConfigKey(
            "group.share.max.size", .int, "200", valid: .between(1, 1000), .medium,
            "The maximum number of members of a share group."),
        ConfigKey(
            "group.share.max.share.sessions", .int, "2000", valid: .atLeast(1), .medium,
            "The maximum number of share sessions of a broker."),
        ConfigKey(
            "group.share.assignors", .list, "simple", valid: .list(emptyAllowed: false), .medium,
            "The assignor of share groups: simple, or Kafka's class for it. Others cause a warning."),
        ConfigKey(
            "group.share.delivery.count.limit", .int, "5", valid: .between(2, 10), .medium,
            "The maximum number of delivery attempts of a record."),
        ConfigKey(
            "group.share.min.delivery.count.limit", .int, "2", valid: .between(2, 5), .medium,
            "The smallest delivery count limit of a share group."),
        ConfigKey(
            "group.share.max.delivery.count.limit", .int, "10", valid: .between(5, 25), .medium,
            "The largest delivery count limit of a share group."),
        ConfigKey(
            "group.share.record.lock.duration.ms", .int, "30000", valid: .between(1000, 3_600_000), .medium,
            "How long a delivered record is locked for its consumer."),
        ConfigKey(
            "group.share.min.record.lock.duration.ms", .int, "15000", valid: .between(1000, 30000), .medium,
            "The shortest record lock of a share group."),
        ConfigKey(
            "group.share.max.record.lock.duration.ms", .int, "60000", valid: .between(30000, 3_600_000), .medium,
            "The longest record lock of a share group."),
        ConfigKey(
            "group.share.partition.max.record.locks", .int, "2000", valid: .between(100, 10000), .medium,
            "The maximum number of in-flight records of a partition in a share group."),
        ConfigKey(
            "group.share.min.partition.max.record.locks", .int, "100", valid: .between(100, 2000), .medium,
            "The smallest limit of records in flight of a share group."),
        ConfigKey(
            "group.share.max.partition.max.record.locks", .int, "4000", valid: .between(2000, 10000), .medium,
            "The largest limit of records in flight of a share group."),
        ConfigKey(
            "group.share.initialize.retry.interval.ms", .int, "30000", valid: .atLeast(1), .low, isInternal: true,
            "The delay before the initialization of a share partition is retried."),
        ConfigKey(
            "group.share.persister.class.name", .string,
            "org.apache.kafka.server.share.persister.DefaultStatePersister", .medium, isInternal: true,
            "The class that stores the state of share groups."),
        ConfigKey(
            "share.coordinator.append.linger.ms", .int, "-1", valid: .atLeast(-1), .medium,
            "How long the share coordinator collects records before writing them; -1 adapts to the load."),
        ConfigKey(
            "share.coordinator.cached.buffer.max.bytes", .int, "1048588", valid: .atLeast(524288), .medium,
            update: .clusterWide,
            "The largest write buffer that a share coordinator keeps."),
        ConfigKey(
            "share.coordinator.cold.partition.snapshot.interval.ms", .int, "300000", valid: .atLeast(1), .low,
            isInternal: true,
            "How often a snapshot of an idle share partition is written."),
        ConfigKey(
            "share.coordinator.load.buffer.size", .int, "5242880", valid: .atLeast(1), .high,
            "Bytes read at a time when share state is loaded."),
        ConfigKey(
            "share.coordinator.snapshot.update.records.per.snapshot", .int, "500", valid: .between(0, 500), .medium,
            "The number of update records between two snapshots of share state."),
        ConfigKey(
            "share.coordinator.state.topic.compression.codec", .int, "0", .high,
            "The id of the compression codec of the share state topic, from 1 to 4. Other values mean none."),
        ConfigKey(
            "share.coordinator.state.topic.min.isr", .short, "2", valid: .atLeast(1), .high,
            "min.insync.replicas of the share state topic."),
        ConfigKey(
            "share.coordinator.state.topic.num.partitions", .int, "50", valid: .atLeast(1), .high,
            "The number of partitions of the share state topic."),
        ConfigKey(
            "share.coordinator.state.topic.prune.interval.ms", .int, "300000", valid: .atLeast(1), .low,
            isInternal: true,
            "How often outdated share state is deleted."),
        ConfigKey(
            "share.coordinator.state.topic.replication.factor", .short, "3", valid: .atLeast(1), .high,
            "The replication factor of the share state topic. If it is not set, offsets.topic.replication.factor limits it."
        ),
        ConfigKey(
            "share.coordinator.state.topic.segment.bytes", .int, "104857600", valid: .atLeast(1), .high,
            "The segment size of the share state topic."),
        ConfigKey(
            "share.coordinator.threads", .int, "1", valid: .atLeast(1), .medium,
            "Threads that run share coordinators."),
        ConfigKey(
            "share.coordinator.write.timeout.ms", .int, "5000", valid: .atLeast(1), .high,
            "How long a write of share state waits for the replicas."),
    ]
}
