package import CSystem
package import System

/// The simulated network of a host: listeners and byte streams without file descriptors. There is one object for each
/// host, which identifies the caller.
///
/// Threading: `listen` and `connect` are called within a turn of any loop of the host, or outside of all turns while a
/// node is created. From their `begin` on, streams and listeners belong to one loop and are called only within its
/// turns. The callbacks passed to them (`completion`, `changed`) may be called from anywhere. They only schedule work
/// on the loop.
package protocol VirtualNetwork: AnyObject, Sendable {
    /// Binds an address and listens, like bind(2) and listen(2). From then on, connections wait to be accepted.
    ///
    /// - Parameters:
    ///   - host: a host name or numeric address; empty for all interfaces.
    ///   - port: with 0, the network selects a free port.
    /// - Throws: `EADDRINUSE` if the port is in use.
    func listen(host: String, port: UInt16) throws(SystemError) -> any VirtualListener

    /// Starts to connect to a listener. The network resolves host names.
    ///
    /// - Parameter completion: called once unless the attempt is cancelled, with `unresolved`, with `connectionRefused`
    ///   if nothing listens, or with `failed` for other errors. The network has no connection timeout; the caller has.
    func connect(
        host: String, port: UInt16,
        completion: @escaping @Sendable (Result<any VirtualStream, CloseReason>) -> Void
    ) -> any VirtualConnecting
}

/// A connection attempt in progress.
package protocol VirtualConnecting: AnyObject, Sendable {
    /// Cancels the attempt. If `completion` is called nevertheless, its result is ignored and the stream closed.
    func cancel()
}

/// A simulated listening socket. `readiness` is `readable` while a connection waits to be accepted.
package protocol VirtualListener: VirtualSource, Sendable {
    /// The address in use, with the selected port.
    var address: SocketAddress { get }

    /// Call `changed` whenever `readiness` may have increased.
    func begin(_ changed: @escaping @Sendable () -> Void)

    /// Accepts the next waiting connection; nil if there is none.
    func accept() -> (any VirtualStream)?

    /// Closes the port and the waiting connections. Also called if `begin` was never called.
    func close()
}

/// One end of a simulated connection.
///
/// `readiness` corresponds to epoll: `readable` if there are bytes or the peer has closed its side, `writable` if
/// `send` can accept bytes, `peerClosed` if the peer has finished sending, `broken` if the connection was reset.
package protocol VirtualStream: VirtualSource, Sendable {
    var local: SocketAddress { get }
    var peer: SocketAddress { get }

    /// Call `changed` whenever `readiness` may have increased.
    func begin(_ changed: @escaping @Sendable () -> Void)

    /// Like recv(2): the number of bytes written to `room`, 0 at the end of the stream, or a negative error number:
    /// `-EAGAIN` if there are no bytes now, `-ECONNRESET`.
    func receive(into room: UnsafeMutableRawBufferPointer) -> Int

    /// Like sendmsg(2): copies bytes from the start of the pieces. Returns their number, or a negative error number:
    /// `-EAGAIN` if there is no space, `-EPIPE`, `-ECONNRESET`.
    func send(_ pieces: UnsafePointer<iovec>, count: Int) -> Int

    /// The number of bytes that can be received now.
    var readableBytes: Int { get }

    /// The pending error as a positive number; 0 if there is none.
    var failure: Int32 { get }

    /// Closes both directions like close(2). Sent bytes still arrive unless the network drops them. `changed` must not
    /// be called afterwards, and the network releases it. Also called if `begin` was never called.
    func close()
}
