package import Core
package import Metadata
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
    /// The groups from its token, without `Group:`.
    package var groups: [String] { self.identity.subject.groups }
    /// All that decides about the caller's rights.
    package var subject: Authorizer.Subject { self.identity.resolved(in: self.identity.access.list) }
    package var account: Account { self.identity.account }
    package var address: HostAddress { self.identity.subject.host }
    /// The listener that received the request. For a request that was forwarded to a controller, this is the controller's
    /// listener.
    package var listener: String { self.identity.listener }
    /// Whether the principal authenticated with a delegation token.
    package var isTokenAuthenticated: Bool { self.identity.isTokenAuthenticated }

    /// A group or role with a denial that would not apply to the caller without its groups; nil if there is none.
    package var denierAmongGroups: String? {
        self.identity.isSuperUser ? nil : self.identity.access.list.denier(amongGroupsOf: self.subject)
    }

    /// Whether a node must know groups and roles to authorize the caller.
    var hasMemberships: Bool {
        guard self.groups.isEmpty else { return true }
        return !self.identity.isSuperUser && !self.identity.access.list.roles(of: self.identity.subject).isEmpty
    }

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
    /// The `loginCount` of the connection; nil for a forwarded request.
    private let loginCount: Int?
    /// Authorizes the caller.
    package let access: AccessControl
    let isSuperUser: Bool
    let decisions = Mutex(RecentDecisions())
    private let resolvedSubject: Mutex<Authorizer.Subject>

    package init(
        principal: Principal, groups: [String] = [], address: HostAddress, listener: String,
        isTokenAuthenticated: Bool = false, loginCount: Int? = nil, access: AccessControl
    ) {
        let subject = Authorizer.Subject(
            principal: principal, host: address, groups: groups,
            hasUnknownGroups: isTokenAuthenticated && access.mayHaveGroups(principal))
        self.subject = subject
        self.resolvedSubject = Mutex(subject)
        self.account = Account(of: principal.name)
        self.listener = listener
        self.isTokenAuthenticated = isTokenAuthenticated
        self.loginCount = loginCount
        self.access = access
        self.isSuperUser = access.isSuperUser(principal)
    }

    /// Creates the identity of the authenticated peer of a connection.
    package convenience init(_ connection: Connection, access: AccessControl) {
        guard let address = HostAddress(bytes: connection.peer.addressBytes) else {
            preconditionFailure("an address must have 4 or 16 bytes")
        }
        self.init(
            principal: Principal(connection.principal), groups: connection.principal.groups, address: address,
            listener: connection.listenerName,
            isTokenAuthenticated: connection.principal.usesToken, loginCount: connection.loginCount, access: access)
    }

    func isOf(_ connection: Connection) -> Bool { self.loginCount == connection.loginCount }

    /// The subject, whose groups and roles are looked up only once for each state of the ACLs.
    func resolved(in list: AccessControlList) -> Authorizer.Subject {
        self.resolvedSubject.withLock { subject in
            subject.resolve(in: list)
            return subject
        }
    }
}

extension Principal {
    init(_ peer: PeerPrincipal) { self.init(type: Self.userType, name: peer.name) }
}
