package import Core

/// The configuration of a listener. The defaults are those of Kafka if it has the setting.
package struct ListenerConfiguration: Sendable {
    /// The listener name, such as `PLAINTEXT` or `CONTROLLER`.
    package var name: String
    /// A host name or numeric address; empty or `0.0.0.0` for all interfaces.
    package var host: String
    /// Whether a listener on all interfaces accepts both IPv4 and IPv6, as in Java.
    package var isDualStack = true
    /// With 0, the system selects a free port, which `Listener.address` returns.
    package var port: UInt16
    package var security = SecurityProtocol.plaintext
    /// The TLS context. Required if `security` uses TLS.
    package var tls: TLSContextSource?
    /// Maps the certificate subject of a client (RFC 2253) to its principal name; nil rejects the client.
    package var principalName: @Sendable (_ subject: String) -> String? = { $0 }
    /// Why a client is rejected by its address; nil if it is not. Called without a user for every connection
    /// before the handshake, and without SASL again when the principal of the client is known.
    package var denial: @Sendable (_ peer: SocketAddress, _ user: String?) -> CloseReason? = { _, _ in nil }
    /// `socket.request.max.bytes`.
    package var frameBytesMax = 100 * 1024 * 1024
    /// `connections.max.idle.ms`; nil for no limit.
    package var idleMax: Interval? = .seconds(600)
    /// The maximum frame size before authentication: `sasl.server.max.receive.size`.
    package var unauthenticatedFrameBytesMax = Connection.unauthenticatedFrameBytesMax
    /// The timeout for TLS and authentication together.
    package var handshakeMax = Interval.seconds(30)
    /// `socket.listen.backlog.size`.
    package var backlog: Int32 = 50
    /// `socket.send.buffer.bytes`; nil uses the system's automatic size.
    package var sendBufferBytes: Int32?
    /// `socket.receive.buffer.bytes`; nil uses the system's automatic size.
    package var receiveBufferBytes: Int32?
    /// The number of requests in flight above which the connection is not read.
    package var pipelineMax = 64
    /// The number of unsent response bytes above which the connection is not read.
    package var unsentBytesMax = 4 * 1024 * 1024
    /// Limits of the number and the rate of connections, shared by the listeners of a broker.
    package var budget: (any ConnectionAdmission)?
    /// Who connects. Only nodes get the reserve of `AcceptedConnections`.
    package var peers = AcceptedConnections.Peers.clients
    /// Limits the memory of requests that are being received; nil for no limit.
    package var requestMemory: RequestMemory?

    package init(name: String, host: String, port: UInt16) {
        self.name = name
        self.host = host
        self.port = port
    }
}
