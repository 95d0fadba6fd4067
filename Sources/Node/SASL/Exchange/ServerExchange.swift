package import ApusCore

/// An authenticated client.
package struct LoggedIn: Hashable, Sendable {
    package var name: String
    /// When the credentials expire; nil if they do not.
    package var expiry: Timestamp?
    /// Whether the client authenticated with a delegation token of the user.
    package var usesToken: Bool

    package init(name: String, expiry: Timestamp? = nil, usesToken: Bool = false) {
        self.name = name
        self.expiry = expiry
        self.usesToken = usesToken
    }
}

/// A failed authentication. Contains nothing that the client sent.
package struct LoginFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The message for the client; nil for a general message about invalid credentials.
    package var answer: String?
    /// The message for the log.
    package var description: String

    package init(_ description: String, answer: String? = nil) {
        self.description = description
        self.answer = answer
    }
}

/// The result of processing a client's token.
package enum ServerStep: Hashable, Sendable {
    /// The client must respond to this challenge.
    case challenge([UInt8])
    /// The client is authenticated. The token completes the exchange; nil if the client expects none.
    case success(LoggedIn, [UInt8]?)
    case failure(LoginFailure)
}

/// The server side of an authentication.
package enum ServerExchange: Sendable {
    case plain(PlainPasswords)
    case scram(ScramServer)
    case bearer(BearerServer)
    case kerberos(KerberosServer)

    /// Whether `receive` may block on the disk.
    package var mayBlock: Bool {
        switch self {
        case .kerberos: true
        case .plain, .scram, .bearer: false
        }
    }

    /// The failure that the last challenge has announced to the client; nil if it has not.
    package var announcedFailure: LoginFailure? {
        switch self {
        case .bearer(let server): server.failure
        case .plain, .scram, .kerberos: nil
        }
    }

    /// Processes the next token of the client. Must not be called after a success or a failure.
    ///
    /// - Parameter now: the wall clock, for credentials that expire.
    package mutating func receive(_ token: [UInt8], now: Timestamp) -> ServerStep {
        switch self {
        case .plain(let passwords):
            return passwords.check(token)
        case .scram(var server):
            defer { self = .scram(server) }
            return server.receive(token)
        case .bearer(var server):
            defer { self = .bearer(server) }
            return server.receive(token, now: now)
        case .kerberos(var server):
            defer { self = .kerberos(server) }
            return server.receive(token)
        }
    }
}
