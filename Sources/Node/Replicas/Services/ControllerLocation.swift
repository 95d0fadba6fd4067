package import Core
package import Networking
import Synchronization

/// Where the active controller listens, according to this node's replica of the metadata log. Thread-safe.
///
/// Controllers are added and moved while the node runs, so their addresses cannot come from the configuration.
package final class ControllerLocation: Sendable {
    private struct State {
        var leader: (id: NodeID, host: String, port: UInt16)?
        var isOnlyVoter = false
    }

    private let connection: OutgoingConfiguration
    private let state = Mutex(State())

    /// - Parameter connection: the limits, TLS and login for all controllers. Its address is not used.
    package init(connection: OutgoingConfiguration) {
        self.connection = connection
    }

    /// Whether this node is the only voter of the quorum.
    package var isOnlyVoter: Bool {
        get { self.state.withLock { $0.isOnlyVoter } }
        set { self.state.withLock { $0.isOnlyVoter = newValue } }
    }

    /// How to connect to the controller at an address.
    package func connection(host: String, port: UInt16) -> OutgoingConfiguration {
        var connection = self.connection
        (connection.host, connection.port) = (host, port)
        return connection
    }

    /// How to connect to `leader`; nil if its address is unknown.
    package func connection(to leader: NodeID) -> OutgoingConfiguration? {
        guard let known = self.state.withLock({ $0.leader }), known.id == leader else { return nil }
        return self.connection(host: known.host, port: known.port)
    }

    /// Sets the address of the leader, and returns whether that is news.
    @discardableResult
    package func setLeader(_ id: NodeID, host: String, port: UInt16) -> Bool {
        self.state.withLock { state in
            defer { state.leader = (id, host, port) }
            return state.leader.map { $0 != (id, host, port) } ?? true
        }
    }
}
