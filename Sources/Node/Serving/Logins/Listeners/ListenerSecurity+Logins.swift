package import Configuration
import Core
package import Networking
import Synchronization
package import System
import Wire

extension ListenerSecurity {
    /// Binds a listener. `handler` receives the requests of authenticated clients.
    package func listen(
        _ listener: ListenerEndpoint, on network: Network, credentials: ScramCredentials,
        metrics registry: MetricRegistry, handler: any FrameHandler
    ) throws(StartError) -> Networking.Listener {
        var configuration = try ListenerConfiguration(listener, self)
        let isController = self.configuration.listeners.isController(listener)
        configuration.budget = isController ? self.connections.ofController : self.connections.ofBroker
        if isController {
            configuration.peers = .nodes
        } else if listener.name == self.configuration.listeners.interBrokerName {
            // Clients often use it too, even if the broker has other listeners.
            configuration.peers = .clientsAndNodes
        }
        configuration.requestMemory =
            isController ? self.connections.memoryOfController : self.connections.memoryOfBroker
        if let tls = configuration.tls {
            registry.gauge(
                "apus_certificate_expiry_seconds", "Expiry of the listener's certificate as a Unix time in seconds.",
                ["listener": listener.name]
            ) { (tls.certificate?.expiry.rawValue).map { Double($0) / 1000 } ?? 0 }
        }
        let addresses = self.addresses.check(
            at: AddressGuard.Place(
                listener: listener.name, isForClients: self.configuration.listeners.isForClients(listener),
                network: network, metrics: registry))
        configuration.denial = self.denial(by: addresses)
        let metrics = LoginMetrics(
            registry: registry, listener: listener.name, log: self.log, clock: network.loops.loops[0].clock)
        var handler = handler
        var authenticator: (any FrameHandler)?
        if listener.securityProtocol.usesSASL {
            let policy = try self.policy(of: listener, on: network, credentials: credentials)
            let logins = LoginHandler(
                policy, versions: handler, threads: network.serverLogins, metrics: metrics, addresses: addresses)
            authenticator = logins
            handler = SessionGate(logins, next: handler, metrics: metrics)
        }
        do throws(ListenError) {
            return try Networking.Listener(
                configuration, network: network, handler: handler, authenticator: authenticator, observer: metrics)
        } catch {
            throw StartError(.listener, "listener \(listener.name): \(error)")
        }
    }

    /// The logins of a listener with SASL, which the management listeners with its name share. Blocks the first time.
    func policy(
        of listener: ListenerEndpoint, on network: Network, credentials: ScramCredentials
    ) throws(StartError) -> LoginPolicy {
        if let known = self.policies.withLock({ $0[listener.name] }) { return known }
        let tokens = BearerConfiguration(
            configuration: self.configuration, listener: listener, javaOptions: JavaOption.ofProcess,
            threads: network.downloads, loop: network.loops.loops[0], log: self.log, metadata: credentials.metadata)
        let policy = try LoginPolicy(
            listener, self.configuration, file: try LoginFile.ofProcess(), credentials: credentials,
            signOn: self.signOn
        ) { module throws(StartError) in try tokens.rules(module) }
        self.policies.withLock { $0[listener.name] = policy }
        return policy
    }

    /// The credentials of this node for a listener with that name on other nodes; nil if the listener does not use
    /// SASL.
    ///
    /// The credentials are those of the listener's JAAS entry for the mechanism.
    package func login(to name: String, clock: NodeClock) throws(StartError) -> ClientLogin? {
        let listeners = self.configuration.listeners
        guard let security = listeners.securityProtocols[name], security.usesSASL else { return nil }
        let isController = listeners.controllerNames.contains(name)
        let key = isController ? "sasl.mechanism.controller.protocol" : "sasl.mechanism.inter.broker.protocol"
        let text = self.configuration.settings.string(key) ?? ""
        guard let mechanism = Mechanism.allCases.first(where: { $0.rawValue == text }) else {
            let served = Mechanism.allCases.map(\.rawValue).joined(separator: ", ")
            throw StartError(.listener, "\(key) is \(text); for listener \(name) use one of \(served)")
        }
        let listener = ListenerEndpoint(name: name, host: "", port: 0, securityProtocol: security)
        let file = try LoginFile.ofProcess()
        let module: LoginModule?
        do throws(ConfigurationError) {
            module = try self.configuration.loginModule(
                listener: listener, mechanism: mechanism.rawValue, className: mechanism.loginModule, file: file)
        } catch {
            throw StartError(.listener, "listener \(name): \(error)")
        }
        if mechanism == .oauthBearer {
            let bearer = BearerLoginConfiguration(
                configuration: self.configuration, listener: listener, options: module?.options ?? [:],
                javaOptions: JavaOption.ofProcess, clock: clock, log: self.log)
            return ClientLogin(try bearer.login())
        }
        guard let module else { throw StartError.missingLogin(listener, mechanism) }
        if mechanism == .gssapi {
            return ClientLogin(try KerberosConfiguration(self.configuration, listener).login(module))
        }
        guard let user = module.options["username"], let password = module.options["password"] else {
            throw StartError(
                .listener,
                "listener \(name): the JAAS entry for \(mechanism.rawValue) needs a username and a password, which "
                    + "nodes use to authenticate to each other")
        }
        self.ownUsers.withLock { _ = $0.insert(ExactText(user)) }
        return ClientLogin(mechanism, user: user, password: password)
    }

    /// Throws if the listener lacks the users for PLAIN, or the expected claims for OAUTHBEARER. Blocks on the disk.
    package func checkLogins(of listener: ListenerEndpoint) throws(StartError) {
        guard listener.securityProtocol.usesSASL else { return }
        let file = try LoginFile.ofProcess()
        let mechanisms = ConfigValue.entries(self.configuration.value("sasl.enabled.mechanisms", listener: listener))
        if mechanisms.contains(Mechanism.oauthBearer.rawValue) {
            try BearerConfiguration.checkClaims(of: listener, in: self.configuration)
        }
        guard mechanisms.contains(Mechanism.plain.rawValue) else { return }
        let module: LoginModule?
        do throws(ConfigurationError) {
            module = try self.configuration.loginModule(
                listener: listener, mechanism: Mechanism.plain.rawValue, className: Mechanism.plain.loginModule,
                file: file)
        } catch {
            throw StartError(.listener, "listener \(listener.name): \(error)")
        }
        if module == nil { throw StartError.missingLogin(listener, .plain) }
    }
}
