package import Core

/// Limits the faults to those that a replicated log can survive: fewer than `min.insync.replicas` copies may be lost.
///
/// A copy is lost if a disk forgets acknowledged records, because the disk is replaced, or because a cluster that is not
/// durable loses power. `kill -9` loses nothing, because the page cache survives. The copies of a broker count as lost until it is
/// in the ISR of all its partitions again.
package final class FaultModel {
    /// Whether unflushed writes may be at a wrong position after a power loss.
    package var misdirectsWrites = false
    /// Brokers that have lost records and are not yet back in the ISR of all their partitions.
    package private(set) var damaged: Set<NodeID> = []
    /// The brokers that have ever lost records.
    private(set) var everDamaged: Set<NodeID> = []
    /// The maximum number of damaged brokers: less than the smallest `min.insync.replicas` of all topics.
    package var damagedMax: Int

    private let shape: ClusterShape

    init(shape: ClusterShape) {
        self.shape = shape
        let replication = min(3, shape.brokers.count)
        let minInsync = shape.properties["min.insync.replicas"].flatMap { Int($0) } ?? max(1, replication - 1)
        self.damagedMax = shape.hasOnlyCloudTopics ? .max : minInsync - 1
        self.flushesEachRecord = shape.flushesEachRecord
    }

    /// Whether records are flushed before they are acknowledged. A power loss then loses no acknowledged records.
    package private(set) var flushesEachRecord: Bool

    /// Whether a node may lose unflushed writes. The metadata log is always flushed before other nodes rely on it.
    package func mayLosePower(_ node: NodeShape) -> Bool {
        !node.isBroker || self.flushesEachRecord || self.mayBeDamaged(node.id)
    }

    /// Whether a node may lose power at the same time as all other nodes for which this is true.
    package func mayLosePowerTogether(_ node: NodeShape) -> Bool { !node.isBroker || self.flushesEachRecord }

    /// Whether the disk of a node may be replaced. It must not contain the metadata log of a controller, because a
    /// voter must not forget its vote.
    package func mayReplaceDisk(_ node: NodeShape) -> Bool {
        node.isBroker && (!node.isController || node.hasMetadataDirectory) && self.damagedMax > 0
            && self.mayBeDamaged(node.id)
    }

    private func mayBeDamaged(_ id: NodeID) -> Bool {
        self.damaged.contains(id) || self.damaged.count < self.damagedMax
    }

    /// An administrator has set `flush.messages` for a topic.
    package func askedToFlush(after messages: String) {
        if messages != "1", !self.shape.isDurable { self.flushesEachRecord = false }
    }

    package func damage(_ id: NodeID) {
        self.damaged.insert(id)
        self.everDamaged.insert(id)
    }

    /// The node has all records of its partitions again.
    package func repaired(_ id: NodeID) { self.damaged.remove(id) }
}
