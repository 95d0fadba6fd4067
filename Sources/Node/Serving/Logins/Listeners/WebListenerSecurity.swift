package import Configuration
package import Core
import Metadata
package import Networking
package import System

/// An authenticated user of a management listener.
package struct WebLogin: Hashable, Sendable {
    package enum Method: String, Hashable, Sendable {
        case password, bearer, certificate, anonymous, oidc
    }

    /// What must still hold for the login to count.
    enum Basis: Hashable {
        /// The connection, or a password in the static configuration.
        case constant
        case scram(ScramFunction, ScramKeys)
        case delegationToken(id: String)
        case bearer(expiry: Timestamp)
    }

    package let principal: PeerPrincipal
    package let method: Method
    let basis: Basis

    /// The login of a connection on a listener without SASL.
    package init(certified principal: PeerPrincipal) {
        self.init(principal, principal == .anonymous ? .anonymous : .certificate, .constant)
    }

    /// The login of a single sign-on.
    package init(_ grant: SignOnGrant) {
        self.init(PeerPrincipal(name: grant.user, groups: grant.groups), .oidc, .bearer(expiry: grant.expiry))
    }

    init(_ principal: PeerPrincipal, _ method: Method, _ basis: Basis) {
        self.principal = principal
        self.method = method
        self.basis = basis
    }

    /// When the OAuth token or the single sign-on expires; nil for other logins.
    package var expiry: Timestamp? {
        guard case .bearer(let expiry) = self.basis else { return nil }
        return expiry
    }

    /// The login without its secrets, for `WebListenerSecurity.login(claims:)` on any broker.
    package var claims: JSONValue {
        let basis: JSONValue.Member =
            switch self.basis {
            case .constant: JSONValue.Member(name: "constant", value: .boolean(true))
            case .scram(let function, _): JSONValue.Member(name: "scram", value: .integer(Int64(function.rawValue)))
            case .delegationToken(let id): JSONValue.Member(name: "token", value: .string(id))
            case .bearer(let expiry): JSONValue.Member(name: "expiry", value: .integer(expiry.rawValue))
            }
        let members: [JSONValue.Member] = [
            JSONValue.Member(name: "user", value: .string(self.principal.name)),
            JSONValue.Member(name: "groups", value: .array(self.principal.groups.map { JSONValue.string($0) })),
            JSONValue.Member(name: "method", value: .string(self.method.rawValue)), basis,
        ]
        return JSONValue.object(members)
    }
}

/// The security of a Kafka listener, applied to HTTP: its TLS, limits, address rules and users. Thread-safe.
package struct WebListenerSecurity: Sendable {
    /// The ways to log in.
    package let methods: [WebLogin.Method]
    /// Nil if the listener has no single sign-on.
    package let signOn: SignOnSettings?
    private let configuration: ListenerConfiguration
    /// Nil without SASL.
    private let policy: LoginPolicy?
    private let addresses: AddressCheck
    private let metrics: LoginMetrics
    private let network: Network

    /// The time for the TLS handshake.
    private static let handshakeMax = Interval.seconds(10)
    /// How long a client may be silent between requests or within a body, or leave a response unread.
    private static let idleMax = Interval.seconds(60)

    /// Reads keys and certificates.
    ///
    /// - Parameters:
    ///   - listener: one of `apus.management.listeners`.
    ///   - network: serves its connections.
    ///   - kafka: the network of the Kafka listener with that name.
    package init(
        _ listener: ListenerEndpoint, _ security: ListenerSecurity, on network: Network, kafka: Network,
        credentials: ScramCredentials, metrics registry: MetricRegistry
    ) throws(StartError) {
        try security.checkExposure(ofManagement: listener)
        let usesSASL = listener.securityProtocol.usesSASL
        let isForClients = security.configuration.listeners.isForClients(listener)
        let addresses = security.addresses.check(
            at: AddressGuard.Place(
                listener: listener.name, isForClients: isForClients, network: network, metrics: registry))
        var configuration = try ListenerConfiguration(listener, security)
        configuration.security = listener.securityProtocol.usesTLS ? .ssl : .plaintext
        let denial = security.denial(by: addresses)
        // With SASL, each request has its own user.
        configuration.denial = { denial($0, usesSASL ? nil : $1) }
        configuration.budget = ConnectionLimit(
            security.configuration.management.connectionsMax, within: security.connections.ofBroker)
        configuration.handshakeMax = Self.handshakeMax
        configuration.idleMax = Self.idleMax
        self.configuration = configuration
        self.addresses = addresses
        self.network = network
        self.metrics = LoginMetrics(
            registry: registry, listener: listener.name, log: security.log, clock: network.loops.loops[0].clock)
        self.policy = usesSASL ? try security.policy(of: listener, on: kafka, credentials: credentials) : nil
        self.signOn = usesSASL ? security.signOn : nil
        if usesSASL {
            // The policy may have OAUTHBEARER only for `apus login`, whose tokens are not for pasting.
            let names = ConfigValue.entries(security.configuration.value("sasl.enabled.mechanisms", listener: listener))
            var methods: [WebLogin.Method] = []
            if names.contains(where: { $0 != Mechanism.oauthBearer.rawValue }) { methods.append(.password) }
            if names.contains(Mechanism.oauthBearer.rawValue) { methods.append(.bearer) }
            if security.signOn?.redirectURLs.isEmpty == false { methods.append(.oidc) }
            self.methods = methods
        } else {
            self.methods =
                switch try security.clientAuthentication(on: listener) {
                case .none: [.anonymous]
                case .requested: [.certificate, .anonymous]
                case .required: [.certificate]
                }
        }
    }

    /// Whether requests carry credentials. Otherwise the user is that of the connection.
    package var usesSASL: Bool { self.policy != nil }

    /// `connection.failed.authentication.delay.ms`
    package var failureDelay: Interval { self.policy?.failureDelay ?? .zero }

    /// Why the cluster is not ready for single sign-on; nil if it is.
    package var signOnRefusal: String? {
        self.policy.flatMap { $0.credentials.metadata.current.image.kafkaRefusal }
    }

    /// Binds the address.
    package func listen(_ server: HTTPServer) throws(StartError) -> Networking.Listener {
        do throws(ListenError) {
            return try Networking.Listener(
                self.configuration, network: self.network, handler: server, observer: self.metrics)
        } catch {
            throw StartError(.listener, "apus.management.listeners: \(error)")
        }
    }

    // MARK: Logins

    /// The user of SCRAM or PLAIN with this password, or the owner of the delegation token with this id and HMAC. It takes
    /// milliseconds, so do not call it on a loop.
    package func login(user: String, password: String) -> WebLogin? {
        guard let policy = self.policy, self.methods.contains(.password) else { return nil }
        precondition(!SignOnName.isReserved(user), "the user of basic authentication has no colon")
        for entry in policy.entries {
            if let login = entry.passwords?.login(user: user, password: password) {
                return WebLogin(PeerPrincipal(name: login.name), .password, .constant)
            }
            if let function = entry.mechanism.scram, let keys = policy.credentials.keys(of: user, function),
                keys.match(password: password, function)
            {
                return WebLogin(PeerPrincipal(name: user), .password, .scram(function, keys))
            }
        }
        // A token also stands in for Kerberos, which browsers and HTTP clients rarely have.
        guard policy.entries.contains(where: { $0.mechanism.scram != nil || $0.mechanism == .gssapi }),
            let token = policy.credentials.token(user, .sha256),
            token.credential.keys.match(password: password, .sha256)
        else { return nil }
        return WebLogin(PeerPrincipal(name: token.owner, usesToken: true), .password, .delegationToken(id: user))
    }

    /// The subject of an OAuth token. It checks a signature, so do not call it on a loop.
    ///
    /// - Throws: if the token is valid, but its name or its groups cannot be used.
    package func login(bearer token: String, now: Timestamp) throws(LoginFailure) -> WebLogin? {
        guard let policy = self.policy, let rules = policy.entries.compactMap(\.bearer).first,
            let login = try rules.check(Array(token.utf8)[...], now: now), let expiry = login.expiry
        else { return nil }
        if let failure = policy.refusal(of: login) { throw failure }
        let principal = PeerPrincipal(name: login.name, groups: login.groups)
        return WebLogin(principal, login.isSignedOn ? .oidc : .bearer, .bearer(expiry: expiry))
    }

    /// The login that `claims` describe, with the user's present credential. It authenticates no one: the caller must check a
    /// signature of the claims and of the login's fingerprint.
    package func login(claims: JSONValue) -> WebLogin? {
        guard let user = claims["user"]?.string, let groups = claims["groups"]?.strings,
            let method = WebLogin.Method(rawValue: claims["method"]?.string ?? "")
        else { return nil }
        var principal = PeerPrincipal(name: user, groups: groups)
        if claims["constant"] != nil { return WebLogin(principal, method, .constant) }
        if let expiry = claims["expiry"]?.integer {
            return WebLogin(principal, method, .bearer(expiry: Timestamp(expiry)))
        }
        if let id = claims["token"]?.string {
            principal.usesToken = true
            return WebLogin(principal, method, .delegationToken(id: id))
        }
        guard let number = claims["scram"]?.integer, let function = ScramFunction(rawValue: Int8(clamping: number)),
            let keys = self.policy?.credentials.keys(of: user, function)
        else { return nil }
        return WebLogin(principal, method, .scram(function, keys))
    }

    /// A secret text that changes with the password of a login; empty for a login without one.
    package func fingerprint(of login: WebLogin) -> String {
        switch login.basis {
        case .scram(_, let keys): return keys.fingerprint
        case .delegationToken, .bearer: return ""
        case .constant:
            let passwords: PlainPasswords? = self.policy?.entries.compactMap(\.passwords).first
            let hash: [UInt8] = passwords?.fingerprint(of: login.principal.name) ?? []
            return String(hexadecimalOf: hash)
        }
    }

    /// Whether the credential of a login is unchanged and has not expired. It takes a lookup.
    package func isCurrent(_ login: WebLogin, now: Timestamp) -> Bool {
        switch login.basis {
        case .constant: true
        case .scram(let function, let keys): self.policy?.credentials.keys(of: login.principal.name, function) == keys
        case .delegationToken(let id): self.policy?.credentials.token(id, .sha256).map { now < $0.expiry } ?? false
        case .bearer(let expiry): now < expiry
        }
    }

    /// Whether the address lists of its account allow a user on this connection. A denial is logged.
    package func admits(_ login: WebLogin, on connection: Connection) -> Bool {
        self.addresses.refusal(of: connection.peer, user: login.principal.name) == nil
    }

    /// Counts a login.
    package func noteSuccess() { self.metrics.succeeded(isRenewal: false) }

    /// Counts and logs a failed login. `reason` must not contain what the client has sent.
    package func noteFailure(on connection: Connection, _ reason: String) { self.metrics.refused(connection, reason) }
}

extension ListenerSecurity {
    /// Throws if other machines could use a management listener without TLS or without a login. Resolves its host.
    package func checkExposure(ofManagement listener: ListenerEndpoint) throws(StartError) {
        let security = listener.securityProtocol
        let authenticates = try self.clientAuthentication(on: listener) == .required || security.usesSASL
        if (security.usesTLS && authenticates) || self.configuration.management.allowsInsecure { return }
        if !listener.isOnAllInterfaces {
            do throws(ResolutionError) {
                let addresses = try AddressResolver.resolve(host: listener.host, port: listener.port)
                if addresses.map(\.canonicalHost).allSatisfy({ $0.hasPrefix("127.") || $0 == "::1" }) { return }
            } catch {
                throw StartError(.listener, "apus.management.listeners: \(error)")
            }
        }
        let missing = [security.usesTLS ? nil : "TLS", authenticates ? nil : "authentication"].compactMap(\.self)
        throw StartError(
            .listener,
            "apus.management.listeners: \(listener) has no \(missing.joined(separator: " and no ")). Name a listener with "
                + "SASL_SSL or with ssl.client.auth=required, use a loopback address such as 127.0.0.1, or set "
                + "apus.management.allow.insecure=true")
    }

    fileprivate func clientAuthentication(
        on listener: ListenerEndpoint
    ) throws(StartError) -> TLSConfiguration.ClientAuthentication {
        guard listener.securityProtocol.usesTLS else { return .none }
        return try TLSSettings(configuration: self.configuration, listener: listener).tls().clientAuthentication
    }
}
