package import Core

/// The result of a request to a coordinator.
package enum CoordinatorReply<Answer: Sendable>: Sendable {
    case answer(Answer)
    /// This broker is not the coordinator (NOT_COORDINATOR), it is still loading the log
    /// (COORDINATOR_LOAD_IN_PROGRESS), or the records could not be appended or were not committed in time.
    case refused(ErrorCode)
}

extension ErrorCode {
    /// The error for the caller if a coordinator could not append records. Callers do not expect the errors of logs.
    var ofCoordinator: ErrorCode {
        switch self {
        case .unknownTopicOrPartition, .notEnoughReplicas, .notEnoughReplicasAfterAppend, .requestTimedOut:
            .coordinatorNotAvailable
        case .notLeaderOrFollower, .kafkaStorageError: .notCoordinator
        case .messageTooLarge, .recordListTooLarge, .invalidFetchSize: .unknownServerError
        default: self
        }
    }
}
