package import Core
import Metadata

/// The broker's settings for groups.
package struct GroupConfiguration: Hashable, Sendable {
    /// The broker whose dynamic configuration applies.
    package var brokerID = NodeID(0)
    /// `group.min.session.timeout.ms`, for classic groups.
    package var sessionTimeoutMin: Interval = .seconds(6)
    /// `group.max.session.timeout.ms`, for classic groups.
    package var sessionTimeoutMax: Interval = .seconds(30 * 60)
    /// `group.max.size`: the maximum number of members in a classic group.
    package var memberCountMax = Int(Int32.max)
    /// `group.initial.rebalance.delay.ms`: how long a new classic group waits for more members.
    package var initialRebalanceDelay: Interval = .seconds(3)
    /// `offset.metadata.max.bytes`. Like Kafka, this counts UTF-16 code units.
    package var offsetMetadataMax = 4096
    /// `offsets.retention.minutes`.
    package var offsetRetention: Interval = .seconds(7 * 24 * 60 * 60)
    /// Until this age, an offset also stays while its partition has the record there; nil if it does not.
    package var offsetRetentionMax: Interval?
    /// `offsets.retention.check.interval.ms`.
    package var offsetRetentionCheckInterval: Interval = .seconds(10 * 60)

    package var consumerTiming = GroupTiming(
        session: "consumer.session.timeout.ms", heartbeat: "consumer.heartbeat.interval.ms",
        assignment: "consumer.assignment.interval.ms")
    /// `group.consumer.max.size`
    package var consumerMemberCountMax = Int(Int32.max)
    /// `group.consumer.assignors`; the first assignor is the default.
    package var assignors: [Assignor] = [.uniform, .range]
    /// `group.consumer.migration.policy`
    package var migrationPolicy = MigrationPolicy.bidirectional
    /// `group.consumer.regex.refresh.interval.ms`
    package var patternRefreshInterval: Interval = .seconds(10 * 60)

    package var shareTiming = GroupTiming(
        session: "share.session.timeout.ms", heartbeat: "share.heartbeat.interval.ms",
        assignment: "share.assignment.interval.ms")
    /// `group.share.max.size`
    package var shareMemberCountMax = 200
    /// `group.share.initialize.retry.interval.ms`: after this time without an outcome, a change of share state may be
    /// repeated or replaced.
    package var shareRetryInterval: Interval = .seconds(30)

    package var streamsTiming = GroupTiming(
        session: "streams.session.timeout.ms", heartbeat: "streams.heartbeat.interval.ms",
        assignment: "streams.assignment.interval.ms")
    /// How long a streams group that was empty waits for more members.
    package var streamsInitialDelay = GroupTiming.Setting(
        name: "streams.initial.rebalance.delay.ms", value: .seconds(3), range: .zero ... .milliseconds(Int64(Int32.max))
    )
    /// `group.streams.max.size`
    package var streamsMemberCountMax = Int(Int32.max)
    /// `group.streams.num.standby.replicas`, and `group.streams.max.standby.replicas`, which also limits a group's own value.
    package var streamsStandbyCount = 0
    package var streamsStandbyCountMax = 2

    package init() {}

    func streamsStandbyCount(of group: GroupID, _ image: MetadataImage) -> Int {
        let own = image.configurations[ConfigResource(kind: .group, name: group.text)]?["streams.num.standby.replicas"]
        let count = own.flatMap { Int($0.trimmed) } ?? self.streamsStandbyCount
        return max(0, min(count, self.streamsStandbyCountMax))
    }
}
