package import ControllerNode
package import Core
package import Metadata
package import Replicas

/// A change of the cluster that was caused by an event.
package enum ClusterObservation {
    /// The process of a node has started.
    case started(NodeID)
    /// The process of a node has ended.
    case ended(NodeID)
    /// The disk of the node's metadata log was replaced by an empty one.
    case emptied(NodeID)
    /// The node's replica of the metadata log has changed.
    case quorum(NodeID, was: QuorumFigures?, now: QuorumFigures)
    /// A partition has changed in the committed metadata. There is one observation for each record, in the order of the
    /// log.
    case partition(TopicIDPartition, PartitionState)
    /// A topic was deleted from the committed metadata.
    case deleted(TopicID, name: String)
    /// A replica has changed.
    case replica(NodeID, was: PartitionFigures?, now: PartitionFigures)
    /// The node has deleted the replica.
    case removed(NodeID, TopicIDPartition)
    /// More records of a partition are committed.
    case committed(TopicIDPartition, from: Offset, to: Offset)
    /// A client has fetched a batch.
    case served(ServedBatch)
    /// A client has received an offset.
    case located(TopicIDPartition, at: Offset)
    /// A client has received an acknowledgement.
    case acknowledged(Acknowledgement)
}

/// A batch that a client has fetched.
package struct ServedBatch: Hashable, Sendable {
    package var partition: TopicIDPartition
    package var batch: BatchDigest
    /// The high watermark in the response.
    package var highWatermark: Offset

    package init(partition: TopicIDPartition, batch: BatchDigest, highWatermark: Offset) {
        self.partition = partition
        self.batch = batch
        self.highWatermark = highWatermark
    }
}

/// A produce request with `acks=all` that was acknowledged.
package struct Acknowledgement: Hashable, Sendable {
    package var partition: TopicIDPartition
    package var baseOffset: Offset
    package var recordCount: Int

    package init(partition: TopicIDPartition, baseOffset: Offset, recordCount: Int) {
        self.partition = partition
        self.baseOffset = baseOffset
        self.recordCount = recordCount
    }
}
