package import Core
package import Messages
package import Metadata
import Networking

extension Request {
    /// Whether the client may use the APIs for delegation tokens at all.
    ///
    /// As in Kafka, it must have authenticated, and not with a token: otherwise a stolen token could be replaced forever.
    /// For a forwarded request, the broker has checked the connection.
    package var mayUseTokenAPIs: Bool {
        guard !self.caller.isTokenAuthenticated else { return false }
        if let envelope = self.envelope { return !envelope.isForBroker || self.caller.principal != .anonymous }
        return switch self.connection.security {
        case .plaintext: false
        case .ssl: self.caller.principal != .anonymous
        case .saslPlaintext, .saslSSL: true
        }
    }
}

extension CreateDelegationTokenRequest {
    /// A response without a token.
    package func refused(with error: ErrorCode, requester: Principal) -> CreateDelegationTokenResponse {
        let owner = self.owner(or: requester)
        var response = CreateDelegationTokenResponse(error: error)
        response.principalType = owner.type
        response.principalName = owner.name
        response.tokenRequesterPrincipalType = requester.type
        response.tokenRequesterPrincipalName = requester.name
        response.issueTimestampMs = -1
        response.expiryTimestampMs = -1
        response.maxTimestampMs = -1
        return response
    }
}

extension CreateDelegationTokenRequest: RefusableRequest {}

extension RenewDelegationTokenRequest: RefusableRequest {
    package func refused(with error: ErrorCode) -> RenewDelegationTokenResponse {
        var response = RenewDelegationTokenResponse(error: error)
        response.expiryTimestampMs = -1
        return response
    }
}

extension ExpireDelegationTokenRequest: RefusableRequest {
    package func refused(with error: ErrorCode) -> ExpireDelegationTokenResponse {
        var response = ExpireDelegationTokenResponse(error: error)
        response.expiryTimestampMs = -1
        return response
    }
}

extension DescribeDelegationTokenRequest: RefusableRequest {}
