import Synchronization

/// The credentials of this process for connections to other nodes. Shared by the connections, so that the SCRAM keys
/// are derived only once.
package final class ClientLogin: Sendable, CustomStringConvertible {
    package let mechanism: Mechanism
    /// The user name, or the Kerberos principal.
    package let user: String
    private let credentials: Credentials
    /// Whether the user is the id of a delegation token and the password its HMAC.
    let isToken: Bool
    private let derived = Mutex<Derived?>(nil)

    private enum Credentials {
        case password(String)
        case kerberos(KerberosLogin)
        case bearer(BearerLogin)
        case bearerMessage([UInt8])
    }

    private struct Derived {
        let salt: [UInt8]
        let iterations: Int32
        let saltedPassword: [UInt8]
    }

    package init(_ mechanism: Mechanism, user: String, password: String, isToken: Bool = false) {
        precondition(Mechanism.withPassword.contains(mechanism), "\(mechanism) does not use passwords")
        self.mechanism = mechanism
        self.user = user
        self.credentials = .password(password)
        self.isToken = isToken
    }

    package init(_ kerberos: KerberosLogin) {
        self.mechanism = .gssapi
        self.user = kerberos.keys.principal ?? "the owner of the ticket cache"
        self.credentials = .kerberos(kerberos)
        self.isToken = false
    }

    package convenience init(_ bearer: BearerLogin) { self.init(bearer: .bearer(bearer)) }

    private init(bearer credentials: Credentials) {
        self.mechanism = .oauthBearer
        self.user = "the subject of the token"
        self.credentials = credentials
        self.isToken = false
    }

    /// The credentials for one authentication that does not wait for the issuer of tokens. This call may wait for it.
    package func withCurrentToken() throws(LoginFailure) -> ClientLogin {
        guard case .bearer(let login) = self.credentials else { return self }
        return ClientLogin(bearer: .bearerMessage(try login.message()))
    }

    /// Ends the error for a rejected password that is not ASCII.
    static let encodingAdvice =
        #"; if Java took this password from a properties file in UTF-8, escape each byte: \u00c3\u00bc for ü"#

    /// Whether the user and the password are the same in UTF-8 and ISO-8859-1.
    var isASCII: Bool {
        guard case .password(let password) = self.credentials else { return true }
        return (self.user + password).allSatisfy(\.isASCII)
    }

    package var description: String { "\(self.mechanism.rawValue) as \(self.user)" }

    /// Starts an authentication to the server on `host`.
    package func begin(host: String) -> ClientExchange {
        switch self.credentials {
        case .kerberos(let login):
            return ClientExchange(state: .kerberos(KerberosClient(login, host: host)))
        case .bearer(let login):
            return ClientExchange(state: login.readyMessage.map { .bearerMessage($0) } ?? .bearer(login))
        case .bearerMessage(let message):
            return ClientExchange(state: .bearerMessage(message))
        case .password(let password):
            guard let function = self.mechanism.scram else {
                return ClientExchange(state: .plain(Array("\0\(self.user)\0\(password)".utf8)))
            }
            let client = ScramClient(function, login: self, password: password, nonce: ScramNonce.random())
            return ClientExchange(state: .scram(client))
        }
    }

    /// The first call for a salt takes milliseconds.
    func saltedPassword(
        _ function: ScramFunction, _ password: String, salt: [UInt8], iterations: Int32
    ) -> [UInt8] {
        let known = self.derived.withLock { $0 }
        if let known, known.salt == salt, known.iterations == iterations { return known.saltedPassword }
        let salted = function.saltedPassword(password, salt: salt, iterations: iterations)
        self.derived.withLock { $0 = Derived(salt: salt, iterations: iterations, saltedPassword: salted) }
        return salted
    }
}

/// The client side of an authentication.
package struct ClientExchange: Sendable {
    enum State {
        case plain([UInt8])
        case scram(ScramClient)
        case kerberos(KerberosClient)
        case bearer(BearerLogin)
        case bearerMessage([UInt8])
        case bearerSent
        case ended
    }

    var state: State

    /// Whether the next `answer` may wait for a KDC or for the issuer of tokens.
    package var mayWaitForNetwork: Bool {
        switch self.state {
        case .kerberos, .bearer: true
        case .plain, .scram, .bearerMessage, .bearerSent, .ended: false
        }
    }

    /// Whether the server answers the last token with one of its own. Only the end of Kerberos has none.
    package var awaitsToken: Bool {
        if case .kerberos(let client) = self.state { !client.hasEnded } else { true }
    }

    /// The response to `challenge`, which is empty for the first message. Returns nil if the server is authenticated
    /// and the exchange is complete. May take milliseconds, and with Kerberos up to a minute if no KDC responds.
    package mutating func answer(_ challenge: [UInt8]) throws(LoginFailure) -> [UInt8]? {
        switch self.state {
        case .plain(let token):
            self.state = .ended
            return token
        case .scram(var client):
            let token = try client.answer(challenge)
            self.state = token == nil ? .ended : .scram(client)
            return token
        case .kerberos(var client):
            let token = try client.answer(challenge)
            self.state = token == nil ? .ended : .kerberos(client)
            return token
        case .bearer(let login):
            self.state = .bearerSent
            return try login.message()
        case .bearerMessage(let message):
            self.state = .bearerSent
            return message
        case .bearerSent:
            // A challenge is an error status. The server fails the authentication after the acknowledgement.
            self.state = .ended
            return challenge.isEmpty ? nil : [1]
        case .ended:
            return nil
        }
    }
}
