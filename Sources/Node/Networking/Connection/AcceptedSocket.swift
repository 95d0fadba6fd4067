import CSystem
import Core
import Glibc
import Synchronization
import System

/// An accepted socket that is passed to the loop that will serve it.
struct AcceptedSocket: Sendable {
    /// Unique in its network.
    var id: UInt64
    var wire: StreamEnd
    var peer: SocketAddress
    var local: SocketAddress
    var tls: TLSSession?
    /// Whether it has a place that is reserved for nodes, although it may be a client's.
    var isOnTrial = false
}
