package import Networking
package import System

/// The thread that clients run on, or a virtual event loop in the simulator.
package final class ClientRuntime: Sendable {
    package let loop: EventLoop
    package let network: Network
    private let loops: EventLoopGroup
    private let blocking: BlockingPool
    private let seed: @Sendable () -> UInt64

    /// Starts the threads.
    ///
    /// - Throws: `system` if no threads are left.
    package init() throws(ClientError) {
        do {
            self.loops = try EventLoopGroup(count: 1, name: "client")
            self.blocking = try BlockingPool(threadCount: 1, capacity: 1024, name: "client-io")
            try self.loops.start()
        } catch {
            throw ClientError(.system, "\(error)")
        }
        self.network = Network(loops: self.loops, blocking: self.blocking)
        self.loop = self.loops.next()
        self.seed = {
            var random = SystemRandomNumberGenerator()
            return random.next()
        }
    }

    /// Runs clients in virtual time. Callbacks and deadlines work as usual, but nothing may block a thread.
    ///
    /// - Parameter loop: a virtual event loop.
    package init(loop: EventLoop, network virtual: any VirtualNetwork) {
        guard let host = loop.clock.host else { preconditionFailure("the event loop is not virtual") }
        self.loop = loop
        self.loops = EventLoopGroup([self.loop])
        self.blocking = BlockingPool(host: host)
        self.network = Network(loops: self.loops, blocking: self.blocking, virtual: virtual)
        self.seed = { host.nextSeed() }
    }

    /// Runs clients on a network with one loop, real or virtual. Its owner stops it, so do not call `stop`.
    package init(sharing network: Network) {
        self.network = network
        self.loops = network.loops
        self.blocking = network.blocking
        self.loop = network.loops.next()
        let host = self.loop.clock.host
        self.seed = { host?.nextSeed() ?? UInt64.random(in: .min ... .max) }
    }

    /// A seed for a client's random numbers.
    func nextSeed() -> UInt64 { self.seed() }

    /// Closes the remaining connections and stops the threads. Do not call it on the loop.
    ///
    /// In virtual time everything is discarded without callbacks.
    package func stop() {
        self.network.closeAll()
        self.loops.stop()
        if self.loop.clock.host != nil { self.network.abandon() }
        self.network.lookups.stop()
        self.blocking.stop()
    }
}
