package import ApusCore
package import Authorization
package import Networking
import Synchronization

/// The client that sent a request. For a forwarded request, this is the original client, not the broker.
package struct Caller: Sendable {
    /// The identity, which all requests of a connection share.
    package let identity: CallerIdentity
    /// The client id of the request header; nil if it is null.
    package let clientID: String?

    package init(identity: CallerIdentity, clientID: String?) {
        self.identity = identity
        self.clientID = clientID
    }

    package var principal: Principal { self.identity.subject.principal }
    package var account: Account { self.identity.account }
    package var address: HostAddress { self.identity.subject.host }
    /// The listener that received the request. For a request that was forwarded to a controller, this is the controller's
    /// listener.
    package var listener: String { self.identity.listener }
    /// Whether the principal authenticated with a delegation token.
    package var isTokenAuthenticated: Bool { self.identity.isTokenAuthenticated }

    /// Logs a change by an operation of the management API that is not a Kafka request.
    package func noteChange(of resource: String, through operation: String, failure: String?) {
        self.identity.access.audit.note(resource, through: operation, failure: failure, by: self.identity)
    }
}

/// The part of a caller that is the same for all requests of a connection, with cached authorization results.
package final class CallerIdentity: Sendable {
    let subject: Authorizer.Subject
    let account: Account
    let listener: String
    let isTokenAuthenticated: Bool
    /// The principal of the connection; nil for a forwarded request.
    private let peer: PeerPrincipal?
    /// Authorizes the caller.
    package let access: AccessControl
    let isSuperUser: Bool
    let decisions = Mutex(RecentDecisions())

    package init(
        principal: Principal, address: HostAddress, listener: String, isTokenAuthenticated: Bool = false,
        peer: PeerPrincipal? = nil, access: AccessControl
    ) {
        self.subject = Authorizer.Subject(principal: principal, host: address)
        self.account = Account(of: principal.name)
        self.listener = listener
        self.isTokenAuthenticated = isTokenAuthenticated
        self.peer = peer
        self.access = access
        self.isSuperUser = access.isSuperUser(principal)
    }

    /// Creates the identity of the authenticated peer of a connection.
    package convenience init(_ connection: Connection, access: AccessControl) {
        guard let address = HostAddress(bytes: connection.peer.addressBytes) else {
            preconditionFailure("an address must have 4 or 16 bytes")
        }
        self.init(
            principal: Principal(connection.principal), address: address, listener: connection.listenerName,
            isTokenAuthenticated: connection.principal.usesToken, peer: connection.principal, access: access)
    }

    func isOf(_ connection: Connection) -> Bool { self.peer == connection.principal }
}

extension Principal {
    init(_ peer: PeerPrincipal) { self.init(type: Self.userType, name: peer.name) }
}
