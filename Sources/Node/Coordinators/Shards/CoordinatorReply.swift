package import ApusCore

/// The result of a request to a coordinator.
package enum CoordinatorReply<Answer: Sendable>: Sendable {
    case answer(Answer)
    /// This broker is not the coordinator (NOT_COORDINATOR), it is still loading the log
    /// (COORDINATOR_LOAD_IN_PROGRESS), or the records could not be appended or were not committed in time.
    case refused(ErrorCode)
}
