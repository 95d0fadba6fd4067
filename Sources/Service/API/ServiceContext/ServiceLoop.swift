package import Networking
import Serving
package import System

/// An event loop and its network, which start and stop with the node. Add it before the components that use it.
package final class ServiceLoop: NodeComponent {
    package let loop: EventLoop
    package let network: Network

    /// Starts the thread of the loop, unless it is virtual.
    ///
    /// - Parameter network: shares its threads and its limit of connections with the new one.
    package init(_ loop: EventLoop, beside network: Network) throws(SystemError) {
        self.loop = loop
        self.network = network.sibling(on: loop)
        if loop.clock.host == nil { try loop.start() }
    }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.network.closeAll()
        // Closed connections tell their owners in further work of the loop.
        self.loop.execute {
            self.loop.execute {
                if self.loop.clock.host == nil { self.loop.stop() }
                completion()
            }
        }
    }

    package func abandon() {
        self.loop.stop()
        if self.loop.clock.host != nil { self.network.abandon() }
    }
}
