import Core
import Messages
import Metadata

/// The changes of share state that the share coordinators are working on, for all groups of a coordinator.
///
/// A topic of a group has one operation at a time, because requests to the share coordinators may overtake each other:
/// a late one would delete or reset a state that is in use. Only an overdue operation is replaced.
///
/// Operations are not in the log. After a change of the coordinator, the next heartbeat initializes the missing
/// partitions, and the clients of the other operations repeat their requests.
struct ShareOperations: Sendable {
    /// The request that waits for an operation, with its response in case of success.
    enum Waiter: Sendable {
        case alterOffsets(CallID, AlterShareGroupOffsetsResponse)
        case deleteOffsets(CallID, DeleteShareGroupOffsetsResponse)
        case deleteGroup(CallID, DeleteGroupsResponse.DeletableGroupResult)

        func succeed(_ turn: inout Turn) {
            switch self {
            case .alterOffsets(let call, let response): turn.answer(call, .alterShareOffsets(response))
            case .deleteOffsets(let call, let response): turn.answer(call, .deleteShareOffsets(response))
            case .deleteGroup(let call, let result): turn.answer(call, .deleteGroup(result))
            }
        }

        func fail(_ refusal: GroupRefusal, _ turn: inout Turn) {
            switch self {
            case .alterOffsets(let call, _):
                var response = AlterShareGroupOffsetsResponse(error: refusal.code)
                response.errorMessage = refusal.message
                turn.answer(call, .alterShareOffsets(response))
            case .deleteOffsets(let call, _):
                var response = DeleteShareGroupOffsetsResponse(error: refusal.code)
                response.errorMessage = refusal.message
                turn.answer(call, .deleteShareOffsets(response))
            case .deleteGroup(let call, var result):
                result.errorCode = refusal.code
                result.errorMessage = refusal.message
                turn.answer(call, .deleteGroup(result))
            }
        }
    }

    struct Operation: Sendable {
        let change: ShareStateChange
        let topics: Set<TopicID>
        /// Nil if a heartbeat started it.
        let waiter: Waiter?
    }

    /// Contains no empty arrays.
    private var running: [GroupID: [Operation]] = [:]

    /// Nothing is sent after the deadline, so it must allow for a commit.
    private static let retryIntervalMin = Interval.seconds(1)

    /// The topics of a group for which no operation may begin.
    func busyTopics(of group: GroupID, _ now: Instant) -> Set<TopicID> {
        Set(self.running[group, default: []].filter { now < $0.change.deadline }.flatMap(\.topics))
    }

    /// Requests a change of topics that are not busy. The turn must have a record, whose offset identifies the change.
    mutating func begin(
        _ action: ShareStateChange.Action, of group: GroupID, for waiter: Waiter?, _ image: MetadataImage,
        _ turn: inout Turn
    ) {
        precondition(!turn.records.isEmpty, "a change of share state is in the log before it is requested")
        let change = ShareStateChange(
            group: group, id: turn.context.appendOffset, action: action, metadataOffset: image.lastOffset,
            deadline: turn.context.now + max(turn.configuration.shareRetryInterval, Self.retryIntervalMin))
        let topics = change.topics
        for overdue in self.running[group, default: []] where !overdue.topics.isDisjoint(with: topics) {
            self.end(overdue.change.id, of: group)?.waiter?.fail(.shareStateFailed(.requestTimedOut), &turn)
        }
        self.running[group, default: []].append(Operation(change: change, topics: topics, waiter: waiter))
        turn.effects.append(.changeShareState(change))
    }

    /// Removes an operation; nil if it was replaced or belongs to an earlier coordinator.
    @discardableResult
    mutating func end(_ id: Offset, of group: GroupID) -> Operation? {
        guard let index = self.running[group]?.firstIndex(where: { $0.change.id == id }) else { return nil }
        let operation = self.running[group]?.remove(at: index)
        if self.running[group]?.isEmpty == true { self.running[group] = nil }
        return operation
    }
}

// Kafka's clients repeat a request after both errors.
extension GroupRefusal {
    static let shareStateBusy = GroupRefusal(
        .coordinatorLoadInProgress, "Another change of the group's offsets is in progress. Try again.")

    static func shareStateFailed(_ error: ErrorCode) -> GroupRefusal {
        GroupRefusal(
            .coordinatorNotAvailable,
            "The share coordinators did not complete the change (\(error)). Check that all partitions of "
                + "__share_group_state have a leader and enough replicas in sync, and try again.")
    }
}
