import ApusCore
import CSystem
import EventLoop
import Glibc
import Synchronization

/// Resources shared by the connections of a listener.
struct ListenerContext: Sendable {
    var configuration: ListenerConfiguration
    var handler: any FrameHandler
    var authenticator: (any FrameHandler)?
    var observer: (any ListenerObserver)?
    var accepted: AcceptedConnections
}
