package import Core

/// A group in the report of its coordinator.
package struct CoordinatedGroup: Hashable, Sendable {
    package var id: String
    package var type: String
    /// As in ListGroups.
    package var state: String
    package var protocolType: String
    package var members: Int
    /// In the last ten minutes.
    package var rebalances: Int
    package var lastRebalance: Rebalance?
    /// Nil if the coordinator has too many to report them.
    package var commits: [ReportedCommit]?
    /// The topics with positions to which none of its members subscribes. `CoordinatedGroups` encodes them.
    package var leftTopics: [String] = []
    /// Of a `RedriveGroup`: the letters from here up to the committed offset are settled, and the one before is not.
    package var settledFrom: [LogPlace] = []

    package init(
        id: String, type: String, state: String, protocolType: String, members: Int, rebalances: Int,
        lastRebalance: Rebalance?, commits: [ReportedCommit]?
    ) {
        self.id = id
        self.type = type
        self.state = state
        self.protocolType = protocolType
        self.members = members
        self.rebalances = rebalances
        self.lastRebalance = lastRebalance
        self.commits = commits
    }
}

/// A coordinator's answer. The left topics and `settledFrom` follow all groups in the payload.
package struct CoordinatedGroups: Equatable, Sendable {
    package var groups: [CoordinatedGroup]

    package init(_ groups: [CoordinatedGroup]) { self.groups = groups }
}

/// A committed offset.
package struct ReportedCommit: Hashable, Sendable {
    package var position: LogPlace
    package var time: Timestamp

    package init(position: LogPlace, time: Timestamp) {
        self.position = position
        self.time = time
    }
}

/// An offset in a partition, from which a leader is asked to measure its log.
package struct LogPlace: Hashable, Sendable {
    package var partition: TopicIDPartition
    package var offset: Offset

    package init(partition: TopicIDPartition, offset: Offset) {
        self.partition = partition
        self.offset = offset
    }
}

/// A leader's answer about some `LogPlace`s, in their order.
package struct UnreadLogs: Equatable, Sendable {
    package var logs: [UnreadLog?]

    package init(_ logs: [UnreadLog?]) { self.logs = logs }
}

/// Why a group rebalanced.
package struct Rebalance: Hashable, Sendable {
    package var time: Timestamp
    /// The generation or the group epoch that it leads to.
    package var epoch: Int32
    package var cause: String
    /// Names the member, if one caused it.
    package var reason: String
    /// In milliseconds; nil if it is unknown.
    package var duration: Int64?

    package init(time: Timestamp, epoch: Int32, cause: String, reason: String, duration: Int64?) {
        self.time = time
        self.epoch = epoch
        self.cause = cause
        self.reason = reason
        self.duration = duration
    }
}
