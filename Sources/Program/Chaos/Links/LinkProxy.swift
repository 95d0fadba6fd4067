import CSystem
import Core
import Dispatch
import System

/// A proxy in front of every listener of a cluster that applies the conditions of the links.
///
/// The source address identifies the node that connects; others are clients. During a cut, data waits in both sockets,
/// new connections hang, and the end of a process is not visible. When the cut ends, the waiting data arrives, as with
/// TCP retransmission.
package final class LinkProxy: @unchecked Sendable {
    // Unchecked: all state is accessed on the loop; functions for other threads switch to it.
    let loop: EventLoop
    private(set) var conditions = LinkConditions()
    /// Used by one read at a time.
    let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 16)
    private var listeners: [LinkListener] = []
    private var connections: [ObjectIdentifier: LinkedConnection] = [:]
    private let hosts: [String: LinkEnd]

    /// A listener of the proxy and its destination.
    package struct Route: Sendable {
        package var node: Int
        package var address: LinkAddress
        package var target: LinkAddress
    }

    /// Starts the proxy's thread.
    ///
    /// - Parameter hosts: the source addresses of the nodes.
    /// - Throws: `system` if no thread is left.
    package init(_ routes: [Route], hosts: [String: Int]) throws(ChaosError) {
        self.hosts = hosts.mapValues { LinkEnd.node($0) }
        do {
            self.loop = try EventLoop(name: "links")
            try self.loop.start()
        } catch {
            throw ChaosError(.system, "cannot start the proxy: \(error)")
        }
        self.loop.execute {
            for route in routes {
                let listener = LinkListener(
                    node: route.node, address: route.address, target: route.target, proxy: self)
                self.listeners.append(listener)
                listener.begin()
            }
        }
    }

    deinit {
        self.buffer.deallocate()
    }

    // MARK: From any thread

    /// Sets the conditions of all links. They apply when this returns.
    package func apply(_ conditions: LinkConditions) {
        self.perform {
            self.conditions = conditions
            for connection in Array(self.connections.values) { connection.update() }
        }
    }

    /// Resets all connections from and to the nodes, including those of clients.
    package func reset(_ nodes: [Int]) {
        let ends = Set(nodes.map { LinkEnd.node($0) })
        self.perform {
            for connection in Array(self.connections.values)
            where ends.contains(connection.from) || ends.contains(connection.to) {
                connection.reset()
            }
        }
    }

    /// The process of a node has ended. Its listeners refuse connections from now on, unless it is cut off.
    package func nodeEnded(_ node: Int) {
        self.perform {
            guard !self.conditions.touchesCut(.node(node)) else { return }
            for listener in self.listeners where listener.node == node { listener.shut() }
        }
    }

    /// Closes everything and stops the thread. Do not call it on the loop.
    package func stop() {
        self.loop.execute {
            for listener in self.listeners { listener.close() }
            self.listeners = []
            for connection in Array(self.connections.values) { connection.reset() }
        }
        self.loop.stop()
        self.loop.join()
    }

    /// Runs `body` on the loop and waits for it.
    private func perform(_ body: @escaping @Sendable () -> Void) {
        let done = DispatchSemaphore(value: 0)
        let isQueued = self.loop.execute {
            body()
            done.signal()
        }
        if isQueued { done.wait() }
    }

    // MARK: On the loop

    func accepted(_ descriptor: Int32, from host: String, at listener: LinkListener) {
        let from = self.hosts[host] ?? .clients
        let to = LinkEnd.node(listener.node)
        guard !self.conditions[from, to].isRefused else {
            _ = apus_linger_none(descriptor)
            _ = apus_close(descriptor)
            return
        }
        let connection = LinkedConnection(
            accepted: descriptor, from: from, to: to, target: listener.target, proxy: self)
        self.connections[ObjectIdentifier(connection)] = connection
        connection.update()
    }

    func upstreamRefused(_ target: LinkAddress) {
        for listener in self.listeners
        where listener.target == target && !self.conditions.touchesCut(.node(listener.node)) {
            listener.shut()
        }
    }

    func ended(_ connection: LinkedConnection) {
        self.connections[ObjectIdentifier(connection)] = nil
    }
}
