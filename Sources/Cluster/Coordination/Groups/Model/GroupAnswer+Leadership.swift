import Core
import Messages

extension GroupAnswer {
    /// Whether the answer of a replaced coordinator would harm the client: it is a final error, or tells offsets.
    var needsLeadership: Bool {
        switch self {
        case .join(let response): response.errorCode.endsMember
        case .sync(let response): response.errorCode.endsMember
        case .heartbeat(let response): response.errorCode.endsMember
        case .consumerHeartbeat(let response, _): response.errorCode.endsMember
        case .shareHeartbeat(let response): response.errorCode.endsMember
        case .streamsHeartbeat(let response, _): response.errorCode.endsMember
        case .leave(let response): response.errorCode.isFinal || response.members.contains(where: \.errorCode.isFinal)
        case .describeGroup(let group): group.errorCode.isFinal || group.groupState == "Dead"
        case .describeConsumerGroup(let group): group.errorCode.isFinal
        case .describeShareGroup(let group): group.errorCode.isFinal
        case .describeStreamsGroup(let group): group.errorCode.isFinal
        case .fetchOffsets, .listSharePartitions: true
        // Without records, such a change was refused or has found nothing to change.
        case .commitOffsets, .commitTransactionOffsets, .deleteOffsets, .deleteGroup, .alterShareOffsets,
            .deleteShareOffsets:
            true
        case .listGroups, .resolvePatterns, .shareMemberDisconnected, .shareStateChanged: false
        }
    }
}

extension ErrorCode {
    /// Whether a member stops or gives up its partitions. The two exceptions are steps of each rebalance.
    fileprivate var endsMember: Bool { self.isFinal && self != .rebalanceInProgress && self != .memberIDRequired }
}
