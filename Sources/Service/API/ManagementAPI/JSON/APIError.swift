package import Client
package import Core

/// Why a request has failed, as the client sees it.
package struct APIError: Error, Equatable, Sendable, CustomStringConvertible {
    package var status: Int
    /// The `error_code` of Confluent's REST v3: the status, optionally followed by two digits.
    package var code: Int
    /// The cause and the remedy, without the field.
    package var reason: String
    /// The parameter or the member of the body that is at fault, such as `configs[0].name`.
    package var field: String?
    /// The error of the Kafka request that has failed.
    package var kafkaError: ErrorCode?
    /// Whether the message is only the reason, because clients compare it.
    package var isVerbatim = false

    package init(status: Int, code: Int? = nil, _ reason: String, field: String? = nil, kafkaError: ErrorCode? = nil) {
        self.status = status
        self.code = code ?? status
        self.reason = reason
        self.field = field
        self.kafkaError = kafkaError
    }

    package var description: String { self.message }

    package static func invalid(_ reason: String, field: String? = nil) -> APIError {
        APIError(status: 400, reason, field: field)
    }

    package static func denied(_ reason: String) -> APIError { APIError(status: 403, code: 40301, reason) }

    package static func notFound(_ reason: String, field: String? = nil) -> APIError {
        APIError(status: 404, reason, field: field)
    }

    package static func conflict(_ reason: String) -> APIError { APIError(status: 409, reason) }

    package static func unavailable(_ reason: String) -> APIError { APIError(status: 503, code: 50301, reason) }

    /// The error for a code of Kafka's protocol.
    package init(_ error: ErrorCode, _ reason: String) {
        let (status, code): (Int, Int) =
            switch error {
            case .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
                .transactionalIDAuthorizationFailed, .delegationTokenAuthorizationFailed, .delegationTokenOwnerMismatch,
                .delegationTokenRequestNotAllowed:
                (403, 40301)
            case .unknownTopicOrPartition, .unknownTopicID: (404, 40403)
            case .groupIDNotFound, .transactionalIDNotFound, .delegationTokenNotFound, .resourceNotFound,
                .brokerIDNotRegistered, .controllerIDNotRegistered, .voterNotFound:
                (404, 404)
            case .nonEmptyGroup, .groupSubscribedToTopic, .reassignmentInProgress, .unknownMemberID, .duplicateVoter:
                (409, 409)
            case .messageTooLarge, .recordListTooLarge: (413, 413)
            case .throttlingQuotaExceeded: (429, 429)
            case .unknownServerError: (500, 50002)
            case .brokerNotAvailable: (503, 50301)
            case .corruptMessage: (400, 40002)
            default: error.isRetriable ? (503, 50301) : (400, 40002)
            }
        self.init(status: status, code: code, reason, kafkaError: error)
    }

    /// The error for anything that a handler throws.
    package init(_ error: any Error) {
        self =
            (error as? APIError) ?? (error as? any APIErrorConvertible)?.apiError
            ?? (error is CancellationError
                ? .unavailable("the request was cancelled") : APIError(status: 500, "\(error)"))
    }

    /// The field and the reason.
    package var message: String {
        guard let field = self.field, !self.isVerbatim else { return self.reason }
        return "\(field): \(self.reason)"
    }

    /// The same with only a code and a message. The registry's own messages name no field.
    var plain: APIError {
        APIError(status: self.status, code: self.code, self.code > 42200 ? self.reason : self.message)
    }

    /// The error of the value that contains the faulty one.
    ///
    /// - Parameter part: the name of a member, or an index in brackets.
    package func inside(_ part: String) -> APIError {
        var error = self
        error.field = part + (self.field.map { $0.utf8.first == UInt8(ascii: "[") ? $0 : ".\($0)" } ?? "")
        return error
    }
}

/// An error that a handler may throw.
package protocol APIErrorConvertible: Error {
    var apiError: APIError { get }
}

extension ClientError: APIErrorConvertible {
    package var apiError: APIError {
        switch self.code {
        case .refused(let code): APIError(code, self.message)
        case .invalidArgument: .invalid(self.message)
        case .unsupported: APIError(.unsupportedVersion, self.message)
        case .malformed: APIError(status: 502, self.message)
        case .timedOut, .unauthenticated, .disconnected, .closed, .system: .unavailable(self.message)
        }
    }
}
