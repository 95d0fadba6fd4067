import Synchronization
package import System

/// The event loops of connections and their shared resources. Required to create listeners and outgoing connections.
package final class Network: Sendable {
    package let loops: EventLoopGroup
    package let blocking: BlockingPool
    /// Kerberos logins of clients to this process.
    package let serverLogins = RemoteCallThreads(name: "kerberos-server")
    /// Kerberos and OAUTHBEARER logins of this process to other nodes.
    package let clientLogins = RemoteCallThreads(name: "login-client")
    /// Downloads of the keys of identity providers.
    package let downloads = RemoteCallThreads(name: "download")
    /// Lookups of host names.
    package let lookups: RemoteCallThreads
    /// The simulated network; nil in a real process.
    let virtual: (any VirtualNetwork)?
    /// Shared by the networks of a process.
    package let accepted: AcceptedConnections
    let silentAddresses = SilentAddresses()
    private let lanes: [Lane]
    private let connectionCount = Atomic<UInt64>(0)

    /// The caller starts the group, and stops it after `closeAll`.
    ///
    /// - Parameters:
    ///   - virtual: the simulated network. Required for simulated loops, and only for them.
    ///   - accepted: limits the number of accepted connections. The networks of a process share it.
    ///   - idleBufferBytes: limits the receive buffers that each loop keeps for reuse.
    package init(
        loops: EventLoopGroup, blocking: BlockingPool, virtual: (any VirtualNetwork)? = nil,
        accepted: AcceptedConnections = AcceptedConnections(), idleBufferBytes: Int = .max
    ) {
        precondition(
            loops.loops.allSatisfy { ($0.clock.host == nil) == (virtual == nil) },
            "simulated loops require a simulated network")
        self.loops = loops
        self.blocking = blocking
        self.virtual = virtual
        self.accepted = accepted
        let lookups = RemoteCallThreads(name: "lookup", virtual: virtual == nil ? nil : blocking)
        self.lookups = lookups
        self.lanes = loops.loops.map {
            Lane(loop: $0, blocking: blocking, lookups: lookups, virtual: virtual, idleBufferBytes: idleBufferBytes)
        }
    }

    /// A network on another loop that shares the threads and the limit of connections with this one.
    package func sibling(on loop: EventLoop) -> Network {
        Network(loops: EventLoopGroup([loop]), blocking: self.blocking, virtual: self.virtual, accepted: self.accepted)
    }

    /// The id of the next accepted connection.
    func nextConnectionID() -> UInt64 {
        self.connectionCount.wrappingAdd(1, ordering: .relaxed).newValue
    }

    func lane(of loop: EventLoop) -> Lane {
        guard let lane = self.lanes.first(where: { $0.loop === loop }) else {
            preconditionFailure("the loop belongs to another network")
        }
        return lane
    }

    func nextLane() -> Lane { self.lane(of: self.loops.next()) }

    /// Closes the accepted connection on some loop that has been idle for longest, excluding those of `listener`.
    func closeIdlest(exceptOn listener: String) { self.closeIdlest(exceptOn: listener, onLane: 0) }

    private func closeIdlest(exceptOn listener: String, onLane index: Int) {
        guard index < self.lanes.count else { return }
        let lane = self.lanes[index]
        lane.loop.execute {
            if !lane.closeIdlest(exceptOn: listener) { self.closeIdlest(exceptOn: listener, onLane: index + 1) }
        }
    }

    /// Closes the accepted connections for which `reason` returns a reason. It is called on the loops.
    package func closeAccepted(_ reason: @escaping @Sendable (Connection) -> CloseReason?) {
        for lane in self.lanes { lane.loop.execute { lane.closeAccepted(reason) } }
    }

    /// Calls `body` once on each loop, with the index of that loop and its accepted connections.
    package func visitAccepted(_ body: @escaping @Sendable (Int, [Connection]) -> Void) {
        for (index, lane) in self.lanes.enumerated() { lane.loop.execute { body(index, lane.accepted) } }
    }

    /// Closes all connections, including those opened later. Their handlers are notified on the loops.
    package func closeAll() {
        for lane in self.lanes { lane.loop.execute { lane.close() } }
    }

    /// Releases all connections without notifications, like the exit of a process. Only after simulated loops were
    /// stopped.
    package func abandon() {
        for lane in self.lanes { lane.abandon() }
    }
}
