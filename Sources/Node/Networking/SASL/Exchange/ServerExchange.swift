package import Core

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
