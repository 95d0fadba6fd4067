import Metadata
package import Networking
package import System
import Wire

/// Checks whether a broker's process is still running by connecting to its port.
package final class BrokerProbe: Sendable {
    private let network: Network
    private let loop: EventLoop
    private let listener: String

    /// - Parameter listener: the listener to connect to: the inter-broker listener.
    package init(network: Network, loop: EventLoop, listener: String) {
        self.network = network
        self.loop = loop
        self.listener = listener
    }

    /// Calls `answered` on the loop with true if the connection was refused. It is not called if the broker has no
    /// address.
    func connect(to broker: BrokerRegistration, answered: @escaping (_ isRefused: Bool) -> Void) {
        self.loop.assertInEventLoop()
        guard let endpoint = broker.endpoint(listener: self.listener) ?? broker.endpoints.first else { return }
        let handler = Attempt(answered: answered)
        OutgoingConnection.connect(
            OutgoingConfiguration(host: endpoint.host, port: endpoint.port), network: self.network, loop: self.loop,
            handler: handler)
    }

    // Unchecked: created and called on one loop.
    private final class Attempt: OutgoingHandler, @unchecked Sendable {
        private let answered: (Bool) -> Void

        init(answered: @escaping (Bool) -> Void) {
            self.answered = answered
        }

        func connectionOpened(_ connection: OutgoingConnection) {
            connection.close(.requested("the broker is listening"))
        }

        func receive(_ frame: ByteSlice, on connection: OutgoingConnection) {}

        func connectionClosed(_ connection: OutgoingConnection, reason: CloseReason) {
            self.answered(reason == .connectionRefused)
        }
    }
}
