import Networking
import System

/// A network with its own loops, which are stopped at the end of the test.
final class TestNetwork: Sendable {
    let network: Network
    private let loops: EventLoopGroup
    private let blocking: BlockingPool
    /// The number of threads for the disk.
    static let blockingCount = 2

    init(loopCount: Int = 2, accepted: AcceptedConnections = AcceptedConnections()) throws {
        self.loops = try EventLoopGroup(count: loopCount, name: "test")
        self.blocking = try BlockingPool(threadCount: Self.blockingCount)
        self.network = Network(loops: self.loops, blocking: self.blocking, accepted: accepted)
        try self.loops.start()
    }

    deinit {
        self.network.closeAll()
        self.loops.stop()
        self.network.lookups.stop()
        self.blocking.stop()
    }

    /// A started listener on a free local port.
    func listen(
        _ handler: any FrameHandler, authenticator: (any FrameHandler)? = nil,
        observer: (any ListenerObserver)? = nil, configure: (inout ListenerConfiguration) -> Void = { _ in }
    ) throws -> Listener {
        var configuration = ListenerConfiguration(name: "TEST", host: "127.0.0.1", port: 0)
        configure(&configuration)
        let listener = try Listener(
            configuration, network: self.network, handler: handler, authenticator: authenticator, observer: observer)
        listener.start()
        return listener
    }
}
