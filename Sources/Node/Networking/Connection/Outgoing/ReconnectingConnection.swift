package import Core
package import System
import Wire

/// Maintains a connection to an address. If it is lost or cannot be opened, the next attempt follows after a delay.
///
/// The handler receives the events of every attempt: `connectionOpened` if it succeeds, and `connectionClosed` with the
/// reason. `CloseReason.connectionRefused` means that the peer's process is not running. Requests in flight are lost,
/// and the caller decides whether to repeat them. Only on the loop, except `start` and `stop`.
package final class ReconnectingConnection: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the loop only; thread-safe functions schedule their work there.
    package let loop: EventLoop
    private let configuration: OutgoingConfiguration
    private let network: Network
    private let handler: any OutgoingHandler
    private var backoff: ReconnectBackoff
    private var random: SeededRandom
    private var connection: OutgoingConnection?
    private var retry: TimerID?
    private var isStopped = true

    /// - Parameter seed: the seed for the jitter of delays. It should be different for every connection of a process.
    package init(
        _ configuration: OutgoingConfiguration, network: Network, loop: EventLoop? = nil,
        backoff: ReconnectBackoff = ReconnectBackoff(), seed: UInt64, handler: any OutgoingHandler
    ) {
        self.configuration = configuration
        self.network = network
        self.loop = loop ?? network.loops.next()
        self.backoff = backoff
        self.random = SeededRandom(seed: seed)
        self.handler = handler
    }

    /// Starts the first attempt. Thread-safe.
    package func start() {
        self.loop.execute {
            guard self.isStopped else { return }
            self.isStopped = false
            self.attempt()
        }
    }

    /// Closes the connection permanently. Thread-safe.
    package func stop(_ reason: CloseReason = .shutdown) {
        self.loop.execute {
            self.isStopped = true
            if let retry = self.retry { self.loop.cancel(retry) }
            self.retry = nil
            self.connection?.close(reason)
        }
    }

    /// The open connection, if any.
    package var open: OutgoingConnection? {
        self.loop.assertInEventLoop()
        return self.connection?.isOpen == true ? self.connection : nil
    }

    private func attempt() {
        self.retry = nil
        guard !self.isStopped else { return }
        self.connection = OutgoingConnection.connect(
            self.configuration, network: self.network, loop: self.loop, handler: self)
    }
}

extension ReconnectingConnection: OutgoingHandler {
    package func connectionOpened(_ connection: OutgoingConnection) {
        self.backoff.connected()
        self.handler.connectionOpened(connection)
    }

    package func receive(_ frame: ByteSlice, on connection: OutgoingConnection) {
        self.handler.receive(frame, on: connection)
    }

    package func connectionClosed(_ connection: OutgoingConnection, reason: CloseReason) {
        self.connection = nil
        self.handler.connectionClosed(connection, reason: reason)
        guard !self.isStopped else { return }
        let wait = self.backoff.failed(using: &self.random)
        self.retry = self.loop.schedule(after: wait) { [weak self] in self?.attempt() }
    }
}
