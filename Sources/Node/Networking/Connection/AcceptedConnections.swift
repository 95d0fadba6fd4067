import Synchronization

/// Counts the accepted connections of a process, so that file descriptors remain for log files and for other nodes.
///
/// The number of a new descriptor does not tell how many connections there are: open log files have numbers, too.
package final class AcceptedConnections: Sendable {
    /// Who connects to a listener.
    package enum Peers: Sendable {
        case clients, nodes
        /// Only the first request of a connection tells whether it is a node's.
        case clientsAndNodes
    }

    /// What a new connection may take.
    enum Place {
        case open
        /// Only a node may keep it.
        case onTrial
    }

    private let capacity: Int
    private let reserved: Int
    private let count = Atomic(0)

    /// - Parameter reserved: the part of `capacity` that clients do not get.
    package init(capacity: Int = .max, reserved: Int = 0) {
        precondition(reserved >= 0 && reserved <= capacity, "the reserve is a part of the capacity")
        self.capacity = capacity
        self.reserved = reserved
    }

    /// The open connections, and the number at which clients are refused.
    package var use: (count: Int, capacity: Int) {
        (self.count.load(ordering: .relaxed), self.capacity - self.reserved)
    }

    /// Counts a connection. Returns nil if there are too many. Otherwise, `remove` must be called when it is closed.
    func add(of peers: Peers) -> Place? {
        let count = self.count.wrappingAdd(1, ordering: .relaxed).newValue
        if count <= self.capacity - self.reserved || (peers == .nodes && count <= self.capacity) { return .open }
        // Clients on trial must not take the last places from the quorum.
        if peers == .clientsAndNodes, count <= self.capacity - self.reserved / 4 { return .onTrial }
        self.remove()
        return nil
    }

    func remove() { self.count.wrappingSubtract(1, ordering: .relaxed) }
}
