package import Client
package import Configuration
import Core
import Networking
package import Serving
import Synchronization
package import System

/// Makes the Kafka clients of a broker's services. They run on the service loop and connect to the inter-broker listener.
/// Thread-safe.
package final class ServiceClients: NodeComponent {
    package let runtime: ClientRuntime
    private let configuration: BrokerConfiguration
    private let peers: PeerAccess
    /// The clients that `withClient` has taken back, on any loop, the oldest first.
    private let idle = Mutex<[Idle]>([])

    private struct Idle {
        let caller: CallerKey
        let client: ClusterClient
        let since: Instant
    }

    /// The client id of the management API's users, for quotas and logs.
    package static let userClientID = "apus-management"
    /// An idle client keeps a connection to each broker that it has used.
    private static let idleCountMax = 64
    private static let idleMax = Interval.seconds(30)
    /// A client never forgets a topic, so one that is always in use would collect all that have ever existed.
    private static let trackedCountMax = 1000

    package init(on loop: ServiceLoop, configuration: BrokerConfiguration, peers: PeerAccess) {
        self.runtime = ClientRuntime(sharing: loop.network)
        self.configuration = configuration
        self.peers = peers
    }

    /// The service loop.
    package var loop: EventLoop { self.runtime.loop }

    /// A client that acts as this broker. Its owner closes it.
    package func makeClient(id: String) -> ClusterClient {
        ClusterClient(self.clientConfiguration(id: id), runtime: self.runtime)
    }

    /// A client that acts as `caller`. Its owner closes it.
    package func makeClient(as caller: Caller, on runtime: ClientRuntime? = nil) -> ClusterClient {
        var configuration = self.clientConfiguration(id: Self.userClientID)
        configuration.sender = caller.key
        return ClusterClient(configuration, runtime: runtime ?? self.runtime)
    }

    /// Lends `body` a client that acts as `caller`, with open connections if the caller has had one recently.
    ///
    /// `body` may close the client, for example to end a waiting fetch. It must not give it to a producer or consumer.
    ///
    /// - Parameter runtime: nil for that of the service loop.
    package func withClient<Value, Failure: Error>(
        as caller: Caller, on runtime: ClientRuntime? = nil, _ body: (ClusterClient) async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let key = caller.key
        let loop = runtime?.loop ?? self.loop
        let known = self.idle.withLock { idle in
            idle.lastIndex { $0.client.loop === loop && $0.caller == key }.map { idle.remove(at: $0).client }
        }
        let client = known ?? self.makeClient(as: caller, on: runtime)
        defer { loop.execute { self.takeBack(client, of: key) } }
        return try await body(client)
    }

    private func takeBack(_ client: ClusterClient, of caller: CallerKey) {
        // A request that was given up would delay those of the next borrower.
        guard client.isAtRest, client.trackedCount <= Self.trackedCountMax else { return client.close() }
        let entry = Idle(caller: caller, client: client, since: client.loop.now)
        let oldest = self.idle.withLock { idle in
            idle.append(entry)
            return idle.count > Self.idleCountMax ? idle.removeFirst() : nil
        }
        oldest?.client.close()
    }

    private func closeIdle(before end: Instant) {
        let expired = self.idle.withLock { idle in
            defer { idle.removeAll { $0.since < end } }
            return idle.filter { $0.since < end }
        }
        for entry in expired { entry.client.close() }
    }

    private func sweep() {
        self.closeIdle(before: self.loop.now - Self.idleMax)
        _ = self.loop.schedule(after: Self.idleMax) { [weak self] in self?.sweep() }
    }

    private func clientConfiguration(id: String) -> ClientConfiguration {
        let own = self.configuration.listeners.advertised.filter { $0.name == self.peers.listener }
        var client = ClientConfiguration(bootstrapServers: own.map { BootstrapServer(host: $0.host, port: $0.port) })
        client.prefersBootstrapServers = true
        client.clientID = id
        client.tls = self.peers.tls
        client.login = self.peers.login
        return client
    }

    package func start() { self.loop.execute { self.sweep() } }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.closeIdle(before: .distantFuture)
        completion()
    }

    package func abandon() { self.idle.withLock { $0 = [] } }
}
