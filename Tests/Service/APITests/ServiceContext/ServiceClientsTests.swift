import API
import Client
import Configuration
import Core
import Metadata
import Networking
import Serving
import System
import Testing

struct ServiceClientsTests {
    private static let properties = """
        process.roles=broker,controller
        node.id=1
        controller.quorum.voters=1@localhost:9094
        controller.listener.names=CONTROLLER
        listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9094
        """

    @Test("an idle client is lent again only on its loop, and all loops share the limit of idle clients")
    func idleClients() async throws {
        let configuration = try BrokerConfiguration(properties: try PropertyFile.parse(Self.properties, file: "f"))
        let access = AccessControl(
            configuration: configuration, metadata: PublishedMetadata(), metrics: MetricRegistry(), log: .disabled,
            clock: .system)
        let address = try #require(HostAddress("127.0.0.1"))
        let identity = CallerIdentity(principal: .anonymous, address: address, listener: "PLAINTEXT", access: access)
        let caller = Caller(identity: identity, clientID: nil)
        // No client sends a request, so none connects.
        let other = try ClientRuntime()
        defer { other.stop() }
        let service = try ServiceLoop(try EventLoop(name: "service"), beside: other.network)
        defer { service.abandon() }
        let peers = PeerAccess(network: other.network, listener: "PLAINTEXT", tls: nil, login: nil)
        let clients = ServiceClients(on: service, configuration: configuration, peers: peers)

        /// Borrows `count` clients at once, and returns the first one when all are idle.
        func borrow(_ count: Int, on runtime: ClientRuntime?) async -> ClusterClient {
            let client = await clients.withClient(as: caller, on: runtime) { client in
                if count > 1 { _ = await borrow(count - 1, on: runtime) }
                return client
            }
            await awaitCompletion(ifDropped: ()) { completion in client.loop.execute { completion(()) } }
            return client
        }
        let first = await borrow(1, on: other)
        #expect(first.loop === other.loop)
        #expect(await borrow(63, on: nil).loop === service.loop)
        #expect(await borrow(1, on: other) === first)
        _ = await borrow(64, on: nil)
        #expect(await borrow(1, on: other) !== first)
    }
}
