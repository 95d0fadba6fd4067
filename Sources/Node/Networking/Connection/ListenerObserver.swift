package import System

/// Receives events that the frame handler does not receive, for the log and metrics. Called on loops.
package protocol ListenerObserver: AnyObject, Sendable {
    /// A connection was closed immediately, because a limit was reached or because there was not enough memory for TLS.
    func connectionRefused(from peer: SocketAddress, listener: String, reason: CloseReason)

    /// A connection was closed before TLS and authentication were complete.
    func handshakeFailed(of connection: Connection, reason: CloseReason)

    /// Accepting a connection failed, usually because there are no free file descriptors. It is retried shortly
    /// afterwards.
    func acceptFailed(listener: String, error: SystemError)
}
