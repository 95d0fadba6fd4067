import ApusCore
import ClusterMetadata
package import Configuration
import EventLoop
package import Networking
package import Serving
import Synchronization
package import Telemetry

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
    /// By listener name.
    let policies = Mutex<[String: LoginPolicy]>([:])
    private let state: Mutex<State>

    private struct State {
        /// The configuration including dynamic changes.
        var configuration: BrokerConfiguration
        /// The TLS contexts in use, which `reload` updates.
        var given: [Given] = []
    }

    private final class Given: Sendable {
        let listener: ListenerEndpoint
        let side: TLSContextSource.Side
        let source: TLSContextSource
        /// Locked during a reload, so that an older reload cannot replace a newer one. Event loops never lock it.
        let files: Mutex<StoreFiles>

        init(listener: ListenerEndpoint, side: TLSContextSource.Side, source: TLSContextSource, files: StoreFiles) {
            self.listener = listener
            self.side = side
            self.source = source
            self.files = Mutex(files)
        }
    }

    /// - Parameter audit: the log of denied connections.
    package init(configuration: BrokerConfiguration, log: Logger, audit: Logger) throws(StartError) {
        self.configuration = configuration
        self.log = log
        self.connections = try ConnectionLimits(configuration, log: log)
        self.addresses = try AddressGuard(configuration, log: audit)
        self.state = Mutex(State(configuration: configuration))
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
        let tls = try TLSSettings(configuration: self.configuration, listener: listener).tls()
        do throws(TLSError) {
            let files = StoreFiles(tls)
            let source = try TLSContextSource(tls, side: side)
            self.state.withLock { $0.given.append(Given(listener: listener, side: side, source: source, files: files)) }
            return source
        } catch {
            throw StartError(.listener, "listener \(listener.name): \(error)")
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
    /// Reads the files of all TLS contexts again, for new connections. If they are invalid, the current ones remain in
    /// use. Blocks on the disk.
    func reload() {
        for given in self.contexts { self.readAnew(given, checksIdentity: false) }
    }

    /// Logs that the reload was rejected because the queue for blocking work is full.
    func refuseReload() {
        self.log.error("cannot reload keys and certificates because the work queue is full; try again", [:])
    }

    /// Whether `delta` may change the security configuration of this node.
    func isAffected(by delta: MetadataDelta) -> Bool {
        delta.changedConfigurations.contains(.broker(self.configuration.nodeID))
            && self.state.withLock { !$0.given.isEmpty }
    }

    /// The dynamic configuration of this node has changed. Reads all files again, even if their paths are unchanged. As
    /// in Kafka, a certificate with another subject or without the previous alternative names is rejected. Blocks on
    /// the disk.
    func take(_ image: MetadataImage) {
        var layers = self.configuration.layers
        layers.dynamicBroker = image.configurations[.broker(self.configuration.nodeID)] ?? [:]
        layers.dynamicDefault = image.configurations[.defaultBroker] ?? [:]
        do throws(ConfigurationError) {
            let configuration = try BrokerConfiguration(layers)
            self.state.withLock { $0.configuration = configuration }
        } catch {
            self.log.error("invalid dynamic configuration of this node", ["error": LogValue(error.message)])
            return
        }
        for given in self.contexts { self.readAnew(given, checksIdentity: true) }
    }

    private static let fileCheckInterval = Interval.seconds(2)

    /// Reloads changed files on `pool` from now on, with the same checks as `take`. Called on the loop.
    func watchFiles(on loop: EventLoop, pool: BlockingPool) {
        guard !self.contexts.isEmpty else { return }
        _ = loop.schedule(after: Self.fileCheckInterval) { [weak self] in
            guard let self else { return }
            let isAccepted = pool.submit {
                for given in self.contexts where given.files.withLock({ $0.takeChange() }) {
                    self.readAnew(given, checksIdentity: true)
                }
                // The next check is scheduled only now, so that a stuck disk occupies at most one thread.
                loop.execute { self.watchFiles(on: loop, pool: pool) }
            }
            if !isAccepted { self.watchFiles(on: loop, pool: pool) }
        }
    }

    private var contexts: [Given] { self.state.withLock { $0.given } }

    private func mayReplace(_ old: CertificateFacts?, by new: CertificateFacts?, on listener: String) -> Bool {
        let subjectMayChange = self.configuration.settings.boolean("ssl.allow.dn.changes")
        let namesMayGo = self.configuration.settings.boolean("ssl.allow.san.changes")
        guard let old, let new, !old.isReplaceable(by: new, subjectMayChange: subjectMayChange, namesMayGo: namesMayGo)
        else { return true }
        self.log.error(
            "certificate not replaced, because the new one has another subject or lacks alternative names",
            ["listener": LogValue(listener), "old": LogValue(old.subject), "new": LogValue(new.subject)])
        return false
    }

    private func readAnew(_ given: Given, checksIdentity: Bool) {
        let name = given.listener.name
        let side = given.side == .server ? "server" : "client"
        do {
            let isReplaced = try given.files.withLock { files throws -> Bool in
                let configuration = self.state.withLock { $0.configuration }
                let tls = try TLSSettings(configuration: configuration, listener: given.listener).tls()
                files = StoreFiles(tls)
                return try given.source.reload(tls) { !checksIdentity || self.mayReplace($0, by: $1, on: name) }
            }
            guard isReplaced else { return }
            self.log.info("reloaded keys and certificates", ["listener": LogValue(name), "side": LogValue(side)])
        } catch {
            given.files.withLock { $0.retryLater() }
            self.log.error(
                "cannot reload keys and certificates; the current ones remain in use",
                ["listener": LogValue(name), "side": LogValue(side), "error": LogValue("\(error)")])
        }
    }
}

// MARK: Expiry

extension ListenerSecurity {
    private static let warningDays: Int64 = 30
    private static let dayMilliseconds: Int64 = 86_400_000

    /// Logs a warning, now and once a day, for certificates that expire within 30 days. Called on the loop.
    func watchExpiry(on loop: EventLoop) {
        let servers = self.state.withLock { $0.given.filter { $0.side == .server } }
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
        let prefersIPv4 = JavaOption.value(of: "java.net.preferIPv4Stack", in: ListenerSecurity.javaOptions) == "true"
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
