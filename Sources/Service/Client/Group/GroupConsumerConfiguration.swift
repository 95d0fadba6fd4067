package import Core

/// The configuration of a group member, with the names of Kafka's consumer settings.
package struct GroupConsumerConfiguration: Sendable {
    /// `group.id`.
    package var group: String
    package var topics: [String]
    /// How partitions are read. `reset` also determines the start position of partitions without a committed offset.
    package var consumer = ConsumerConfiguration()
    /// `session.timeout.ms`: the coordinator removes a member without heartbeats after this time.
    package var sessionTimeout = Interval.seconds(45)
    /// `heartbeat.interval.ms`.
    package var heartbeatInterval = Interval.seconds(3)
    /// `max.poll.interval.ms`: how long a rebalance waits for members to rejoin.
    package var rebalanceTimeout = Interval.seconds(300)
    /// `auto.commit.interval.ms`: the interval of offset commits.
    package var commitInterval = Interval.seconds(5)
    /// `retry.backoff.ms`: the wait before a rejected request is sent again.
    package var retryBackoff = Interval.milliseconds(50)
    /// The timeout for the last commit and leaving the group.
    package var leaveMax = Interval.seconds(5)
    /// As the group leader, the member fails if the encoded subscriptions of all members are larger.
    package var groupSubscriptionBytesMax = Int.max
    /// As the group leader, the member fails if the members subscribe to more different topics.
    package var groupTopicsMax = Int.max

    package init(group: String, topics: [String]) {
        self.group = group
        self.topics = topics
    }
}
