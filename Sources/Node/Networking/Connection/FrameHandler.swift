package import Core
import Wire

/// Receives the requests of a listener's connections. All functions are called on the connection's loop.
package protocol FrameHandler: AnyObject, Sendable {
    /// The connection is secured and authenticated. Requests may follow.
    func connectionOpened(_ connection: Connection)

    /// A request, without its length field. It must be answered or skipped exactly once, immediately or later. The next
    /// request of the connection waits until then.
    ///
    /// The frame is a slice of a large receive buffer. Keeping the frame keeps the whole buffer in memory.
    func receive(_ frame: ByteSlice, slot: ResponseSlot, on connection: Connection)

    /// All bytes of the response were written to the socket at `instant`.
    func responseSent(_ slot: ResponseSlot, at instant: Instant, on connection: Connection)

    /// An open connection was closed. No other calls follow.
    func connectionClosed(_ connection: Connection, reason: CloseReason)
}

extension FrameHandler {
    package func responseSent(_ slot: ResponseSlot, at instant: Instant, on connection: Connection) {}
}
