package import Client
package import Core
package import Messages
package import Networking
import Synchronization
import System
package import Wire

/// A broker that gives prepared answers. It is the only one of its cluster and leads partition 0 of the topic `t`.
package final class FakeBroker: FrameHandler {
    package struct Request {
        package var key: APIKey
        package var version: Int16
        package var body: ByteReader
    }

    package enum Answer {
        /// The normal answer: supported versions and metadata.
        case usual
        case message(any KafkaResponse, version: Int16? = nil, after: Interval = .zero)
        /// None, as for acks=0.
        case none
    }

    private let answer: @Sendable (Request) -> Answer
    private let loops: EventLoopGroup
    private let blocking: BlockingPool
    private let network: Network
    private let unsupported: Set<APIKey>
    private let port = Mutex<UInt16>(0)

    /// - Parameter unsupported: APIs that the broker does not know.
    package init(unsupported: Set<APIKey> = [], _ answer: @escaping @Sendable (Request) -> Answer = { _ in .usual })
        throws
    {
        self.answer = answer
        self.unsupported = unsupported
        self.loops = try EventLoopGroup(count: 1, name: "broker")
        self.blocking = try BlockingPool(threadCount: 1)
        self.network = Network(loops: self.loops, blocking: self.blocking)
        try self.loops.start()
        var configuration = ListenerConfiguration(name: "TEST", host: "127.0.0.1", port: 0)
        configuration.receiveBufferBytes = 64 << 10
        let listener = try Listener(configuration, network: self.network, handler: self)
        self.port.withLock { $0 = listener.address.port }
        listener.start()
    }

    package func stop() {
        self.network.closeAll()
        self.loops.stop()
        self.network.lookups.stop()
        self.blocking.stop()
    }

    package var configuration: ClientConfiguration {
        ClientConfiguration(bootstrapServers: [BootstrapServer(host: "127.0.0.1", port: self.port.withLock { $0 })])
    }

    package func connectionOpened(_ connection: Connection) {}

    package func connectionClosed(_ connection: Connection, reason: CloseReason) {}

    package func receive(_ frame: ByteSlice, slot: ResponseSlot, on connection: Connection) {
        var reader = ByteReader(frame)
        do throws(DecodeError) {
            let key = APIKey(rawValue: try reader.readInt16())
            let version = try reader.readInt16()
            let correlationID = try reader.readInt32()
            _ = try reader.readNullableString(compact: false)
            if APITable.requestHeaderVersion(for: key, version: version) >= 2 { try reader.skipTaggedFields() }
            let request = Request(key: key, version: version, body: reader)
            switch self.answer(request) {
            case .none: connection.skipResponse(slot)
            case .usual:
                self.respond(self.usualAnswer(to: key), request, version, correlationID, slot, connection)
            case .message(let message, let other, let delay):
                let respond = { self.respond(message, request, other ?? version, correlationID, slot, connection) }
                if delay == .zero { respond() } else { _ = connection.loop.schedule(after: delay, respond) }
            }
        } catch {
            connection.close(.requested("\(error)"))
        }
    }

    private func respond(
        _ message: any KafkaResponse, _ request: Request, _ version: Int16, _ correlationID: Int32,
        _ slot: ResponseSlot, _ connection: Connection
    ) {
        var writer = ByteWriter(capacity: 1024)
        writer.writeInt32(correlationID)
        if APITable.responseHeaderVersion(for: request.key, version: request.version) >= 1 {
            writer.writeUnsignedVarint(0)
        }
        message.encode(into: &writer, version: version)
        connection.respond(slot, writer)
    }

    /// All APIs in all versions, except the unsupported ones.
    package static func versions(without unsupported: Set<APIKey> = []) -> ApiVersionsResponse {
        var response = ApiVersionsResponse()
        response.apiKeys = APITable.all.filter { !unsupported.contains($0.key) }.map {
            var entry = ApiVersionsResponse.ApiVersion()
            entry.apiKey = $0.key.rawValue
            (entry.minVersion, entry.maxVersion) = ($0.versions.lowerBound, $0.versions.upperBound)
            return entry
        }
        return response
    }

    private func usualAnswer(to key: APIKey) -> any KafkaResponse {
        key == .metadata ? self.metadata : Self.versions(without: self.unsupported)
    }

    package var metadata: MetadataResponse {
        var response = MetadataResponse()
        var broker = MetadataResponse.MetadataResponseBroker()
        (broker.nodeId, broker.host, broker.port) = (1, "127.0.0.1", Int32(self.port.withLock { $0 }))
        response.brokers = [broker]
        var partition = MetadataResponse.MetadataResponsePartition()
        (partition.leaderId, partition.leaderEpoch) = (1, 0)
        (partition.replicaNodes, partition.isrNodes) = ([1], [1])
        var topic = MetadataResponse.MetadataResponseTopic()
        (topic.name, topic.partitions) = ("t", [partition])
        response.topics = [topic]
        return response
    }
}
