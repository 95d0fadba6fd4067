package import Core

/// How a member of a classic group handles the error of a coordinator's response.
package enum GroupErrorAction: Hashable, Sendable {
    case proceed
    /// Retry with the same coordinator after the backoff.
    case retry
    /// Retry with the new coordinator.
    case findCoordinator
    /// The group is rebalancing. The member may commit its offsets first.
    case rejoin
    /// The group has completed a rebalance without this member, which rejoins with its member id.
    case rejoinLate
    /// The member was removed from the group, and rejoins as a new member.
    case rejoinAsNew
    /// The error is permanent.
    case fail

    package init(_ code: ErrorCode) {
        switch code {
        case .noError: self = .proceed
        case .notCoordinator, .coordinatorNotAvailable, .networkException, .brokerNotAvailable: self = .findCoordinator
        case .rebalanceInProgress: self = .rejoin
        case .illegalGeneration: self = .rejoinLate
        case .unknownMemberID: self = .rejoinAsNew
        default: self = code.isRetriable ? .retry : .fail
        }
    }
}
