import Core
import Messages

/// SaslHandshake (17) 0-1 and SaslAuthenticate (36) 0-2 when authentication is not possible: on listeners without SASL,
/// and on authenticated connections that cannot re-authenticate now.
enum LateLoginHandlers {
    static var apis: [ServedAPI] {
        [
            ServedAPI(.saslHandshake, SaslHandshakeRequest.validVersions) { request in
                _ = try request.decode(SaslHandshakeRequest.self)
                request.respond(SaslHandshakeResponse(error: .illegalSASLState))
            },
            ServedAPI(.saslAuthenticate, SaslAuthenticateRequest.validVersions) { request in
                _ = try request.decode(SaslAuthenticateRequest.self)
                var response = SaslAuthenticateResponse(error: .illegalSASLState)
                response.errorMessage = "SaslAuthenticate request received after successful authentication"
                request.respond(response)
            },
        ]
    }
}
