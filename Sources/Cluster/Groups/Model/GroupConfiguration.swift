package import ApusCore
import ClusterMetadata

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
    /// `offsets.retention.check.interval.ms`.
    package var offsetRetentionCheckInterval: Interval = .seconds(10 * 60)

    /// `group.consumer.session.timeout.ms`
    package var consumerSessionTimeout: Interval = .seconds(45)
    /// `group.consumer.min.session.timeout.ms` and `group.consumer.max.session.timeout.ms`: the limits for the dynamic
    /// configuration of a group.
    package var consumerSessionTimeoutRange: ClosedRange<Interval> = .seconds(45) ... .seconds(60)
    /// `group.consumer.heartbeat.interval.ms`
    package var consumerHeartbeatInterval: Interval = .seconds(5)
    /// `group.consumer.min.heartbeat.interval.ms` and `group.consumer.max.heartbeat.interval.ms`: the limits for the
    /// dynamic configuration of a group.
    package var consumerHeartbeatIntervalRange: ClosedRange<Interval> = .seconds(5) ... .seconds(15)
    /// `group.consumer.assignment.interval.ms`: the minimum time between two assignments of a consumer group.
    package var consumerAssignmentInterval: Interval = .seconds(1)
    /// `group.consumer.min.assignment.interval.ms` and `group.consumer.max.assignment.interval.ms`: the limits for the
    /// dynamic configuration of a group.
    package var consumerAssignmentIntervalRange: ClosedRange<Interval> = .zero ... .seconds(15)
    /// `group.consumer.max.size`
    package var consumerMemberCountMax = Int(Int32.max)
    /// `group.consumer.assignors`; the first assignor is the default.
    package var assignors: [Assignor] = [.uniform, .range]
    /// `group.consumer.migration.policy`
    package var migrationPolicy = MigrationPolicy.bidirectional
    /// `group.consumer.regex.refresh.interval.ms`
    package var patternRefreshInterval: Interval = .seconds(10 * 60)

    package init() {}
}

// MARK: - Settings of single groups

extension GroupConfiguration {
    var defaultAssignor: Assignor { self.assignors.first ?? .uniform }

    func consumerSessionTimeout(of group: GroupID, _ image: MetadataImage) -> Interval {
        Self.value("consumer.session.timeout.ms", of: group, image, self.consumerSessionTimeoutRange)
            ?? self.consumerSessionTimeout
    }

    func consumerHeartbeatInterval(of group: GroupID, _ image: MetadataImage) -> Interval {
        Self.value("consumer.heartbeat.interval.ms", of: group, image, self.consumerHeartbeatIntervalRange)
            ?? self.consumerHeartbeatInterval
    }

    func consumerAssignmentInterval(of group: GroupID, _ image: MetadataImage) -> Interval {
        let range = self.consumerAssignmentIntervalRange
        if let own = Self.value("consumer.assignment.interval.ms", of: group, image, range) { return own }
        let dynamic = image.dynamicValue(broker: self.brokerID, key: "group.consumer.assignment.interval.ms")
        return dynamic.flatMap(Int64.init).map { .milliseconds(max($0, 0)) } ?? self.consumerAssignmentInterval
    }

    /// The dynamic configuration of the group in milliseconds, limited to the current broker limits.
    private static func value(
        _ key: String, of group: GroupID, _ image: MetadataImage, _ range: ClosedRange<Interval>
    ) -> Interval? {
        let resource = ConfigResource(kind: .group, name: group.text)
        guard let value = image.configurations[resource]?[key].flatMap(Int64.init) else { return nil }
        return min(max(.milliseconds(value), range.lowerBound), range.upperBound)
    }
}
