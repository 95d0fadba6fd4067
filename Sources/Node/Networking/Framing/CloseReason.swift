package import System

/// The reason why a connection was closed or could not be opened.
package enum CloseReason: Error, Hashable, Sendable, CustomStringConvertible {
    /// The peer closed the connection, or its process exited.
    case peerClosed
    /// A read, write or connect call failed.
    case failed(SystemError)
    /// Nothing listens at the address, so the peer's process is not running.
    case connectionRefused
    case connectTimeout
    case unresolved(ResolutionError)
    /// The received bytes are not a valid frame.
    case badFrame(FrameError)
    /// The connection limit is reached.
    case tooManyConnections
    /// The file descriptors of the process allow no further connection.
    case tooFewDescriptors
    /// The address creates connections faster than its quota allows.
    case connectionsTooFast
    /// The address of the client is denied, by this config.
    case addressDenied(String)
    /// TLS failed; the message is from the TLS library.
    case tlsFailed(String)
    /// SASL authentication failed, with the reason for the log.
    case authenticationFailed(String)
    /// TLS or authentication took too long.
    case handshakeTimeout
    /// No bytes were sent or received for too long.
    case idle
    /// A file became shorter while it was being sent.
    case fileTruncated
    /// Closed by this process, with the reason for the log.
    case requested(String)
    case shutdown

    /// Whether the peer rejected this process or failed to authenticate itself. Retries will fail until an operator
    /// changes the configuration.
    package var isRefusal: Bool {
        switch self {
        case .tlsFailed, .authenticationFailed: true
        default: false
        }
    }

    package var description: String {
        switch self {
        case .peerClosed: "the peer closed the connection"
        case .failed(let error): "\(error)"
        case .connectionRefused: "connection refused"
        case .connectTimeout: "connection attempt timed out"
        case .unresolved(let error): "\(error)"
        case .badFrame(let error): "\(error)"
        case .tooManyConnections: "too many connections"
        case .tooFewDescriptors:
            "too many connections for the limit of open files; close idle clients, or raise the limit (ulimit -n, or "
                + "LimitNOFILE with systemd) and restart the node"
        case .connectionsTooFast: "the address exceeds its connection creation rate"
        case .addressDenied(let rule): "the address is denied by \(rule)"
        case .tlsFailed(let reason): "TLS failed: \(reason)"
        case .authenticationFailed(let reason): "authentication failed: \(reason)"
        case .handshakeTimeout: "handshake timed out"
        case .idle: "idle timeout"
        case .fileTruncated: "a file became shorter while it was being sent"
        case .requested(let reason): reason
        case .shutdown: "shutting down"
        }
    }
}
