/// The configs of groups. If a group has no value, the broker config with the prefix `group.` applies, if there is
/// one.
///
/// Source: Kafka 4.3, `GroupConfig`, and KIP-1191.
enum GroupConfigs {
    static let all: [ConfigKey] = [
        ConfigKey(
            "apus.share.retry.backoff.max.ms", .int, "300000", valid: .between(0, 43_200_000), .medium,
            "The pause of a released record stops growing at this length."),
        ConfigKey(
            "apus.share.retry.backoff.ms", .int, "1000", valid: .between(0, 43_200_000), .medium,
            "The pause before a released record is delivered again. It doubles with each delivery; 0 for none."),
        ConfigKey(
            "consumer.assignment.interval.ms", .int, "1000", valid: .atLeast(0), .medium,
            "The minimum time between two assignments of the group."),
        ConfigKey(
            "consumer.heartbeat.interval.ms", .int, "5000", valid: .atLeast(1), .medium,
            "How often the group's members send a heartbeat."),
        ConfigKey(
            "consumer.session.timeout.ms", .int, "45000", valid: .atLeast(1), .medium,
            "A member that is silent for longer is removed."),
        ConfigKey(
            "errors.deadletterqueue.copy.record.enable", .boolean, "false", .medium,
            "Whether a dead letter has the key, value and headers of its record."),
        ConfigKey(
            "errors.deadletterqueue.topic.name", .string, "", .medium,
            "The topic for records that the share group rejects or fails too often; empty for none."),
        ConfigKey(
            "share.assignment.interval.ms", .int, "1000", valid: .atLeast(0), .medium,
            "The minimum time between two assignments of the share group."),
        ConfigKey(
            "share.auto.offset.reset", .string, "latest", valid: .shareOffsetReset, .medium,
            "Where the share group begins to read a topic: `earliest`, `latest`, or as in `by_duration:PT1H`."),
        ConfigKey(
            "share.delivery.count.limit", .int, "5", valid: .atLeast(2), .medium,
            "The maximum number of delivery attempts of a record."),
        ConfigKey(
            "share.heartbeat.interval.ms", .int, "5000", valid: .atLeast(1), .medium,
            "How often the share group's members send a heartbeat."),
        ConfigKey(
            "share.isolation.level", .string, "read_committed",
            valid: .oneOf(["read_committed", "read_uncommitted"]),
            .medium, "With `read_committed`, the share group gets no records of open or aborted transactions."),
        ConfigKey(
            "share.partition.max.record.locks", .int, "2000", valid: .atLeast(100), .medium,
            "The maximum number of in-flight records of a partition."),
        ConfigKey(
            "share.record.lock.duration.ms", .int, "30000", valid: .atLeast(1000), .medium,
            "How long a delivered record is locked for its consumer."),
        ConfigKey(
            "share.renew.acknowledge.enable", .boolean, "true", .medium,
            "Whether consumers may renew the lock of a record."),
        ConfigKey(
            "share.session.timeout.ms", .int, "45000", valid: .atLeast(1), .medium,
            "A member of the share group that is silent for longer is removed."),
        ConfigKey(
            "streams.assignment.interval.ms", .int, "1000", valid: .atLeast(0), .medium,
            "The minimum time between two assignments of the streams group."),
        ConfigKey(
            "streams.heartbeat.interval.ms", .int, "5000", valid: .atLeast(1), .medium,
            "How often the streams group's members send a heartbeat."),
        ConfigKey(
            "streams.initial.rebalance.delay.ms", .int, "3000", valid: .atLeast(0), .medium,
            "How long the streams group waits for more members after it was empty."),
        ConfigKey(
            "streams.num.standby.replicas", .int, "0", valid: .atLeast(0), .medium,
            "The number of standby replicas of each task with a changelog."),
        ConfigKey(
            "streams.session.timeout.ms", .int, "45000", valid: .atLeast(1), .medium,
            "A member of the streams group that is silent for longer is removed."),
    ]
}
