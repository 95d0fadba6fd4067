package import Configuration
import Core
package import Networking
package import Serving
import Synchronization
package import System

/// Serves the console and the management API on `apus.management.listeners`.
package final class ManagementServer: NodeComponent {
    /// What the listeners serve. All are called on the loop, and must not block.
    package struct Content: Sendable {
        /// A file of the console; nil if there is none.
        let file: @Sendable (_ path: String) -> (contentType: String, bytes: [UInt8])?
        /// Answers an authenticated request of the API.
        let api: @Sendable (HTTPExchange, Caller) -> Void
        /// Answers an authenticated GET or HEAD below `/iceberg`.
        let catalog: @Sendable (HTTPExchange, Caller, CatalogScope) -> Void

        package init(
            file: @escaping @Sendable (_ path: String) -> (contentType: String, bytes: [UInt8])?,
            api: @escaping @Sendable (HTTPExchange, Caller) -> Void,
            catalog: @escaping @Sendable (HTTPExchange, Caller, CatalogScope) -> Void
        ) {
            self.file = file
            self.api = api
            self.catalog = catalog
        }
    }

    private let listeners: [(socket: Networking.Listener, requests: ManagementListener, url: String)]
    private let network: Network
    private let hashing: BlockingPool
    private let catalogKeys: CatalogKeys
    private let log: Logger

    /// Binds the listeners.
    ///
    /// - Parameters:
    ///   - network: has one loop, which serves all their connections.
    ///   - kafka: the network of the broker's listeners.
    package init(
        configuration: BrokerConfiguration, network: Network, kafka: Network, security: ListenerSecurity,
        credentials: ScramCredentials, access: AccessControl, calls: NodeCalls, metadata: PublishedMetadata,
        content: Content, log: Logger, metrics: MetricRegistry
    ) throws(StartError) {
        let (management, plan, loop) = (configuration.management, configuration.listeners, network.loops.loops[0])
        let site = SitePolicy(
            listenerHosts: (plan.advertised + management.listeners).map(\.host), configuredHosts: management.hosts)
        let hashing = try Self.hashingPool(on: loop, capacity: management.connectionsMax)
        var rules = HTTPRules()
        rules.responseHeaders = SitePolicy.responseHeaders
        rules.allBodiesBytesMax = configuration.memory[.httpRequests]
        rules.allResponsesBytesMax = configuration.memory[.httpResponses]
        let memory = HTTPBodyMemory(rules: rules)
        let catalogKeys = CatalogKeys(calls: calls, metadata: metadata, loop: loop)
        var listeners: [(socket: Networking.Listener, requests: ManagementListener, url: String)] = []
        do throws(StartError) {
            for endpoint in management.listeners {
                let security = try WebListenerSecurity(
                    endpoint, security, on: network, kafka: kafka, credentials: credentials, metrics: metrics)
                let logins = RequestLogins(security, loop: loop, hashing: hashing)
                let requests = ManagementListener(
                    nodeID: configuration.nodeID, site: site, logins: logins,
                    catalog: CatalogLogins(listener: endpoint.name, logins: logins, keys: catalogKeys, loop: loop),
                    loop: loop, access: access, content: content, log: log)
                let socket = try security.listen(HTTPServer(rules: rules, memory: memory) { requests.serve($0) })
                listeners.append(
                    (socket, requests, "\(endpoint.securityProtocol.usesTLS ? "https" : "http")://\(socket.address)/"))
            }
        } catch {
            hashing.stop()
            throw error
        }
        self.listeners = listeners
        self.network = network
        self.hashing = hashing
        self.catalogKeys = catalogKeys
        self.log = log
    }

    /// One thread, so that clients that guess passwords take one processor at most.
    private static func hashingPool(on loop: EventLoop, capacity: Int) throws(StartError) -> BlockingPool {
        if let host = loop.clock.host { return BlockingPool(host: host) }
        do {
            return try BlockingPool(threadCount: 1, capacity: capacity, name: "web-login")
        } catch {
            throw StartError(.system, "cannot create the node's threads: \(error)")
        }
    }

    package func start() {
        for listener in self.listeners {
            listener.socket.start()
            self.log.info("serving the console and the management API", ["url": LogValue(listener.url)])
        }
    }

    package func brokerServes() {
        self.catalogKeys.brokerServes()
        for listener in self.listeners { listener.requests.isServing.store(true, ordering: .relaxed) }
    }

    package func stop(completion: @escaping @Sendable () -> Void) {
        for listener in self.listeners { listener.socket.stop() }
        self.network.closeAll()
        // Stopping the pool waits for its thread.
        let isQueued = self.network.blocking.submit {
            self.hashing.stop()
            completion()
        }
        if !isQueued { completion() }
    }

    package func abandon() {
        for listener in self.listeners { listener.socket.abandon() }
        self.hashing.stop()
    }
}
