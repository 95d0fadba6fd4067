import ApusCore
import CSystem
import EventLoop
import Glibc
import Synchronization

/// An accepted socket that is passed to the loop that will serve it.
struct AcceptedSocket: Sendable {
    /// Unique in its network.
    var id: UInt64
    var wire: Wire
    var peer: SocketAddress
    var local: SocketAddress
    var tls: TLSSession?
    /// Whether it has a place that is reserved for nodes, although it may be a client's.
    var isOnTrial = false
}
