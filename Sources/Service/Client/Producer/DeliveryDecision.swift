package import Core

/// The result of one attempt to store a batch.
package enum AttemptResult: Hashable, Sendable {
    case answered(ErrorCode)
    /// The connection was closed before a response.
    case lost

    /// Whether a replica may have stored the batch although it was not acknowledged.
    package var mayBeStored: Bool {
        guard case .answered(let code) = self else { return true }
        return !Self.certainRefusals.contains(code)
    }

    /// Errors that a leader returns only before an append. Others can occur after it, such as NOT_LEADER_OR_FOLLOWER
    /// when a leader is replaced while it waits for its followers.
    private static let certainRefusals: Set<ErrorCode> = [
        .messageTooLarge, .recordListTooLarge, .corruptMessage, .invalidRecord, .invalidTimestamp, .notEnoughReplicas,
        .invalidTopicException, .topicAuthorizationFailed, .clusterAuthorizationFailed, .unsupportedCompressionType,
        .unsupportedForMessageFormat, .invalidRequiredAcks, .outOfOrderSequenceNumber, .unknownProducerID,
        .invalidProducerEpoch, .unknownTopicID, .policyViolation, .throttlingQuotaExceeded, .unsupportedVersion,
        .producerFenced,
    ]

    package var code: ErrorCode {
        switch self {
        case .answered(let code): code
        case .lost: .networkException
        }
    }
}

/// What to do after an attempt.
package enum DeliveryDecision: Hashable, Sendable {
    case stored
    /// Retry with the same bytes when there is a leader.
    case retry(refreshesLeaders: Bool)
    /// Retry with a new producer epoch: the sequence number is no longer valid, and no attempt was stored.
    case restamp
    case refused
    case unknown

    /// - Parameters:
    ///   - wasUncertain: whether an earlier attempt may have been stored.
    ///   - isExpired: whether the delivery timeout has passed.
    package init(_ result: AttemptResult, wasUncertain: Bool, isIdempotent: Bool, isExpired: Bool) {
        let isUncertain = wasUncertain || result.mayBeStored
        let end: DeliveryDecision = isUncertain ? .unknown : .refused
        switch result {
        case .answered(.noError):
            self = .stored
        case .answered(.duplicateSequenceNumber) where isIdempotent:
            self = .stored
        case .answered(.outOfOrderSequenceNumber), .answered(.unknownProducerID), .answered(.invalidProducerEpoch):
            self = isIdempotent && !isUncertain && !isExpired ? .restamp : end
        case .lost:
            self = isExpired ? end : .retry(refreshesLeaders: true)
        case .answered(let code):
            guard !isExpired, code.isRetriable, code != .corruptMessage else {
                self = end
                return
            }
            switch code {
            case .notEnoughReplicas, .notEnoughReplicasAfterAppend, .requestTimedOut, .throttlingQuotaExceeded:
                self = .retry(refreshesLeaders: false)
            default:
                self = .retry(refreshesLeaders: true)
            }
        }
    }
}
