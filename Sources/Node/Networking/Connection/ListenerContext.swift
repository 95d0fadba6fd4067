import CSystem
import Core
import Glibc
import Synchronization
import System

/// Resources shared by the connections of a listener.
struct ListenerContext: Sendable {
    var configuration: ListenerConfiguration
    var handler: any FrameHandler
    var authenticator: (any FrameHandler)?
    var observer: (any ListenerObserver)?
    var accepted: AcceptedConnections
}
