/// Why a group rebalances, for the metrics. The log has the details.
package enum RebalanceCause: String, CaseIterable, Sendable {
    case memberJoined = "member joined"
    /// A member changed its topics or its assignors, or a member of a streams group its process or endpoint.
    case subscriptionChanged = "subscription changed"
    /// The leader of a classic group joined again, usually because partitions were added to a topic.
    case leaderRejoined = "leader rejoined"
    /// Subscribed topics were created, deleted or extended, or partitions of a share group became ready.
    case topicsChanged = "topics changed"
    case memberLeft = "member left"
    /// A member was silent for longer than its session timeout, or did not take part in a rebalance.
    case memberExpired = "member expired"
    /// The heartbeat of a member of a share group is overdue, or has arrived after all.
    case memberOverdue = "member overdue"
    /// The group changed from the consumer protocol to the classic protocol.
    case protocolChanged = "protocol changed"
    /// The number of standby replicas of a streams group was changed.
    case configChanged = "config changed"
    /// The coordinator could not store an assignment or the state of a share group, or found more members than `group.max.size`.
    case coordinator = "coordinator"
}
