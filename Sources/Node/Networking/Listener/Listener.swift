import CSystem
import Core
import Glibc
import Synchronization
import System

/// A listener that could not be created.
package struct ListenError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The configured address.
    package var address: String
    package var reason: String

    package var description: String { "cannot listen on \(self.address): \(self.reason)" }
}

/// Listens on an address and distributes the accepted connections to the loops.
///
/// Transitions: bound (`init`; clients wait in the backlog) -> accepting (`start`) -> stopped (`stop`).
package final class Listener: Sendable {
    /// The address in use, with the actual port if port 0 was configured.
    package let address: SocketAddress
    private let context: ListenerContext
    private let network: Network
    private let loop: EventLoop
    /// The bound socket until `start`.
    private let bound: Mutex<ListeningSocket?>
    private let acceptor = Mutex<Acceptor?>(nil)

    /// Binds the address. Resolves host names.
    ///
    /// - Parameter authenticator: receives the frames of a connection until it calls `authenticated(as:)`. Required for
    ///   SASL.
    package init(
        _ configuration: ListenerConfiguration, network: Network, handler: any FrameHandler,
        authenticator: (any FrameHandler)? = nil, observer: (any ListenerObserver)? = nil
    ) throws(ListenError) {
        let shown = "\(configuration.host.isEmpty ? "*" : configuration.host):\(configuration.port)"
        if configuration.security.usesTLS, configuration.tls == nil {
            throw ListenError(address: shown, reason: "\(configuration.security.name) needs a certificate")
        }
        if configuration.security.usesSASL, authenticator == nil {
            throw ListenError(address: shown, reason: "\(configuration.security.name) needs a SASL mechanism")
        }
        let (bound, address) = try Self.bind(configuration, on: network, shown: shown)
        self.bound = Mutex(bound)
        self.address = address
        self.context = ListenerContext(
            configuration: configuration, handler: handler, authenticator: authenticator, observer: observer,
            accepted: network.accepted)
        self.network = network
        self.loop = network.loops.next()
    }

    deinit {
        if let bound = self.bound.withLock({ $0 }) { bound.close() }
    }

    package var port: UInt16 { self.address.port }

    /// Starts to accept connections. Call it once.
    package func start() {
        guard let socket = self.takeBound() else { return }
        let acceptor = Acceptor(socket: socket, loop: self.loop, context: self.context, network: self.network)
        self.acceptor.withLock { $0 = acceptor }
        self.loop.execute { acceptor.begin() }
    }

    /// Stops accepting and closes the port. Existing connections are not affected. The port is free when `completion`
    /// is called on a loop.
    package func stop(completion: @escaping @Sendable () -> Void = {}) {
        let acceptor = self.acceptor.withLock { (slot: inout Acceptor?) -> Acceptor? in
            defer { slot = nil }
            return slot
        }
        self.takeBound()?.close()
        let isQueued = self.loop.execute {
            acceptor?.end()
            completion()
        }
        if !isQueued { completion() }
    }

    /// The node's loops were stopped. Closes the port.
    package func abandon() {
        self.takeBound()?.close()
        self.acceptor.withLock { (slot: inout Acceptor?) -> Acceptor? in
            defer { slot = nil }
            return slot
        }?.end()
    }

    private func takeBound() -> ListeningSocket? {
        self.bound.withLock { (slot: inout ListeningSocket?) -> ListeningSocket? in
            defer { slot = nil }
            return slot
        }
    }

    // MARK: Binding

    private static func bind(
        _ configuration: ListenerConfiguration, on network: Network, shown: String
    ) throws(ListenError) -> (ListeningSocket, SocketAddress) {
        if let virtual = network.virtual {
            do throws(SystemError) {
                let listener = try virtual.listen(host: configuration.host, port: configuration.port)
                return (.virtual(listener), listener.address)
            } catch {
                throw ListenError(address: shown, reason: SystemError.text(of: error.number))
            }
        }
        var lastFailure = "no address"
        for address in try self.candidates(configuration, shown: shown) {
            do {
                let descriptor = try self.listen(on: address, configuration)
                var raw = sockaddr_storage()
                var length = socklen_t()
                _ = apus_local_address(descriptor, &raw, &length)
                return (.descriptor(descriptor), SocketAddress(raw))
            } catch {
                lastFailure = SystemError.text(of: error.number)
                // If the address is in use, binding another address of the host would hide the problem.
                if error.number == EADDRINUSE { break }
            }
        }
        throw ListenError(address: shown, reason: lastFailure)
    }

    private static func candidates(
        _ configuration: ListenerConfiguration, shown: String
    ) throws(ListenError) -> [SocketAddress] {
        let port = configuration.port
        guard !configuration.host.isEmpty, configuration.host != "0.0.0.0" else {
            // An IPv6 socket also accepts IPv4. If IPv6 is not available, an IPv4 socket is used.
            let hosts = configuration.isDualStack ? ["::", "0.0.0.0"] : ["0.0.0.0"]
            return hosts.compactMap { SocketAddress(host: $0, port: port) }
        }
        do {
            // Java binds and connects to the IPv4 addresses of a name first.
            let addresses = try AddressResolver.resolve(host: configuration.host, port: port)
            return addresses.filter { !$0.isIPv6 } + addresses.filter(\.isIPv6)
        } catch {
            throw ListenError(address: shown, reason: error.reason)
        }
    }

    private static func listen(
        on address: SocketAddress, _ configuration: ListenerConfiguration
    ) throws(SystemError) -> Int32 {
        let family = address.withRaw { _, _, family in family }
        let descriptor = try SystemError.check(apus_socket_stream(family), "socket")
        do throws(SystemError) {
            _ = try SystemError.check(apus_reuse_address(descriptor), "setsockopt")
            if configuration.isDualStack, family == AF_INET6 {
                _ = try SystemError.check(apus_ipv6_only(descriptor, 0), "setsockopt")
            }
            // Must be set before listening, because it determines the window scale of accepted connections.
            if let bytes = configuration.receiveBufferBytes {
                _ = try SystemError.check(apus_receive_buffer(descriptor, bytes), "setsockopt")
            }
            let bound = address.withRaw { raw, length, _ in apus_bind(descriptor, raw, length) }
            _ = try SystemError.check(bound, "bind")
            _ = try SystemError.check(apus_listen(descriptor, configuration.backlog), "listen")
        } catch {
            _ = apus_close(descriptor)
            throw error
        }
        return descriptor
    }
}
