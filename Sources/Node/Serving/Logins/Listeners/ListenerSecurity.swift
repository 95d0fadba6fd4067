package import Configuration
package import Core
import Metadata
package import Networking
import Synchronization
package import System

/// The TLS and SASL configuration and the connection limits of a node's listeners, and the security of its connections
/// to other nodes.
///
/// Keys and certificates are read at startup, by `reload`, and after changes of their files or of the node's dynamic
/// configuration. Existing connections are not affected.
package final class ListenerSecurity: Sendable {
    /// The static configuration.
    let configuration: BrokerConfiguration
    let log: Logger
    let connections: ConnectionLimits
    package let addresses: AddressGuard
    /// Nil without single sign-on.
    let signOn: SignOnSettings?
    /// By listener name.
    let policies = Mutex<[String: LoginPolicy]>([:])
    /// The names with which this node logs in to others.
    let ownUsers = Mutex<Set<ExactText>>([])
    private let state: Mutex<State>
    /// Locked during a reload, so that an older reload cannot replace a newer one. A stuck disk can hold it for ever.
    private let reloading = Mutex(())
    /// The files from which config providers have read TLS configs; nil until the first check. Event loops never lock it.
    private let providerFiles = Mutex<StoreFiles?>(nil)

    private struct State {
        /// The static configuration and the dynamic TLS configs.
        var layers: ConfigLayers
        /// Counts the changes of `layers`.
        var version = 0
        /// The version that the TLS contexts have.
        var loadedVersion = 0
        /// The end of the metadata log at the start, until the node has applied it. Earlier images have older configs.
        var stored: (endOffset: Offset, lastEpoch: LeaderEpoch)?
        var contexts: [TLSInUse] = []
    }

    /// - Parameter audit: the log of denied connections.
    package init(configuration: BrokerConfiguration, log: Logger, audit: Logger) throws(StartError) {
        self.configuration = configuration
        self.log = log
        self.connections = try ConnectionLimits(configuration, log: log)
        self.addresses = try AddressGuard(configuration, log: audit)
        self.signOn = try SignOnSettings.read(configuration)
        self.state = Mutex(State(layers: configuration.layers))
    }

    /// The TLS context of a listener of this node; nil if it does not use TLS.
    func server(_ listener: ListenerEndpoint) throws(StartError) -> TLSContextSource? {
        try self.context(listener, side: .server)
    }

    /// The TLS context for connections to a listener with that name on other nodes; nil if it does not use TLS.
    package func client(_ name: String) throws(StartError) -> TLSContextSource? {
        let security = self.configuration.listeners.securityProtocols[name] ?? .plaintext
        return try self.context(
            ListenerEndpoint(name: name, host: "", port: 0, securityProtocol: security), side: .client)
    }

    private func context(
        _ listener: ListenerEndpoint, side: TLSContextSource.Side
    ) throws(StartError) -> TLSContextSource? {
        guard listener.securityProtocol.usesTLS else { return nil }
        let context = try TLSInUse(listener, side: side, configuration: self.configuration)
        self.state.withLock { $0.contexts.append(context) }
        return context.source
    }

    /// Refuses a connection by its address, and then by the user of its certificate.
    func denial(by addresses: AddressCheck) -> @Sendable (SocketAddress, String?) -> CloseReason? {
        let hasSignOn = self.signOn != nil
        return { peer, user in
            if hasSignOn, let user, SignOnName.isReserved(user) {
                return CloseReason.authenticationFailed(SignOnName.refusal)
            }
            return addresses.refusal(of: peer, user: user)
        }
    }

    /// Maps a certificate subject to a principal name for this listener.
    func principalName(_ listener: ListenerEndpoint) throws(StartError) -> @Sendable (String) -> String? {
        let key = "ssl.principal.mapping.rules"
        do throws(PrincipalMapping.RuleError) {
            let mapping = try PrincipalMapping(self.configuration.value(key, listener: listener) ?? "DEFAULT")
            return { mapping.name(of: $0) }
        } catch {
            throw StartError(.listener, "listener \(listener.name): \(listener.configPrefix)\(key): \(error.message)")
        }
    }
}

// MARK: Reloading

extension ListenerSecurity {
    /// Reads the files of all TLS contexts and of their config providers again, for new connections. Invalid ones do not
    /// replace the current ones. Blocks on the disk.
    func reload() {
        self.reloading.withLock { _ in
            let isComplete = self.resolveVariables()
            self.reload(self.contexts, checksIdentity: false, logsSuccess: isComplete)
        }
    }

    /// Returns false if a TLS config keeps its value, because its provider fails.
    private func resolveVariables(where isWanted: (Property) -> Bool = { _ in true }) -> Bool {
        let providers = ConfigProviders(file: PropertyFile.bytes)
        var entries = self.state.withLock { $0.layers.properties.entries }
        var isComplete = true
        for index in entries.indices where self.reads(entries[index].key) && isWanted(entries[index]) {
            do throws(ConfigurationError) {
                entries[index] = try providers.refreshed(entries[index])
            } catch {
                isComplete = false
                self.log.error(
                    "cannot read a TLS config from its provider; the current value remains in use. Repair the file",
                    ["error": LogValue(error.message)])
            }
        }
        self.state.withLock { [entries] in $0.layers.properties = Properties(entries) }
        return isComplete
    }

    /// Logs that the reload was rejected because the queue for blocking work is full.
    func refuseReload() {
        self.log.error("cannot reload keys and certificates because the work queue is full; try again", [:])
    }

    /// Whether a listener or a connection to other nodes has TLS.
    package var usesTLS: Bool { !self.contexts.isEmpty }

    /// Uses the dynamic configs of this node from its disk, so that its first connections have them. Called once, when
    /// the listeners are bound. Blocks on the disk.
    package func restore(_ dynamic: [String: String], storedUpTo endOffset: Offset, lastEpoch: LeaderEpoch) {
        _ = self.take(dynamic)
        self.state.withLock { $0.stored = (endOffset, lastEpoch) }
        self.reloadIfDue()
    }

    /// Takes the dynamic TLS configs of this node from `publication`. Returns whether it has any, or had any before.
    func follow(_ publication: MetadataPublication) -> Bool {
        let (own, image) = (ConfigResource.broker(self.configuration.nodeID), publication.image)
        let isAffected = self.state.withLock { state in
            guard let stored = state.stored else { return publication.delta.changedConfigurations.contains(own) }
            // A later leader may have replaced the end of the log by a shorter one, which no delta shows.
            if image.lastOffset + 1 >= stored.endOffset || image.lastEpoch > stored.lastEpoch { state.stored = nil }
            return state.stored == nil
        }
        return isAffected && self.take(image.configuration(of: own))
    }

    private func take(_ dynamic: [String: String]) -> Bool {
        let configs = self.layers(with: dynamic).dynamicBroker
        return self.state.withLock { state in
            guard !state.contexts.isEmpty else { return false }
            guard configs != state.layers.dynamicBroker else { return !configs.isEmpty }
            state.layers.dynamicBroker = configs
            state.version += 1
            return true
        }
    }

    /// When it returns, new connections get the configs that `follow` has taken. It waits for the disk, or for another
    /// reload, only if their values have changed.
    func reloadIfDue() {
        func due() -> Int? { self.state.withLock { $0.version == $0.loadedVersion ? nil : $0.version } }
        guard due() != nil else { return }
        self.reloading.withLock { _ in
            guard let version = due() else { return }
            self.reload(self.contexts, checksIdentity: true)
            self.state.withLock { $0.loadedVersion = version }
        }
    }

    /// A config that is set to its current value asks for its file to be read again at once. Blocks on the disk.
    func reloadChangedFiles() {
        let changed = self.contexts.filter { context in context.files.withLock { $0.hasChanged } }
        if !changed.isEmpty { self.reloading.withLock { _ in self.reload(changed, checksIdentity: true) } }
    }

    /// Other dynamic configs are left out, so that an invalid one cannot hold up a change of TLS.
    private func layers(with dynamic: [String: String]) -> ConfigLayers {
        var layers = self.state.withLock { $0.layers }
        layers.dynamicBroker = dynamic.filter { self.reads($0.key) }
        return layers
    }

    private static let fileCheckInterval = Interval.seconds(2)

    /// Reloads changed files on `pool` from now on, with the same checks as `reloadIfDue`. Called on the loop.
    func watchFiles(on loop: EventLoop, pool: BlockingPool) {
        guard !self.contexts.isEmpty else { return }
        _ = loop.schedule(after: Self.fileCheckInterval) { [weak self] in
            guard let self else { return }
            let isAccepted = pool.submit {
                self.reloadChangedProviders()
                let changed = self.contexts.filter { context in context.files.withLock { $0.takeChange() } }
                if !changed.isEmpty { self.reloading.withLock { _ in self.reload(changed, checksIdentity: true) } }
                // The next check is scheduled only now, so that a stuck disk occupies at most one thread.
                loop.execute { self.watchFiles(on: loop, pool: pool) }
            }
            if !isAccepted { self.watchFiles(on: loop, pool: pool) }
        }
    }

    /// A Secret of Kubernetes has the key and the certificate in two files, which only config providers can read.
    private func reloadChangedProviders() {
        let before: [Property] = self.state.withLock { $0.layers.properties.entries }
        let hasChanged = self.providerFiles.withLock { files -> Bool in
            if files == nil {
                let paths: [String] = before.filter { self.reads($0.key) }.flatMap { ConfigProviders.paths(of: $0) }
                files = StoreFiles(alreadyRead: paths)
            }
            return files?.takeChange() == true
        }
        guard hasChanged else { return }
        let watched = self.providerFiles.withLock { files -> [String] in files?.paths ?? [] }
        self.reloading.withLock { _ in
            // Opening a pipe again would block with the lock held.
            let isComplete = self.resolveVariables { (property: Property) -> Bool in
                ConfigProviders.paths(of: property).allSatisfy { watched.contains($0) }
            }
            if !isComplete { self.providerFiles.withLock { files -> Void in files?.retryLater() } }
            let after: [Property] = self.state.withLock { $0.layers.properties.entries }
            guard after.map(\.value) != before.map(\.value) else { return }
            self.reload(self.contexts, checksIdentity: true, logsSuccess: isComplete)
        }
    }

    private var contexts: [TLSInUse] { self.state.withLock { $0.contexts } }

    /// Called with the lock `reloading`.
    private func reload(_ contexts: [TLSInUse], checksIdentity: Bool, logsSuccess: Bool = true) {
        let configuration: BrokerConfiguration
        do throws(ConfigurationError) {
            configuration = try BrokerConfiguration(self.state.withLock { $0.layers })
        } catch {
            return self.log.error("invalid dynamic configuration of this node", ["error": LogValue(error.message)])
        }
        for context in contexts {
            let name = LogValue(context.listener.name)
            let side = LogValue(context.side == .server ? "server" : "client")
            let failed = context.reload(configuration, checksIdentity: checksIdentity)
            if failed.isEmpty, logsSuccess {
                self.log.info("reloaded keys and certificates", ["listener": name, "side": side])
            }
            for (part, problem) in failed {
                self.log.error(
                    "cannot reload a part of the TLS settings; the current ones remain in use. Repair its file, or "
                        + "correct its configs with 'apus configs set' or 'apus configs delete'",
                    [
                        "listener": name, "side": side, "part": LogValue(part.rawValue),
                        "error": LogValue(problem.message),
                    ])
            }
        }
    }
}

// MARK: Checking changes

extension ListenerSecurity {
    /// Whether the config `name`, which may have a listener prefix, is one of TLS.
    package func reads(_ name: String) -> Bool {
        TLSSettings.Part(config: ListenerConfig.suffix(of: name) ?? name) != nil
    }

    /// Why this node cannot use the configs `names` as they are in `dynamic`, all its own dynamic configs after a change;
    /// nil if it can. Blocks on the disk.
    package func refusal(ofChanging names: [String], to dynamic: [String: String]) -> String? {
        self.reloadIfDue()
        let configuration: BrokerConfiguration
        do throws(ConfigurationError) {
            configuration = try BrokerConfiguration(self.layers(with: dynamic))
        } catch {
            return error.message
        }
        var changed: [(context: TLSInUse, old: LoadedTLS, new: LoadedTLS)] = []
        for context in self.contexts {
            let parts = context.parts(of: names)
            guard !parts.isEmpty else { continue }
            do throws(TLSInUse.Problem) {
                changed.append((context, context.source.loaded, try context.check(parts, of: configuration)))
            } catch {
                return "Invalid TLS configs for listener \(context.listener.name): \(error.message)"
            }
        }
        // Nodes change one after the other, so the new settings must work with the current ones of the others.
        for client in changed where client.context.side == .client {
            let name = client.context.listener.name
            guard let server = changed.first(where: { $0.context.side == .server && $0.context.listener.name == name }),
                client.old.handshakeFailure(with: server.old) == nil,
                let reason = client.old.handshakeFailure(with: server.new)
                    ?? client.new.handshakeFailure(with: server.old)
            else { continue }
            return "Invalid TLS configs for listener \(name): this node and nodes with the current configs could not "
                + "connect to each other (\(reason)). Add a certificate to the trust stores of all nodes before you use "
                + "it, and remove it only when no node uses it."
        }
        return nil
    }
}

// MARK: Expiry

extension ListenerSecurity {
    private static let warningDays: Int64 = 30
    private static let dayMilliseconds: Int64 = 86_400_000

    /// Logs a warning, now and once a day, for certificates that expire within 30 days. Called on the loop.
    func watchExpiry(on loop: EventLoop) {
        let servers = self.state.withLock { $0.contexts.filter { $0.side == .server } }
        guard !servers.isEmpty else { return }
        for given in servers {
            guard let certificate = given.source.certificate else { continue }
            let days = (certificate.expiry - loop.clock.wall) / Self.dayMilliseconds
            guard days < Self.warningDays else { continue }
            self.log.warn(
                days < 0 ? "a certificate has expired" : "a certificate expires soon",
                [
                    "listener": LogValue(given.listener.name), "subject": LogValue(certificate.subject),
                    "days": LogValue(days),
                ])
        }
        _ = loop.schedule(after: .milliseconds(Self.dayMilliseconds)) { [weak self] in self?.watchExpiry(on: loop) }
    }
}

extension ListenerConfiguration {
    /// Converts the listener configuration for Networking.
    package init(_ listener: ListenerEndpoint, _ security: ListenerSecurity) throws(StartError) {
        let configuration = security.configuration
        self.init(name: listener.name, host: listener.host, port: listener.port)
        // A listener for IPv4 and one for IPv6 may share a port (KIP-797).
        let sharesPort = configuration.listeners.listeners.count { $0.port == listener.port && $0.port != 0 } > 1
        let prefersIPv4 = JavaOption.value(of: "java.net.preferIPv4Stack", in: JavaOption.ofProcess) == "true"
        self.isDualStack = !sharesPort && !prefersIPv4
        self.security = listener.securityProtocol
        self.tls = try security.server(listener)
        let principalName = try security.principalName(listener)
        // On a listener with SASL, the principal is the SASL user, regardless of the certificate.
        if !self.security.usesSASL { self.principalName = principalName }
        self.unauthenticatedFrameBytesMax =
            configuration.value("sasl.server.max.receive.size", listener: listener).flatMap { Int($0) }
            ?? Connection.unauthenticatedFrameBytesMax
        self.frameBytesMax = configuration.network.requestBytesMax
        self.idleMax = configuration.network.connectionIdleMax
        self.backlog = Int32(clamping: configuration.network.listenBacklog)
        self.sendBufferBytes = configuration.network.sendBufferBytes.map { Int32(clamping: $0) }
        self.receiveBufferBytes = configuration.network.receiveBufferBytes.map { Int32(clamping: $0) }
    }
}
