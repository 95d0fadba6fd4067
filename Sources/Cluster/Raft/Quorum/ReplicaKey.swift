package import Core

/// Identifies a replica of the metadata log: its node id and the id of its log directory (KIP-853).
///
/// A static voter set (`controller.quorum.voters`) has no directory ids. They are zero there, which matches every
/// directory of the node.
package struct ReplicaKey: Hashable, Sendable, Comparable, CustomStringConvertible {
    package var id: NodeID
    /// Zero if it is unknown.
    package var directoryID: KafkaUUID

    package init(id: NodeID, directoryID: KafkaUUID = .zero) {
        self.id = id
        self.directoryID = directoryID
    }

    /// Whether `replica` matches this key: the node ids are equal, and so are the directory ids unless this key has
    /// none.
    package func matches(_ replica: ReplicaKey) -> Bool {
        self.id == replica.id && (self.directoryID == .zero || self.directoryID == replica.directoryID)
    }

    package static func < (lhs: ReplicaKey, rhs: ReplicaKey) -> Bool {
        (lhs.id, lhs.directoryID) < (rhs.id, rhs.directoryID)
    }

    package var description: String {
        self.directoryID == .zero ? "\(self.id)" : "\(self.id)@\(self.directoryID)"
    }
}
