package import Core
package import Metadata

/// What the share coordinator stores for a share partition. It is also the argument of an operation, which reads only some
/// of the fields.
package struct ShareState: Hashable, Sendable {
    /// Rises when the group coordinator initializes the partition anew. -1 in an argument skips the check.
    package var stateEpoch: Int32
    /// The latest leader that has read the state. -1 in an argument skips the check.
    package var leaderEpoch: LeaderEpoch
    /// All earlier records are finished. -1 until the first leader has applied `share.auto.offset.reset`.
    package var startOffset: Offset
    /// The number of finished offsets from `startOffset` on; -1 if it is unknown.
    package var finishedCount: Int32
    /// Offsets from `startOffset` on that are in no range count as never delivered.
    package var ranges: [DeliveryRange]

    package init(
        stateEpoch: Int32 = -1, leaderEpoch: LeaderEpoch = .unknown, startOffset: Offset = .unknown,
        finishedCount: Int32 = -1, ranges: [DeliveryRange] = []
    ) {
        self.stateEpoch = stateEpoch
        self.leaderEpoch = leaderEpoch
        self.startOffset = startOffset
        self.finishedCount = finishedCount
        self.ranges = ranges
    }
}

/// An operation of the share coordinator on one share partition.
package enum ShareOperation: Hashable, Sendable, CaseIterable {
    /// Replaces the state by a state epoch and a start offset.
    case initialize
    /// Takes a leader epoch, fences earlier leaders, and returns the state.
    case read
    /// Merges the argument into the state.
    case write
    case delete
    /// Returns the state without its ranges.
    case summarize
}

/// The result of a `ShareOperation`.
package struct ShareAnswer: Hashable, Sendable {
    package var error: ErrorCode
    package var message: String?
    package var state: ShareState

    package init(_ state: ShareState = ShareState()) {
        self.error = .noError
        self.state = state
    }

    package init(_ error: ErrorCode, _ message: String? = nil, _ state: ShareState = ShareState()) {
        self.error = error
        self.message = message
        self.state = state
    }

    /// The result of a request without a response, which may still arrive.
    ///
    /// An initialization with a start offset is not retriable: if the repetition came first, the group would begin to read,
    /// and the late request would reset it. The group coordinator tries again in a new state epoch, which fences that request.
    package static func missing(_ operation: ShareOperation, _ argument: ShareState) -> ShareAnswer {
        let mayReset = operation == .initialize && argument.startOffset >= 0
        return ShareAnswer(
            mayReset ? .requestTimedOut : .coordinatorNotAvailable, "the share coordinator has not responded in time")
    }

    /// Whether no coordinator has decided, so that another attempt may succeed. A change may still have been stored.
    package var isRetriable: Bool {
        switch self.error {
        case .notCoordinator, .coordinatorNotAvailable, .coordinatorLoadInProgress, .unknownTopicOrPartition: true
        default: false
        }
    }
}

/// An action of the share coordinator, after the preceding records are committed.
package enum ShareStateEffect: CoordinatorEffect, Equatable {
    case answer(CallID, ShareAnswer)
    /// Each share partition has a snapshot at or after this offset, so the earlier records can be deleted.
    case prune(before: Offset)
    /// The state of so many share partitions was deleted, because their topic does not exist.
    case forgot(count: Int)
    /// An unclean election has lost the records from this offset on, and the state has forgotten them.
    case movedBack(SharePartitionKey, to: Offset)

    package var answer: (call: CallID, answer: ShareAnswer)? {
        guard case .answer(let call, let answer) = self else { return nil }
        return (call, answer)
    }
}
