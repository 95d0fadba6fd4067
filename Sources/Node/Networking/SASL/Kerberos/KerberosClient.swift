/// The Kerberos credentials of this process for connections to other nodes.
package struct KerberosLogin: Sendable {
    let keys: KerberosKeys
    /// The first part of the principals of the servers, usually `kafka`.
    let serviceName: String
    /// Tickets from a keytab are kept in memory, and all connections use them. The library renews them after half of
    /// their lifetime.
    private let cache: String?

    package init(_ keys: KerberosKeys, serviceName: String) {
        self.keys = keys
        self.serviceName = serviceName
        self.cache = keys.usesKeytab ? "MEMORY:apus-\(UInt64.random(in: 0...UInt64.max))" : keys.ticketCache
    }

    /// Blocks on the KDC if the tickets are missing or old.
    func credential() throws(LoginFailure) -> KerberosCredential {
        try KerberosCredential(self.keys, isService: false, cache: self.cache)
    }
}

/// The client side of GSSAPI (RFC 4752).
///
/// Transitions: beginning -> authenticating -> waiting for the security layers -> ended.
struct KerberosClient: Sendable {
    private enum State {
        case beginning
        case authenticating(KerberosContext, KerberosCredential)
        case waitingForLayers(KerberosContext)
        case ended
    }

    private let login: KerberosLogin
    private let host: String
    private var state = State.beginning

    init(_ login: KerberosLogin, host: String) {
        self.login = login
        self.host = host
    }

    var hasEnded: Bool { if case .ended = self.state { true } else { false } }

    /// May block on the KDC.
    mutating func answer(_ challenge: [UInt8]) throws(LoginFailure) -> [UInt8]? {
        let state = self.state
        self.state = .ended
        switch state {
        case .beginning:
            return try self.authenticate(KerberosContext(), try self.login.credential(), [])
        case .authenticating(let context, let credential):
            return try self.authenticate(context, credential, challenge)
        case .waitingForLayers(let context):
            guard let layers = try context.unwrap(challenge).first, layers & KerberosServer.noLayer[0] != 0 else {
                throw LoginFailure("the server requires a GSSAPI security layer")
            }
            return try context.wrap(KerberosServer.noLayer)
        case .ended:
            return nil
        }
    }

    private mutating func authenticate(
        _ context: KerberosContext, _ credential: KerberosCredential, _ challenge: [UInt8]
    ) throws(LoginFailure) -> [UInt8] {
        let (token, isComplete) = try context.initiate(challenge, to: self.login.serviceName, on: self.host, credential)
        self.state = isComplete ? .waitingForLayers(context) : .authenticating(context, credential)
        return token
    }
}
