package import Core
import Wire

/// The destination and settings of an outgoing connection.
package struct OutgoingConfiguration: Sendable {
    /// A host name or numeric address.
    package var host: String
    package var port: UInt16
    /// The TLS context; nil without TLS.
    package var tls: TLSContextSource?
    /// The SASL credentials of a `RequestChannel`; nil without SASL.
    package var login: ClientLogin?
    /// The timeout for name resolution, connecting and TLS together: `socket.connection.setup.timeout.ms`.
    package var connectMax = Interval.seconds(10)
    /// The maximum of `connectMax` after consecutive failures: `socket.connection.setup.timeout.max.ms`.
    package var connectMaxAfterFailures = Interval.seconds(30)
    /// `connections.max.idle.ms`; nil for no limit.
    package var idleMax: Interval?
    /// The maximum response size. A larger response closes the connection.
    package var frameBytesMax = Int(Int32.max)
    /// `send.buffer.bytes`; nil uses the system's automatic size.
    package var sendBufferBytes: Int32?
    /// `receive.buffer.bytes`; nil uses the system's automatic size.
    package var receiveBufferBytes: Int32?
    /// Finds the addresses of a host name. It may block.
    package var resolve: @Sendable (_ host: String, _ port: UInt16) -> Result<[SocketAddress], ResolutionError> = {
        host, port in Result { () throws(ResolutionError) in try AddressResolver.resolve(host: host, port: port) }
    }

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// The connection timeout after a number of consecutive failures. It doubles with each of them.
    package func connectMax(afterFailures failures: Int) -> Interval {
        let (scaled, overflow) = self.connectMax.nanoseconds.multipliedReportingOverflow(
            by: Int64(1) << min(max(0, failures), 32))
        let limit = max(self.connectMax, self.connectMaxAfterFailures)
        return overflow ? limit : min(Interval(nanoseconds: scaled), limit)
    }
}

/// Receives the events of an outgoing connection on its loop.
package protocol OutgoingHandler: AnyObject, Sendable {
    /// The connection is open, including TLS.
    func connectionOpened(_ connection: OutgoingConnection)

    /// A received frame without its length field, in the order of arrival. See `FrameHandler.receive`.
    func receive(_ frame: ByteSlice, on connection: OutgoingConnection)

    /// The connection was closed or could not be opened. Called exactly once, and no other calls follow.
    func connectionClosed(_ connection: OutgoingConnection, reason: CloseReason)
}
