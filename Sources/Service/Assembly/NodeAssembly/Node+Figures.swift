import Broker
package import ControllerNode
package import Core
package import Log
package import Metadata
package import Replicas
import Replication
package import Serving
import Synchronization
package import TableService
import Wire

/// The internal state of a node, for tests that check invariants. Only copies are returned. Call it between two turns
/// of the node's loops, or from any thread if documented.
extension Node {
    /// The replicas of this node in the order of their topics' names; none without the broker role. Thread-safe.
    package var replicas: [Partition] { self.parts.broker?.records.replication.replicas.all ?? [] }

    /// The number of added and removed replicas since the start. Thread-safe.
    package var replicaChanges: Int { self.parts.broker?.records.replication.replicas.changes ?? 0 }

    /// The replica of a partition; nil if this node has none. Thread-safe.
    package func replica(_ id: TopicIDPartition) -> Partition? { self.parts.broker?.records.replication.replicas[id] }

    /// Nil unless this node is a broker with an object store. Thread-safe.
    package var tables: TableService? { self.parts.broker?.tables }

    /// Whether a log directory has failed, during or after the start. Thread-safe.
    package var hasFailedDirectory: Bool { self.parts.broker?.store.hasOfflineDirectory ?? false }

    /// The number of incremental fetch sessions in this broker's cache. Thread-safe.
    package var fetchSessionCount: Int { self.parts.broker?.records.loops.fetchSessions.withLock { $0.count } ?? 0 }

    /// The epoch of this broker's registration; -1 before it is registered. Thread-safe.
    package var brokerEpoch: BrokerEpoch { self.parts.broker?.records.replication.brokerEpoch.value ?? .unknown }

    /// The committed metadata that the request handlers of this node use. Thread-safe.
    package var metadata: PublishedMetadata.Snapshot { self.parts.metadata.current }

    /// This node's replica of the metadata log.
    package var quorum: QuorumFigures { self.parts.quorum.figures }

    /// The stored batches of the metadata log, in the form of `Partition.storedBatches`.
    package func storedMetadata(
        from offset: Offset, to endOffset: Offset, bytesMax: Int
    ) throws(LogError) -> ByteSlice {
        try self.parts.quorum.storedBatches(from: offset, to: endOffset, bytesMax: bytesMax)
    }

    /// The metadata that the active controller uses: the committed metadata and the records appended since. Nil if this
    /// node is not the active controller.
    package var controllerImage: MetadataImage? { self.parts.follower.controller?.image }
}
