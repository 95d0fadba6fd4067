import Core
import Messages
import Metadata
import Networking
import Synchronization
import System
import Wire

/// Finds out once whether an advertised address answers.
///
/// It sends ApiVersions, which needs no login. At a listener with TLS it only connects, because a broker has neither the
/// trust store nor the certificate of the clients.
final class AddressProbe: OutgoingHandler {
    private let speaks: Bool
    private let completion: Mutex<(@Sendable (String?) -> Void)?>

    static let timeout = Interval.seconds(3)

    /// The addresses for clients. One on the loopback interface of another host means nothing here.
    static func endpoints(in image: MetadataImage, besides interBroker: String) -> [(
        broker: NodeID, endpoint: Endpoint
    )] {
        func isLoopback(_ endpoint: Endpoint) -> Bool {
            ["localhost", "::1"].contains(endpoint.host) || endpoint.host.hasPrefix("127.")
        }
        return image.brokerIDs.filter(image.isActive).flatMap { id -> [(broker: NodeID, endpoint: Endpoint)] in
            let isLocal = image.brokers[id]?.endpoint(listener: interBroker).map(isLoopback) == true
            return (image.brokers[id]?.endpoints ?? []).filter {
                $0.name != interBroker && (isLocal || !isLoopback($0))
            }.map { (id, $0) }
        }
    }

    /// `completion` gets the reason of a failure, or nil. It is called once, on the loop.
    static func run(
        _ endpoint: Endpoint, network: Network, loop: EventLoop, completion: @escaping @Sendable (String?) -> Void
    ) {
        var configuration = OutgoingConfiguration(host: endpoint.host, port: endpoint.port)
        (configuration.connectMax, configuration.idleMax, configuration.frameBytesMax) = (
            Self.timeout, Self.timeout, 1 << 16
        )
        let probe = AddressProbe(speaks: endpoint.securityProtocol % 2 == 0, completion: completion)
        _ = OutgoingConnection.connect(configuration, network: network, loop: loop, handler: probe)
    }

    private init(speaks: Bool, completion: @escaping @Sendable (String?) -> Void) {
        self.speaks = speaks
        self.completion = Mutex(completion)
    }

    func connectionOpened(_ connection: OutgoingConnection) {
        guard self.speaks else { return self.succeed(on: connection) }
        var request = ByteWriter(capacity: 64)
        request.writeInt16(APIKey.apiVersions.rawValue)
        request.writeInt16(0)
        request.writeInt32(1)
        request.writeString(InternalTopic.writerID, compact: false)
        connection.send(request)
    }

    func receive(_ frame: ByteSlice, on connection: OutgoingConnection) { self.succeed(on: connection) }

    func connectionClosed(_ connection: OutgoingConnection, reason: CloseReason) {
        self.completion.withLock { $0.take() }?(reason.description)
    }

    private func succeed(on connection: OutgoingConnection) {
        self.completion.withLock { $0.take() }?(nil)
        connection.close(.requested("the address answers"))
    }
}
